// Decides which rooms' timelines are kept, and when each is read from the cache and fetched.

import 'dart:async';

import '../exception.dart';
import '../scope.dart';
import 'cache.dart';
import 'sources.dart';
import 'timeline_state.dart';
import 'unconfirmed.dart';
import 'values.dart';

/// Timelines with a listener are kept in any case.
const _keptMax = 20;

String _keyOf(String room) => 'timeline-$room';

final class Timelines {
  /// The callback reports a change of [kept] or [open].
  Timelines(this._sources, this._cache, this._onChange);

  final Sources _sources;
  final Cache _cache;
  final void Function() _onChange;
  late final unconfirmed = Unconfirmed(_throughOf, (room) => _all[room]?.values.changed());

  /// Also those that are not kept, which are empty, so that a room's stream is always the same object.
  final _all = <String, TimelineState>{};

  /// The most recently opened last.
  final _kept = <String, TimelineState>{};

  /// The rooms for which the cache has been asked.
  final _reads = <String>{};
  bool _hasStarted = false;
  bool _isClosed = false;

  /// Timelines without a listener fetch one at a time.
  Future<void> _turn = Future.value();

  Iterable<TimelineState> get kept => _kept.values;

  Iterable<String> get open => kept.where((each) => each.values.hasListener).map((each) => each.room);

  TimelineState? operator [](String room) => _kept[room];

  Stream<Timeline> streamOf(String room) => _stateOf(room).values.stream;

  /// [saved] lists the rooms whose timelines are in the cache.
  void start(List<String> saved) {
    _hasStarted = true;
    final opened = {..._kept};
    _kept.clear();
    for (final room in saved.where((room) => !opened.containsKey(room))) {
      _kept[room] = _stateOf(room);
    }
    _kept.addAll(opened);
    _evict();
    open.forEach(refresh);
  }

  void connected() {
    for (final timeline in kept.toList()) {
      if (timeline.values.hasListener) timeline.open(_sources.socket);
      refresh(timeline.room);
    }
  }

  /// The user has joined the room, or its state has changed without an event.
  void joined(String room) {
    if (_kept[room] case final timeline? when timeline.values.hasListener) timeline.open(_sources.socket);
    _kept[room]?.values.changed();
    refresh(room);
  }

  /// Compares the room's timeline with what the server has said, and fetches or removes it.
  void refresh(String room) {
    final timeline = _kept[room];
    if (timeline == null || !_hasStarted) return;
    if (_sources.hasLost(room)) return _drop(timeline);
    if (!timeline.hasStarted) {
      if (_reads.add(room)) unawaited(_read(timeline));
    } else if (_sources.socket case final socket? when timeline.needsFetch) {
      background(timeline.catchUp(socket, (fetch) => timeline.values.hasListener ? fetch() : _inTurn(fetch)));
    }
  }

  void clear() {
    kept.toList().forEach(_drop);
  }

  void close() {
    _isClosed = true;
    for (final timeline in _all.values) {
      timeline
        ..audience.setTyping(const [])
        ..values.close();
    }
  }

  TimelineState _stateOf(String room) {
    final timeline = _all[room] ??= TimelineState(room, _sources, unconfirmed, onDemand: _demanded, onChange: _save);
    if (_isClosed) timeline.values.close();
    return timeline;
  }

  /// An open timeline that has no log yet is about to get one.
  int? _throughOf(String room) => _kept[room]?.through ?? (_kept[room]?.needsFetch == true ? 0 : null);

  void _demanded(TimelineState timeline) {
    if (timeline.values.hasListener) {
      _kept.remove(timeline.room);
      _kept[timeline.room] = timeline..open(_sources.socket);
    } else {
      timeline.shrink();
    }
    refresh(timeline.room);
    _evict();
    _onChange();
  }

  void _evict() {
    while (_kept.length > _keptMax) {
      final oldest = kept.where((each) => !each.values.hasListener).firstOrNull;
      if (oldest == null) return;
      _drop(oldest);
    }
  }

  void _drop(TimelineState timeline) {
    timeline.hasStarted = true;
    if (!timeline.values.hasListener) _kept.remove(timeline.room);
    timeline.clear();
    _onChange();
  }

  void _save(TimelineState timeline) {
    if (timeline.hasStarted) _cache.save(_keyOf(timeline.room), timeline.toJson);
  }

  Future<void> _read(TimelineState timeline) async {
    try {
      final saved = await _cache.read(_keyOf(timeline.room));
      // A timeline that was dropped meanwhile has started.
      if (saved != null && !timeline.hasStarted) timeline.restore(saved);
      timeline.hasStarted = true;
    } on HubbubException {
      if (!timeline.hasStarted) (timeline..hasStarted = true).clear();
    }
    timeline.values.changed();
    refresh(timeline.room);
  }

  Future<void> _inTurn(Future<void> Function() fetch) {
    final done = _turn.then((_) => fetch());
    _turn = done.then((_) {}, onError: (_) {});
    return done;
  }
}
