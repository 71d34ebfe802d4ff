// A stream of a changing value.

import 'dart:async';

/// Gives each of any number of listeners the current value, and then the latest one after each change.
final class ValueStream<T> {
  /// The first callback builds the value, or returns null while there is none. The second reports the first listener
  /// and the end of the last.
  ValueStream(this._build, this._onDemand);

  final T? Function() _build;
  final void Function() _onDemand;
  final _listeners = <MultiStreamController<T>>{};

  /// The listeners that lack the current value.
  final _behind = <MultiStreamController<T>>{};
  bool _isScheduled = false;
  bool _isClosed = false;

  late final Stream<T> stream = Stream.multi(_add, isBroadcast: true);

  bool get hasListener => _listeners.isNotEmpty;

  /// Changes that are made in one task share a value.
  void changed() {
    _behind.addAll(_listeners);
    _schedule();
  }

  void close() {
    _isClosed = true;
    _emit(includePaused: true);
    for (final listener in _listeners) {
      unawaited(listener.close());
    }
    _listeners.clear();
    _behind.clear();
  }

  void _add(MultiStreamController<T> listener) {
    if (_isClosed) {
      if (_build() case final value?) listener.add(value);
      return unawaited(listener.close());
    }
    listener
      ..onResume = _schedule
      ..onCancel = () {
        _behind.remove(listener);
        if (_listeners.remove(listener) && !hasListener) _onDemand();
      };
    _listeners.add(listener);
    _behind.add(listener);
    if (_listeners.length == 1) _onDemand();
    _schedule();
  }

  void _schedule() {
    if (_isScheduled || _behind.isEmpty) return;
    _isScheduled = true;
    scheduleMicrotask(() {
      _isScheduled = false;
      _emit(includePaused: false);
    });
  }

  void _emit({required bool includePaused}) {
    final due = _behind.where((listener) => includePaused || !listener.isPaused).toList();
    final value = due.isEmpty ? null : _build();
    if (value == null) return;
    for (final listener in due) {
      _behind.remove(listener..add(value));
    }
  }
}
