// Routes frames to the room list and the timelines, and ties their cache to one user and one data set.

import 'dart:async';

import '../activity.dart';
import '../exception.dart';
import '../scope.dart';
import '../socket.dart';
import '../wire.dart';
import 'cache.dart';
import 'room_list_state.dart';
import 'sources.dart';
import 'timelines.dart';

/// A cache of another format is discarded.
const _format = 1;

String _groupKey(int group) => 'rooms-$group';

/// It does not depend on the application's listener to `events`, and fetches only what a screen can show.
final class ChatState {
  ChatState(this._sources, this._activity, CacheStore? store, void Function(HubbubException) onRetry)
    : _cache = Cache(store, onRetry) {
    _started = _start();
  }

  final Activity _activity;
  final Sources _sources;
  final Cache _cache;
  late final list = RoomListState(_sources, _listChanged);
  late final timelines = Timelines(_sources, _cache, _timelinesChanged);
  late final Future<void> _started;
  bool _hasStarted = false;

  /// The data set and the user that the state belongs to.
  (String, String)? _owner;

  /// The same for the connection.
  (String, String)? _signedIn;

  /// The rooms whose live events the server has paused.
  final _behind = <String>{};
  Socket? _resumingOn;

  String? get user => _sources.user;

  bool get _isUsed => list.isWanted || timelines.kept.isNotEmpty;

  /// Called after `Delivery` has handled the frame.
  void receive(Socket socket, String type, Json body) {
    switch (type) {
      case 'ready':
        _sources
          ..socket = socket
          ..user = body.get('user')
          ..knowsRooms = true
          ..names.forget();
        _signedIn = (body.get('installation'), body.get('user'));
        _behind.clear();
        if (_hasStarted) _connected();
      case 'event':
        _events(body.room, [body]);
      case 'events':
        final events = body.list<Json>('events');
        if (events.isNotEmpty) _events(events.first.room, events);
      case 'room':
        list.invalidate(body.room, body.time('at'));
        timelines.joined(body.room);
      case 'gap':
        _missed(body.room);
      case 'behind' when _sources.knowsRooms && !_sources.hasLost(body.room):
        _behind.add(body.room);
        _resumeBehind();
      case 'read':
        _read(body.room, body.list('marks'));
      case 'read_counts':
        timelines[body.room]?.audience.addCounts(body.list('counts'));
      case 'typing' when timelines[body.room]?.values.hasListener == true:
        timelines[body.room]?.audience.setTyping(body.list<String>('users')..remove(_sources.user));
      case 'signal' when body['user'] == systemUser:
        _signal(body.room, body.get('kind'), body.get('data'));
    }
  }

  void disconnected() {
    _sources.socket = null;
    for (final timeline in timelines.kept) {
      timeline.audience.setTyping(const []);
    }
  }

  /// Saves what has changed. A failure is reported and retried.
  Future<void> flush() => _cache.flush().onError<HubbubException>((_, _) {});

  /// Empties the state and the cache. Later values have [failure] as their error.
  Future<void> erase(HubbubException failure) async {
    await _started;
    _sources.failure ??= failure;
    timelines.unconfirmed.clear();
    await _clear();
  }

  Future<void> close() async {
    await _started;
    disconnected();
    list.values.close();
    timelines.close();
    await _cache.close();
  }

  Future<void> _start() async {
    var saved = <String>[];
    try {
      final index = await _cache.read(indexKey);
      if (index != null) {
        if (index['format'] != _format) throw badResponse;
        final rooms = index.get<Json>('rooms');
        final keys = Iterable.generate(rooms.get('groups'), _groupKey);
        final groups = await Future.wait(keys.map((key) async => await _cache.read(key) ?? (throw badResponse)));
        list.restore(rooms, groups);
        _owner = (index.get('installation'), index.get('user'));
        _sources.user ??= index.get<String>('user');
        saved = index.list('timelines');
      }
    } on HubbubException {
      background(_clear());
    }
    _hasStarted = true;
    list.start();
    timelines.start(saved);
    if (_signedIn != null) _connected();
  }

  void _connected() {
    if (_owner != null && _owner != _signedIn) background(_clear());
    _owner = _signedIn;
    _timelinesChanged();
    list.connected();
    timelines.connected();
  }

  Future<void> _clear() {
    _owner = null;
    list.clear();
    timelines.clear();
    return _cache.clear();
  }

  /// [events] are consecutive, and of one room.
  void _events(String room, List<Json> events) {
    if (!_sources.knowsRooms) return;
    for (final event in events) {
      final isOwn = event['user'] == _sources.user;
      if (isOwn) timelines.unconfirmed.confirm(event);
      list.event(event);
      if (_sources.hasLost(room)) break;
      timelines[room]?.event(event);
      if (event['body'] case {'message': _} when !isOwn && _isUsed) _activity.delivered(room, event.seq);
    }
    timelines.refresh(room);
  }

  /// The room has events that the connection will not deliver.
  void _missed(String room) {
    list.missed(room);
    timelines.refresh(room);
  }

  /// Live events resume once a page has reached the room's head. `Delivery` fetches only as fast as `events` is read.
  void _resumeBehind() {
    final socket = _sources.socket;
    if (socket == null || socket == _resumingOn || _behind.isEmpty || !_isUsed) return;
    _resumingOn = socket;
    background(_resumeEach(socket));
  }

  Future<void> _resumeEach(Socket socket) async {
    var failures = 0;
    while (_behind.isNotEmpty && !socket.scope.hasEnded) {
      final room = _behind.first;
      _behind.remove(room);
      try {
        _sources.reached(room, await socket.call('history', {'room': room, 'limit': 1, 'totals': true}));
        failures = 0;
        _missed(room);
      } on HubbubException catch (error) {
        await socket.scope.sleep(longer(backoff(failures++), error.retryAfter));
        if (error.temporary) _behind.add(room);
      }
    }
    if (_resumingOn == socket) _resumingOn = null;
  }

  void _read(String room, List<Json> marks) {
    timelines[room]?.receipts(marks);
    for (final mark in marks.where((mark) => mark['user'] == _sources.user)) {
      // Without either, the mark is the user's own receipt and not their read marker.
      if (mark.get<int>('ordinal') > 0 || mark['unread_from'] != null) list.read(room, mark);
    }
  }

  void _signal(String room, String kind, String data) {
    switch (kind) {
      case 'room_data' || 'expired':
        list.invalidate(room);
      case 'hidden':
        list.invalidateAll();
      case 'profile':
        _sources.names.forget(data);
        list.profileChanged(data);
        for (final timeline in timelines.kept) {
          timeline.profileChanged(data);
        }
    }
  }

  void _listChanged(int? group) {
    if (group != null) _cache.save(_groupKey(group), () => list.table.groupToJson(group));
    if (group == null || group == list.table.groupCount - 1) _saveIndex();
    _resumeBehind();
  }

  void _timelinesChanged() {
    _activity.showTimelines(timelines.open.toList());
    _saveIndex();
    _resumeBehind();
  }

  void _saveIndex() {
    if (_owner case (final installation, final user)) {
      _cache.save(
        indexKey,
        () => {
          'format': _format,
          'installation': installation,
          'user': user,
          'rooms': list.toJson(),
          'timelines': [for (final timeline in timelines.kept) timeline.room],
        },
      );
    }
  }
}
