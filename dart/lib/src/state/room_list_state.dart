// Keeps the room list current. An event changes its room's row; if only the server knows the result, the list is
// fetched again down to that row.

import 'dart:async';
import 'dart:convert';
import 'dart:math';

import '../delivery.dart';
import '../exception.dart';
import '../scope.dart';
import '../socket.dart';
import '../wire.dart';
import 'room_row.dart';
import 'room_table.dart';
import 'sorted_rooms.dart';
import 'sources.dart';
import 'value_stream.dart';
import 'values.dart';

const _firstPage = 50;
const _reloadInterval = Duration(seconds: 1);

/// Older than every room.
final Place _end = (at: DateTime.utc(0), id: '');

/// Returns the changed row, or null if only the server knows it.
typedef _Change = RoomRow? Function(RoomRow);

final class RoomListState {
  /// The callback gets the group of rooms that has to be saved, or null if only [toJson] has changed.
  RoomListState(this._sources, this._onChange);

  final Sources _sources;
  final void Function(int? group) _onChange;
  late final table = RoomTable(_changed);
  late final values = ValueStream(_build, _reloadSoon);

  /// False until the cache has been read.
  bool _hasStarted = false;
  bool _isLoaded = false;
  String? _cursor;
  HubbubException? _error;

  /// The list has to be fetched from its top to here.
  Place? _staleThrough = _end;
  Socket? _reloadingOn;

  /// Requests run one at a time, so that each continues from the result of the previous one.
  Future<void> _turn = Future.value();
  Future<void>? _loadingMore;

  /// The changes since the running request began, whose response may be older than they are.
  List<({String room, DateTime? at, _Change change})>? _recent;

  /// An application that never listens to the list does not pay for it.
  bool get isWanted => _hasStarted && (_isLoaded || values.hasListener);

  Json toJson() => {'loaded': _isLoaded, 'cursor': ?_cursor, 'groups': table.groupCount};

  void restore(Json saved, List<Json> groups) {
    groups.forEach(table.restoreGroup);
    _isLoaded = saved.get('loaded');
    _cursor = saved.get('cursor');
  }

  void start() {
    _hasStarted = true;
    values.changed();
  }

  void clear() {
    table.clear();
    _isLoaded = false;
    _cursor = null;
    _staleThrough = _end;
    values.changed();
  }

  /// Names, labels and custom data change without events, so every row may be out of date.
  void connected() {
    table.sorted.map((room) => room.id).where(_sources.hasLost).toList().forEach(table.remove);
    invalidateAll();
  }

  void event(Json event) => _apply(event.room, event.time('at'), (row) => row.afterEvent(event, _sources.user));

  void read(String room, Json marker) => _apply(room, null, (row) => row.afterRead(marker));

  /// [at] is the time of the room's latest event, with which a room that is not loaded can enter the list.
  void invalidate(String room, [DateTime? at]) => _apply(room, at, (_) => null);

  /// The room has events that did not arrive. They can lift a room that is not loaded to any place in the list.
  void missed(String room) => _apply(room, _end.at, _unlessBehind);

  void invalidateAll() => _markStale(_end);

  void profileChanged(String user) {
    for (final room in table.sorted) {
      if (room.participants.containsKey(user) || room.lastMessage?.user == user) _markStale(room.place);
    }
  }

  Future<void> loadMore() => _loadingMore ??= _inTurn(_fetchMore).whenComplete(() => _loadingMore = null);

  RoomList? _build() {
    if (!_hasStarted) return null;
    final error = _sources.failure ?? _error;
    return RoomList(rooms: table.sorted, loading: !_isLoaded && error == null, hasMore: _cursor != null, error: error);
  }

  RoomRow? _unlessBehind(RoomRow row) => row.head < _sources.headOf(row.value.id) ? null : row;

  void _changed(int? group) {
    _onChange(group);
    values.changed();
  }

  void _apply(String room, DateTime? at, _Change change) {
    if (!isWanted && _recent == null) return;
    if (_recent case final recent?) recent.add((room: room, at: at, change: change));
    if (_sources.hasLost(room)) return table.remove(room);
    final row = table[room];
    final next = row == null ? null : change(row);
    if (next != null) {
      table.put(next);
      if (next.unnamedAuthor case final user?) unawaited(_nameAuthor(room, user));
    } else if (_recent == null) {
      final place = row?.value.place ?? (at == null ? null : (at: at, id: room));
      if (place != null) _markStale(place);
    }
  }

  Future<void> _nameAuthor(String room, String user) async {
    final name = await _sources.names.of(user);
    if (table[room] case final row? when name != null && row.unnamedAuthor == user) table.put(row.withAuthor(name));
  }

  void _markStale(Place place) {
    if (_staleThrough == null || isOlder(place, _staleThrough!)) _staleThrough = place;
    _reloadSoon();
  }

  void _reloadSoon() {
    final socket = _sources.socket;
    if (socket == null || socket == _reloadingOn || _staleThrough == null || !isWanted) return;
    _reloadingOn = socket;
    background(_reloadWhileStale(socket));
  }

  Future<void> _reloadWhileStale(Socket socket) async {
    var failures = 0;
    while (_staleThrough != null) {
      await socket.scope.wait(_inTurn(() => _reload(socket)));
      final error = _error;
      if (error?.temporary == false) break;
      failures = error == null ? 0 : failures + 1;
      final delay = error == null ? Duration.zero : longer(backoff(failures), error.retryAfter);
      await socket.scope.sleep(longer(delay, _reloadInterval));
    }
    _reloadingOn = null;
  }

  Future<void> _inTurn(Future<void> Function() request) => _turn = _turn.then((_) async {
    final recent = _recent = [];
    try {
      await request();
      _error = null;
    } on HubbubException catch (error) {
      _error = error;
    }
    _recent = null;
    for (final (:room, :at, :change) in recent) {
      _apply(room, at, change);
    }
    values.changed();
  });

  Future<void> _reload(Socket socket) async {
    final stale = _staleThrough;
    if (stale == null) return;
    _staleThrough = null;
    final loaded = table.sorted;
    final oldest = loaded.lastOrNull?.place;
    // Rooms below the loaded ones are left to `loadMore`.
    final reach = oldest != null && isOlder(stale, oldest) ? oldest : stale;
    final wanted = max(loaded.length, _firstPage);
    try {
      final rows = <RoomRow>[];
      String? cursor;
      bool hasReached() => rows.isNotEmpty && !isOlder(reach, rows.last.value.place);
      do {
        final limit = rows.isEmpty && stale != _end ? _firstPage : min(wanted - rows.length, pageSize);
        cursor = await socket.scope.wait(_fetchPage(rows, cursor, limit));
      } while (cursor != null && !hasReached() && rows.length < wanted);
      // Older rows stay only if no outdated or missing room can lie among them.
      final keepsOlder = cursor != null && hasReached() && oldest != null && isOlder(oldest, rows.last.value.place);
      final listed = {for (final row in rows) row.value.id};
      for (final room in loaded.takeWhile((room) => !keepsOlder || !isOlder(room.place, rows.last.value.place))) {
        if (!listed.contains(room.id) && !_isRecent(room.id)) table.remove(room.id);
      }
      if (!keepsOlder) _cursor = cursor;
      _isLoaded = true;
      _merge(rows);
    } on HubbubException {
      _markStale(stale);
      rethrow;
    }
  }

  /// A room that becomes active between two pages is in neither.
  bool _isRecent(String room) => _recent!.any((each) => each.room == room && each.at != null);

  Future<void> _fetchMore() async {
    final rows = <RoomRow>[];
    final start = _cursor;
    var cursor = start;
    while (cursor != null && rows.isEmpty) {
      cursor = await _fetchPage(rows, cursor, _firstPage);
    }
    // The list may have been cleared meanwhile.
    if (start != _cursor) return;
    _cursor = cursor;
    _merge(rows);
  }

  /// Adds a page to [rows], and returns the next one's cursor.
  Future<String?> _fetchPage(List<RoomRow> rows, String? cursor, int limit) async {
    final page = await _sources.get('/v1/inbox', {'cursor': ?cursor, 'limit': '$limit'});
    rows.addAll(page.list<Json>('rooms').map(RoomRow.new));
    return page.get<String?>('cursor');
  }

  void _merge(List<RoomRow> rows) {
    for (final row in rows.where((row) => !_sources.hasLost(row.value.id))) {
      final id = row.value.id;
      if (jsonEncode(table[id]?.json) != jsonEncode(row.json)) table.put(row);
      // Runs after the recent events, and finds a response that is older than what the connection had told before.
      _recent!.add((room: id, at: null, change: _unlessBehind));
    }
    _changed(null);
  }
}
