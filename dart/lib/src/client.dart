// The public client: checks arguments, and passes each call to the part that handles it.

import 'dart:async';
import 'dart:convert';

import 'activity.dart';
import 'addresses.dart';
import 'attention.dart';
import 'authenticator.dart';
import 'connection.dart';
import 'credentials.dart';
import 'delivery.dart';
import 'events.dart';
import 'exception.dart';
import 'http.dart';
import 'message_log.dart';
import 'model.dart';
import 'notices.dart';
import 'platform/io.dart' if (dart.library.js_interop) 'platform/web.dart' show openTransport;
import 'scope.dart';
import 'session.dart';
import 'state/cache.dart';
import 'state/values.dart';
import 'subscriptions.dart';
import 'transport.dart';
import 'upload.dart';
import 'wire.dart';

/// A real-time connection to Hubbub for one user, or for an anonymous viewer. It reconnects by itself.
///
/// Calls wait while the client is offline, and retry temporary errors. They fail with a [HubbubException] after a
/// permanent error or [close], and with an [ArgumentError] for an invalid argument.
class HubbubClient {
  /// Starts to connect to one of [urls], the HTTP base URLs of the nodes.
  ///
  /// For this user's next client, [outbox] keeps unconfirmed sends, and [cache] keeps [rooms] and recent timelines.
  /// [resumeFrom] is an earlier client's [positions]; without it, [events] starts at the first connection. The client
  /// never closes a [transport] that is passed in.
  HubbubClient(
    Iterable<Uri> urls,
    Credentials credentials, {
    ValueStore? outbox,
    CacheStore? cache,
    Positions? resumeFrom,
    Transport? transport,
  }) : _addresses = Addresses(urls) {
    final isAnonymous = credentials is AnonymousCredentials;
    transport ??= (_ownTransport = openTransport()).transport;
    _authenticator = Authenticator(
      credentials,
      Http(transport, _addresses, (node) => _connection.requestFailed(node)),
      _scope,
    );
    _session = Session(
      _scope,
      isAnonymous ? null : resumeFrom,
      outbox,
      get: (path, query) async => (await _authenticator.send(Request('GET', path, query: query))).json,
      cache: isAnonymous ? null : cache,
      isAnonymous: isAnonymous,
      tokenProvider: credentials is TokenCredentials ? credentials.provider : null,
    );
    _connection = Connection(transport, _addresses, _authenticator, _session, _scope);
    unawaited(_run());
  }

  final _scope = Scope();
  final Addresses _addresses;
  late final Authenticator _authenticator;
  late final Session _session;
  late final Connection _connection;
  late final _attention = Attention(_authenticator, _session.activity, _scope, _session.retrying);
  OwnedTransport? _ownTransport;
  Future<void>? _closing;

  /// The user's ID, after the first connection. Fails if signing in does, for example with `wrong_password`.
  Future<String> get user async {
    _requireUser();
    return _scope.wait(_session.firstUser.future);
  }

  /// The user's conversations, with previews and unread counts.
  ///
  /// Each of any number of listeners gets the current value first. The stream ends after [close]. After [signOut], or
  /// if the client stops by itself, the last value is empty and has an error.
  Stream<RoomList> get rooms {
    _requireUser();
    return _session.chat.list.values.stream;
  }

  /// Adds the next page to [rooms]. A failure sets [RoomList.error].
  Future<void> loadMoreRooms() => _session.chat.list.loadMore();

  /// The messages, receipts and typing of one of the user's rooms, on a stream like [rooms].
  ///
  /// Every call for a room returns the same object. While it has a listener, the room counts as shown: see [show].
  Stream<Timeline> timeline(String room) {
    _requireUser();
    return _session.chat.timelines.streamOf(checkedId(room));
  }

  /// Adds a page of older messages to the room's [timeline]. A failure sets [Timeline.error].
  Future<void> loadOlder(String room) async =>
      _session.chat.timelines[checkedId(room)]?.loadOlder((query) => _request('messages', query));

  /// The new events of the user's rooms and of subscribed rooms: each once, and in order within its room.
  ///
  /// The stream takes one listener. A late or slow one misses nothing, because what does not fit in memory is fetched
  /// later. It ends after [close], and with a [HubbubException] if the client stops by itself.
  Stream<RoomEvent> get events => _session.events.stream;

  /// A broadcast stream of typing, receipts, presence, signals and other notices.
  Stream<Notice> get notices => _session.notices.stream;

  ClientState get state => _connection.state;

  /// A broadcast stream of the changes of [state].
  Stream<ClientState> get states => _connection.states.stream;

  /// How far [events] has come, including the event that the listener is handling. Null until that is known.
  Positions? get positions => _session.delivery.positions;

  /// The part of [positions] that may have changed since the last call, for saving them after every event in many rooms.
  PositionChanges? takePositionChanges() => _session.delivery.takePositionChanges();

  /// The unconfirmed sends, oldest first, including those that an earlier client stored.
  Future<List<PendingSend>> pending() => _session.outbox.pending();

  /// Removes a [pending] send, which then fails with `withdrawn`. Returns false if it may have reached the server.
  ///
  /// It also removes a refused message from its [timeline].
  Future<bool> withdraw(String cmid) async =>
      _session.chat.timelines.unconfirmed.discard(cmid) || await _session.outbox.withdraw(cmid);

  /// Posts Markdown [text], and returns its `seq` once the server has stored it.
  ///
  /// Retries never duplicate it, and a room's messages and changes are stored in the order of the calls. [reply] and
  /// [thread] are the `seq` of the message to answer and of a thread's first message. [attachments] come from [upload].
  Future<int> send(
    String room,
    String text, {
    int? reply,
    int? thread,
    Map<String, Object?>? custom,
    List<Attachment> attachments = const [],
  }) => _submit(room, 'post', {
    'text': text,
    'reply': ?reply,
    if (thread != null) 'thread': {'root': thread},
    'custom': ?custom,
    if (attachments.isNotEmpty) 'attachments': [for (final attachment in attachments) attachment.toJson()],
  });

  /// Replaces the text of the user's message whose `seq` is [target].
  Future<void> edit(String room, int target, String text) => _submit(room, 'edit', {'target': target, 'text': text});

  /// Deletes a message. Only a moderator may delete another user's, or give a [reason].
  Future<void> delete(String room, int target, {String? reason}) =>
      _submit(room, 'delete', {'target': target, 'reason': ?reason});

  /// Adds the user's reaction to a message, or removes it if [on] is false.
  Future<void> react(String room, int target, String emoji, {bool on = true}) =>
      _submit(room, 'react', {'target': target, 'emoji': emoji, 'on': on});

  /// Creates a group with the user and [members], and returns its ID.
  Future<String> createGroup({String? name, List<String> members = const []}) => _create({
    'kind': 'group',
    'room': newId(),
    'members': members,
    'settings': {'name': ?name},
  });

  /// Returns the ID of the direct room with [user], which is created if necessary.
  Future<String> openDirect(String user) => _create({
    'kind': 'direct',
    'members': [user],
  });

  Future<void> invite(String room, String user) => _submit(room, 'invite', {'user': user});

  Future<void> leave(String room) => _submit(room, 'leave', {});

  /// Returns the user's rooms by recent activity, or only those with [unread] messages.
  Future<InboxPage> inbox({String? cursor, int limit = 50, bool unread = false}) async {
    RangeError.checkValueInInterval(limit, 1, pageSize, 'limit');
    final page = await _rest(
      Request('GET', '/v1/inbox', query: {'cursor': ?cursor, 'limit': '$limit', 'unread': '$unread'}),
    );
    return (rooms: page.list<Json>('rooms').map(InboxRoom.fromJson).toList(), cursor: page.get<String?>('cursor'));
  }

  /// Returns up to [limit] of a room's latest messages, or of those below [before]. Only the oldest page can be empty.
  Future<HistoryPage> history(String room, {int? before, int limit = 50}) async {
    RangeError.checkValueInInterval(limit, 1, pageSize, 'limit');
    final query = {'room': checkedId(room), 'before': ?before, 'limit': limit};
    final page = readHistory(await _request('messages', query), _session.chat.user);
    return page.messages.isEmpty && page.before != null ? history(room, before: page.before, limit: limit) : page;
  }

  /// Lists the users who have reacted to a message, or those who did with [emoji]. It fetches pages as they are read.
  Stream<Reactor> reactors(String room, int target, {String? emoji}) async* {
    final path = '/v1/rooms/${checkedId(room)}/messages/$target/reactions';
    await for (final entry in _entries(path, 'reactions', {'emoji': ?emoji, 'limit': '$pageSize'})) {
      yield (emoji: entry.get<String>('emoji'), user: entry.get<String>('user'));
    }
  }

  /// Moves the user's read marker forward to [event], on all their devices.
  Future<void> markRead(RoomEvent event) async {
    _requireUser();
    final marker = {'room': event.room, 'seq': event.seq, 'ordinal': event.ordinal};
    _session.chat.list.read(event.room, marker);
    await _request('read', marker);
    // The list may have been fetched in between.
    _session.chat.list.read(event.room, marker);
    _session.activity.markedRead(marker);
  }

  /// Lists every member's stored receipt. Later ones arrive in [notices].
  Stream<Receipt> receipts(String room) async* {
    final id = checkedId(room);
    await for (final entry in _entries('/v1/rooms/$id/receipts', 'receipts', {})) {
      yield Receipt(id, entry.get('user'), read: entry.seq, delivered: entry.get('delivered'));
    }
  }

  Stream<Json> _entries(String path, String field, Map<String, String> query) async* {
    String? cursor;
    do {
      final page = await _rest(Request('GET', path, query: {...query, 'cursor': ?cursor}));
      yield* Stream.fromIterable(page.list<Json>(field));
      cursor = page.get('cursor');
    } while (cursor != null);
  }

  /// Names up to 32 rooms on the screen. From then on, typing and online counts arrive only for those.
  void show(Iterable<String> rooms) => _session.activity.show(_ids(rooms, shownMax, 'rooms'));

  /// Replaces the list of up to 200 users whose [Presence] arrives in [notices].
  void watch(Iterable<String> users) => _session.activity.watch(_ids(users, 200, 'users'));

  /// Sets the user's status, which persists.
  Future<void> setPresence(PresenceStatus status) async {
    _requireUser();
    await _request('presence', {'status': status.name});
  }

  /// Reports that the user is typing, or has stopped. Call it on every keystroke: it is throttled, and skipped offline.
  void typing(String room, {bool on = true}) => _session.activity.typing(checkedId(room), on: on);

  /// Sends up to 4 KiB to the room's other connections, in order and without storing it.
  ///
  /// While offline, nothing is sent and the result is false. If the server refuses it, [notices] emits [Refused].
  bool signal(String room, String kind, [String data = '']) {
    RangeError.checkValueInInterval(utf8.encode(kind + data).length, 0, 4096, 'the size of kind and data');
    return _session.activity.signal(checkedId(room), kind, data);
  }

  /// Uploads the [size] bytes of [content] to attach with [send]. [onProgress] gets the bytes stored, after each MiB.
  ///
  /// It resumes after a temporary error, and fails with that error after nine attempts at one part.
  Future<Attachment> upload(
    String room,
    Stream<List<int>> content, {
    required String name,
    required int size,
    String? contentType,
    void Function(int bytes)? onProgress,
  }) async {
    RangeError.checkNotNegative(size, 'size');
    final metadata = {'room': checkedId(room), 'filename': name, 'filetype': ?contentType};
    final id = await _scope.wait(Upload(_authenticator, _scope).run(content, size, metadata, onProgress));
    return Attachment.fromJson((await _rest(Request('GET', '/v1/files/$id'))).get('attachment'));
  }

  /// Returns a link to the file, which needs no token and expires.
  Future<Uri> downloadUrl(Attachment attachment) async {
    final file = await _rest(Request('GET', '/v1/files/${Uri.encodeComponent(attachment.id)}'));
    return Uri.parse('${_addresses.resolve('')}${file.get<String>('url')}');
  }

  /// Views an open room without joining it, and returns its recent messages. Later ones arrive in [events].
  ///
  /// Pass either the ID [room], or the external ID [name] with that of any tenant as [workspace]. [token] returns a
  /// viewer token. With [reactionEvents], each reaction is read from history, which a busy room can outpace.
  Future<HistoryPage> subscribe({
    String? room,
    String? name,
    String? workspace,
    TokenProvider? token,
    bool reactionEvents = false,
  }) async {
    if ((room == null) == (name == null)) throw ArgumentError('pass either room or name');
    final fullName = [?workspace, ?name].join('\n');
    RangeError.checkValueInInterval(fullName.length, 0, 1024, 'the length of name');
    final subscription = Subscription(
      room == null ? null : checkedId(room),
      fullName,
      token,
      wantsReactions: reactionEvents,
    );
    _connection.hurry();
    return _scope.wait(_session.subscriptions.add(subscription));
  }

  void unsubscribe(String room) => _session.subscriptions.remove(checkedId(room));

  /// Shows up to 10 taps, counted by emoji, without storing them. Call it at most every 500 ms.
  ///
  /// It makes one attempt, and returns false if the client is offline, or the server is busy or limits the rate.
  Future<bool> sendFloatingReactions(String room, Map<String, int> counts) async {
    _requireUser();
    _scope.check();
    final data = encode({'counts': counts});
    if (data.length > 1024) throw ArgumentError('must hold at most 10 emoji', 'counts');
    return _session.activity.floatingReactions(checkedId(room), data);
  }

  /// Sends the user's pushes to this device until [signOut], and returns the subscription's ID.
  ///
  /// Call it after each sign-in and whenever [token] changes. With [dataOnly], the app displays its FCM pushes itself.
  Future<String> registerPush(PushProvider provider, String token, {bool dataOnly = false}) async {
    final body = {'provider': provider.name, 'token': token, if (dataOnly) 'data_only': true};
    return (await _rest(Request('POST', '/v1/push/subscriptions', json: body))).get<String>('id');
  }

  /// Stops pushes without signing out. [subscription] is the result of [registerPush].
  Future<void> unregisterPush(String subscription) async {
    try {
      await _rest(Request('DELETE', '/v1/push/subscriptions/${Uri.encodeComponent(subscription)}'));
    } on HubbubException catch (error) {
      // An attempt whose response was lost may have removed it.
      if (error.code != 'not_found') rethrow;
    }
  }

  /// Reports whether the user is looking at the chat, which holds back their pushes. The client repeats the last report.
  void reportAttention({required bool active}) {
    _requireUser();
    _attention.report(active: active);
  }

  /// Calls any JSON route of the REST API as the user. It does not retry, so it also fails with temporary errors.
  Future<Map<String, Object?>> request(
    String method,
    String path, {
    Map<String, Object?>? body,
    Map<String, String>? query,
  }) async {
    if (!path.startsWith('/v1/') || path.contains('?')) {
      throw ArgumentError('must start with /v1/ and have no query', 'path');
    }
    return (await _authenticator.send(Request(method, path, json: body, query: query))).json;
  }

  /// Closes the socket until [resume]. Calls that need it wait, and REST calls still work.
  ///
  /// If sends are [pending], the client first waits up to 5 s for the server to confirm them. It then saves the cache.
  Future<void> pause() => _connection.pause().then((_) => _session.chat.flush());

  /// Ends a [pause]. The client then delivers what it has missed, and sends what is pending.
  void resume() => _connection.resume();

  /// Replaces the connection at once, unless the client is paused. Call it when the device's network changes.
  void reconnect() => _connection.reconnect();

  /// Ends the login and its pushes, clears the stores and closes the client. After a failure, call it again.
  Future<void> signOut() async {
    _requireUser();
    final wasPaused = state == ClientState.paused;
    // Otherwise the server would close the socket, and `events` would end with an error.
    _connection.pauseNow();
    try {
      await _authenticator.signOut();
    } on HubbubException {
      if (!wasPaused) resume();
      rethrow;
    }
    await (_closing ??= _close(erases: true));
    // These repeat what failed or was skipped while the client closed, and report a failure.
    await _session.outbox.discard();
    await _session.chat.erase(clientClosed);
  }

  /// Disconnects permanently, and waits for the stores. Unfinished calls fail with `closed`. The login stays valid.
  Future<void> close() => _closing ??= _close();

  Future<void> _run() async {
    try {
      await _connection.run();
    } on HubbubException catch (error) {
      await (_closing ??= _close(failure: error, erases: true));
    }
  }

  Future<void> _close({HubbubException? failure, bool erases = false}) async {
    _scope.end(failure ?? clientClosed);
    _connection.close();
    await _session.outbox.close(failure ?? clientClosed);
    if (erases) await _session.chat.erase(failure ?? clientClosed).onError<HubbubException>((_, _) {});
    await _session.chat.close();
    await _authenticator.settled;
    _ownTransport?.close();
    _session.close(failure);
  }

  Future<int> _submit(String room, String type, Json content) async {
    _requireUser();
    _scope.check();
    _connection.hurry();
    return _session.outbox.add(checkedId(room), type, content);
  }

  Future<Json> _request(String type, Json body) {
    _connection.hurry();
    return _session.request(type, body);
  }

  Future<Json> _rest(Request request) => _scope.retry(() async => (await _authenticator.send(request)).json);

  Future<String> _create(Json body) async =>
      (await _rest(Request('POST', '/v1/rooms', json: body, headers: {'idempotency-key': newId()}))).room;

  void _requireUser() {
    if (_session.isAnonymous) throw StateError('an anonymous client can only view open rooms');
  }
}

List<String> _ids(Iterable<String> ids, int limit, String name) {
  final checked = {for (final id in ids) checkedId(id, name)};
  return checked.length <= limit ? checked.toList() : throw ArgumentError('must hold at most $limit IDs', name);
}
