// The state that outlives a connection. Routes frames to its parts, and hands their results to the application.

import 'dart:async';

import 'activity.dart';
import 'credentials.dart';
import 'delivery.dart';
import 'events.dart';
import 'exception.dart';
import 'model.dart';
import 'notices.dart';
import 'outbox.dart';
import 'pages.dart';
import 'pin_lists.dart';
import 'renewal.dart';
import 'scope.dart';
import 'socket.dart';
import 'state/cache.dart';
import 'state/chat_state.dart';
import 'state/sources.dart';
import 'subscriptions.dart';
import 'wire.dart';

/// How long before its announcement a join may have happened.
const _joinMargin = Duration(minutes: 1);

final class Session {
  Session(
    this._scope,
    Positions? saved,
    ValueStore? store, {
    required Get get,
    required CacheStore? cache,
    required this.isAnonymous,
    this.tokenProvider,
  }) {
    delivery = Delivery(saved, _reset);
    final sources = Sources(delivery, _pages, get);
    chat = ChatState(sources, activity, cache, retrying);
    outbox = Outbox(store, _scope, _headForSend, () => sources.user, retrying, chat.timelines.unconfirmed.add);
    subscriptions = Subscriptions(
      delivery,
      _report,
      (socket, body) => receive(socket, 'snapshot', body),
      _unsubscribed,
    );
    events
      ..onListen = _pump
      ..onResume = _pump;
  }

  final Scope _scope;
  final bool isAnonymous;
  final TokenProvider? tokenProvider;
  late final Delivery delivery;
  late final ChatState chat;
  late final Outbox outbox;
  late final Subscriptions subscriptions;
  final activity = Activity();
  final _pages = Pages();
  late final _pins = PinLists(_report);

  /// Synchronous, so that an event leaves the bounded queue only when the listener takes it.
  final events = StreamController<RoomEvent>(sync: true);
  final notices = StreamController<Notice>.broadcast();
  final firstUser = Completer<String>();

  /// The origin that `reconnect` named, until the move.
  String? namedNode;

  /// Called when a socket's handshake is complete.
  void Function(Socket)? onEstablished;

  /// Wakes the requests that wait for a socket.
  Completer<void> _changed = Completer();
  Socket? _socket;
  String? _user;
  int _fetches = 0;
  int _requests = 0;
  bool _isPumping = false;
  final _sinceReady = Stopwatch()..start();
  DateTime? _readyAt;

  /// A server time before any join that the client has not been told about.
  DateTime? _joinsSince;

  bool get isIdle => isAnonymous && subscriptions.isEmpty;

  /// Whether a call of the application waits for a connection.
  bool get hasWork => _requests > 0 || !outbox.isEmpty;

  void retrying(HubbubException error) => _report(Retrying(error));

  /// Repeats an idempotent request, across connections, until it succeeds or fails permanently.
  Future<Json> request(String type, Json body) {
    Future<Json> attempt() async {
      while (_socket == null && !isIdle) {
        await _scope.wait(_changed.future);
      }
      if (isIdle) throw const HubbubException('not_found', 'subscribe to the room first');
      if (body['room'] != null && delivery.head(body.room) == null) {
        throw offline('the subscription is not restored yet');
      }
      return _scope.wait(type == 'messages' ? _pages.fetch(_socket!, type, body) : _socket!.call(type, body));
    }

    _requests++;
    return _scope.retry(attempt).whenComplete(() => _requests--);
  }

  void receive(Socket socket, String type, Json body) {
    if (socket.isEstablished) _joinsSince = _readyAt?.add(_sinceReady.elapsed - _joinMargin);
    switch (type) {
      case 'ready':
        _ready(socket, body);
      case 'snapshot':
        _establish(socket, body);
        _pins.snapshot(body);
        outbox.pump();
      case 'pinned':
        _pins.pinned(body);
      case 'event':
        _event(body);
      case 'events':
        body.list<Json>('events').forEach(_event);
      case 'room':
        delivery.joined(body.room, body.head, _joinsSince);
        outbox.pump();
      case 'gap':
        delivery.gap(body.room, body.get('to'));
      case 'behind':
        delivery.behind(body.room, body.head);
        subscriptions.replay(body.room);
      case 'reaction_totals':
        delivery.skipReactions(body.room, body.get('from'), body.get('to'));
      case 'unsubscribed':
        subscriptions.ended(body.room, body.get('reason'));
      case 'token_expiring':
        unawaited(_renew(socket, body.get('room')));
      case 'reconnect':
        namedNode = body.get('node');
        throw HubbubException(
          'draining',
          'the node asked for a move',
          temporary: true,
          retryAfter: body.milliseconds('delay_ms'),
        );
    }
    chat.receive(socket, type, body);
    readNotices(type, body, _user).forEach(_report);
    _pump();
  }

  /// The server repeats its notice until a renewal succeeds, so one attempt is enough.
  Future<void> _renew(Socket socket, String? room) async {
    try {
      if (room != null) return await subscriptions.renewToken(socket, room);
      if (tokenProvider case final provider?) await renew(socket, provider, null);
    } on HubbubException catch (error) {
      if (!socket.scope.hasEnded) retrying(error);
    }
  }

  void disconnected() {
    _socket = null;
    subscriptions.disconnected();
    delivery.disconnected();
    outbox.disconnected();
    activity.disconnected();
    chat.disconnected();
  }

  /// Ends the streams. It must not be called from within the listener of [events].
  void close(HubbubException? failure) {
    if (failure != null) events.addError(failure);
    unawaited(events.close());
    unawaited(notices.close());
  }

  /// Waits for a first subscription to tell the head, because a room with a long history refuses an `after` of 0.
  int? _headForSend(String room) {
    final isKnown = delivery.isMember(room) || delivery.isViewer(room);
    return !isKnown && subscriptions.mayInclude(room) ? null : delivery.head(room);
  }

  void _report(Notice notice) {
    if (!notices.isClosed) notices.add(notice);
  }

  void _reset() {
    activity.reset();
    _report(const DataReset());
  }

  void _ready(Socket socket, Json frame) {
    if (frame.get<int>('level') < 5) {
      throw const HubbubException('protocol_error', 'the server is too old; upgrade it to 0.6.0 or later');
    }
    final user = _user = frame.get<String>('user');
    for (final room in delivery.ready(frame, _joinsSince)) {
      _report(Unsubscribed(room, 'removed'));
    }
    _readyAt = frame.time('now');
    _sinceReady.reset();
    _joinsSince = _readyAt?.subtract(_joinMargin);
    _establish(socket, frame);
    activity.connected(socket, frame.list('rooms'));
    subscriptions.connected(socket);
    outbox.connected(socket, user);
    if (!firstUser.isCompleted) firstUser.complete(user);
  }

  void _establish(Socket socket, Json frame) {
    if (socket.isEstablished) return;
    socket.establish(frame.milliseconds('heartbeat_ms'));
    _socket = socket;
    _wakeRequests();
    onEstablished?.call(socket);
  }

  void _unsubscribed(Socket? socket) {
    if (isIdle) socket?.close(offline('no subscription is left'));
    _pins.retain(delivery.isViewer);
    _wakeRequests();
    outbox.pump();
  }

  void _wakeRequests() {
    _changed.complete();
    _changed = Completer();
  }

  void _event(Json frame) {
    final event = RoomEvent.fromJson(frame);
    delivery.event(event);
    _pins.event(event);
    outbox.confirm(event);
  }

  /// Emits events and starts fetches in a microtask, so that the listener never runs in the middle of a change.
  void _pump() {
    if (_isPumping) return;
    _isPumping = true;
    scheduleMicrotask(() {
      _isPumping = false;
      _startFetches();
      while (delivery.queue.isNotEmpty && events.hasListener && !events.isPaused && !_scope.hasEnded) {
        final event = delivery.take();
        final isReceived = event is Message && event.user != _user && delivery.isMember(event.room);
        if (isReceived) activity.delivered(event.room, event.seq);
        events.add(event);
        _startFetches();
      }
    });
  }

  void _startFetches() {
    final socket = _socket;
    while (socket != null && _fetches < _pages.fetchesMax) {
      final fetch = delivery.nextFetch();
      if (fetch == null) return;
      background(_fetch(socket, fetch));
    }
  }

  Future<void> _fetch(Socket socket, Fetch fetch) async {
    final room = fetch.room;
    HubbubException? failure;
    _fetches++;
    try {
      await _pages.fetch(socket, 'history', fetch.request, onResponse: (page) => delivery.fetched(fetch, page));
    } on HubbubException catch (error) {
      socket.scope.check();
      room.failures++;
      retrying(failure = error);
    } finally {
      _fetches--;
      _pump();
    }
    if (room.failures > 0) {
      await socket.scope.sleep(longer(backoff(room.failures - 1), failure?.retryAfter ?? Duration.zero));
    }
    delivery.release(room, wasRefused: failure?.temporary == false);
    _pump();
  }
}
