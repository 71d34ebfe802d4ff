// Keeps one room's timeline current: applies its events, and fetches what the log lacks.

import 'dart:async';
import 'dart:math';

import '../delivery.dart';
import '../exception.dart';
import '../message_log.dart';
import '../scope.dart';
import '../socket.dart';
import '../wire.dart';
import 'audience.dart';
import 'sources.dart';
import 'unconfirmed.dart';
import 'value_stream.dart';
import 'values.dart';

const _page = 50;

/// A page can be short, so a new timeline fetches until it has this many messages.
const _firstMin = 20;

/// The messages that are saved, and that stay in memory without a listener.
const _keptMax = 200;

/// An open timeline drops its oldest messages after this many have arrived since the last page.
const _growthMax = 1000;

/// Limits one search for messages in a long run of deleted ones.
const _emptyPagesMax = 10;

/// Everybody who watches a popular message asks for its totals, so each waits between 10 and 20 s.
Duration _totalsDelay() => Duration(milliseconds: 10000 + Random().nextInt(10000));

const _notMember = HubbubException('not_found', 'the user is not a member of this room');

final class TimelineState {
  TimelineState(this.room, this._sources, this._unconfirmed, {required this.onDemand, required this.onChange});

  final String room;
  final Sources _sources;
  final Unconfirmed _unconfirmed;
  final void Function(TimelineState) onDemand;

  /// Called when [toJson] has changed.
  final void Function(TimelineState) onChange;
  late final values = ValueStream(_build, () => onDemand(this));
  late final audience = Audience(room, values.changed);
  final _authors = <String, String>{};
  MessageLog? _log;

  /// False until the saved timeline has been read.
  bool hasStarted = false;

  /// Whether the log came from the server in this run. Names change without events, so a saved one is fetched again.
  bool _isFresh = false;

  /// Counts the `erased` events since the log was fetched. Each hides a change that the log may need.
  int _erasures = 0;
  int _lengthMax = _growthMax;
  HubbubException? _error;

  /// The connection on which requests are running, or have been refused.
  Socket? _fetchingOn;
  Future<void>? _loadingOlder;

  /// The connection on which estimated reaction counts are being replaced, or which has refused that.
  Socket? _recountingOn;

  /// The events since the running reload began.
  List<Json>? _recent;

  int? get through => _log?.through;

  bool get _lacksEvents => _log != null && (_erasures > 0 || _log!.through < _sources.headOf(room));

  /// Without a listener, a timeline still catches up, so that the cache loses what was deleted or erased.
  bool get needsFetch => hasStarted && !_sources.hasLost(room) && (_lacksEvents || (values.hasListener && !_isFresh));

  Json? toJson() => switch (_log) {
    null => null,
    final log => {
      ...log.toJson(_keptMax),
      'authors': [
        for (final user in {for (final message in log.messages) message.user})
          if (_authors[user] case final name?) {'user': user, 'name': name},
      ],
      'receipts': audience.toJson(),
    },
  };

  void restore(Json saved) {
    _log = MessageLog(saved, _sources.user);
    _authors.addAll(saved.authors);
    audience.addReceipts(saved.list('receipts'));
  }

  void clear() {
    _log = _recent = _error = _fetchingOn = null;
    _isFresh = false;
    _erasures = 0;
    _authors.clear();
    audience.clear();
    _changed();
  }

  void event(Json event) {
    _recent?.add(event);
    final log = _log;
    if (log == null) return;
    final user = event.get<String>('user');
    switch (event['body']) {
      case {'message': _}:
        audience.posted(user);
        if (!_authors.containsKey(user)) unawaited(_name(user));
      case {'member': {'user': final String member} && final Json body} when body['role'] == null:
        audience.receipts.remove(member);
      case 'erased' when event.seq > log.through:
        _erasures++;
    }
    log.add(event);
    if (_loadingOlder == null && log.length > _lengthMax) log.trim(_lengthMax);
    _changed();
  }

  void receipts(Iterable<Json> marks) {
    audience.addReceipts(marks.where((mark) => mark['user'] != _sources.user));
    onChange(this);
  }

  void profileChanged(String user) {
    if (_authors.containsKey(user)) unawaited(_name(user));
  }

  /// Called when the last listener has gone.
  void shrink() {
    _lengthMax = _keptMax;
    if (_loadingOlder == null) _log?.trim(_keptMax);
    audience.setTyping(const []);
  }

  /// Called for the first listener, and then for each connection.
  void open(Socket? socket) {
    _lengthMax = max(_lengthMax, _growthMax);
    if (socket == null || _sources.hasLost(room)) return;
    // Later pages exist only in a room that is large enough to get counts instead.
    Future<void> fetch() async {
      final page = await socket.scope.wait(_sources.get('/v1/rooms/$room/receipts', {}));
      if (!_sources.hasLost(room)) receipts(page.list('receipts'));
    }

    background(socket.scope.retry(fetch));
    _recountSoon();
  }

  /// Fetches until the log is complete. [inTurn] runs each attempt.
  Future<void> catchUp(Socket socket, Future<void> Function(Future<void> Function()) inTurn) async {
    if (_fetchingOn == socket) return;
    _fetchingOn = socket;
    values.changed();
    var failures = 0;
    while (needsFetch && _fetchingOn == socket) {
      final before = through;
      try {
        await inTurn(() => _fetch(socket));
        _error = null;
      } on HubbubException catch (error) {
        socket.scope.check();
        _error = error;
      }
      _changed();
      if (_error?.temporary == false) return;
      failures = _error == null && through != before ? 0 : failures + 1;
      if (failures > 0 && needsFetch) {
        await socket.scope.sleep(longer(backoff(failures - 1), _error?.retryAfter ?? Duration.zero));
      }
    }
    if (_fetchingOn == socket) _fetchingOn = null;
  }

  Future<void> loadOlder(Future<Json> Function(Json query) request) {
    values.changed();
    return _loadingOlder ??= _fetchOlder(request).whenComplete(() {
      _loadingOlder = null;
      _changed();
    });
  }

  Timeline? _build() {
    if (_sources.failure case final failure?) return Timeline(room: room, error: failure);
    if (!hasStarted) return null;
    if (_sources.hasLost(room)) {
      return Timeline(room: room, pending: _unconfirmed.posts(room, _sources.user, null), error: _notMember);
    }
    return Timeline(
      room: room,
      messages: _log?.withChanges(_unconfirmed.changes(room, _sources.user)) ?? const [],
      pending: _unconfirmed.posts(room, _sources.user, _log),
      authors: Map.unmodifiable(_authors),
      receipts: Map.unmodifiable(audience.receipts),
      receiptCounts: Map.unmodifiable(audience.counts),
      typing: audience.typing,
      loading: needsFetch && _error?.temporary != false,
      hasOlder: _log?.hasOlder ?? false,
      loadingOlder: _loadingOlder != null,
      error: _error,
    );
  }

  void _changed() {
    _unconfirmed.prune(room);
    onChange(this);
    values.changed();
    _recountSoon();
  }

  List<int> get _estimated => values.hasListener ? _log?.estimated ?? const [] : const [];

  void _recountSoon() {
    final socket = _sources.socket;
    if (socket == null || socket == _recountingOn || _estimated.isEmpty) return;
    _recountingOn = socket;
    background(_recount(socket));
  }

  /// Replaces estimated reaction counts with the server's, for as long as there are any.
  Future<void> _recount(Socket socket) async {
    Future<void> fetch() async {
      await socket.scope.sleep(_totalsDelay());
      final log = _log;
      final seqs = _estimated.take(pageSize).toList();
      if (log == null || seqs.isEmpty) return;
      final through = log.through;
      final body = await socket.scope.wait(_sources.get('/v1/rooms/$room/reactions', {'seqs': seqs.join(',')}));
      final entries = {for (final entry in body.list<Json>('reactions')) entry.seq: entry};
      // The server leaves out a message that has no reactions, or is gone.
      log.setTotals(seqs.map((seq) => entries[seq] ?? {'seq': seq, 'as_of': through}));
    }

    await socket.scope.retry(fetch);
    if (_recountingOn == socket) _recountingOn = null;
    _changed();
  }

  Future<void> _name(String user) async {
    final name = await _sources.names.of(user);
    if (name == null || _log == null) return;
    _authors[user] = name;
    _changed();
  }

  Future<void> _fetch(Socket socket) async {
    if (!needsFetch) return;
    final log = _log;
    final isSound = _erasures == 0 && (_isFresh || !values.hasListener);
    if (log == null || !isSound || _sources.headOf(room) - log.through > pageSize) return _reload(socket);
    final page = await _sources.pages.fetch(socket, 'history', {'room': room, 'after': log.through});
    if (log == _log) page.list<Json>('events').forEach(event);
  }

  /// Replaces the log with the newest messages. It includes the earlier ones, unless too many have followed them.
  Future<void> _reload(Socket socket) async {
    final recent = _recent = [];
    final shown = _log?.messages.firstOrNull;
    final wanted = (_log?.length ?? 0) + (values.hasListener && shown != null ? pageSize : _page);
    final authors = <String, String>{};
    Future<Json> fetch(int? before) async {
      final limit = _page + (_log?.length ?? 0);
      final page = await _sources.pages.fetch(socket, 'messages', {'room': room, 'before': ?before, 'limit': limit});
      authors.addAll(page.authors);
      return page;
    }

    try {
      final log = MessageLog(await fetch(null), _sources.user);
      bool isShort() => log.length < _firstMin || (shown != null && log.from > shown.seq && log.length < wanted);
      try {
        for (var emptyPages = 0; log.hasOlder && isShort() && emptyPages < _emptyPagesMax;) {
          final length = log.length;
          log.addOlder(await fetch(log.from));
          if (log.length == length) emptyPages++;
        }
      } on HubbubException {
        // The pages that did arrive are kept, because no connection may ever carry all of them.
        if (!socket.scope.hasEnded) rethrow;
      }
      // The timeline was cleared meanwhile.
      if (_recent != recent) return;
      _recent = null;
      _log = log;
      _isFresh = true;
      _erasures = 0;
      _lengthMax = values.hasListener ? log.length + _growthMax : _keptMax;
      _authors
        ..clear()
        ..addAll(authors);
      recent.forEach(event);
    } finally {
      if (_recent == recent) _recent = null;
    }
  }

  Future<void> _fetchOlder(Future<Json> Function(Json query) request) async {
    try {
      for (var emptyPages = 0; emptyPages < _emptyPagesMax; emptyPages++) {
        final log = _log;
        if (log == null || !log.hasOlder) return;
        final page = await request({'room': room, 'before': log.from, 'limit': _page});
        // A log that has replaced this one can start elsewhere.
        if (log != _log) continue;
        final length = log.length;
        log.addOlder(page);
        _authors.addAll(page.authors);
        _lengthMax = log.length + _growthMax;
        _error = null;
        if (log.length > length) return;
      }
    } on HubbubException catch (error) {
      _error = error;
    }
  }
}
