// Writes the state to the application's storage, a little after it changes.

import 'dart:async';
import 'dart:convert';

import '../exception.dart';
import '../scope.dart';
import '../wire.dart';

/// Keeps the room list and recent timelines across restarts, for one user and one client at a time.
///
/// A key has at most 64 lower-case letters, digits and hyphens. A failed write is retried. After a failed read, the
/// client fetches the data from the server instead.
abstract interface class CacheStore {
  Future<String?> read(String key);

  /// Replaces the key's value, or removes it if [value] is null.
  Future<void> write(String key, String? value);

  /// Removes every value.
  Future<void> clear();
}

const _saveDelay = Duration(seconds: 1);

/// The key of the value that lists the other keys.
const indexKey = 'index';

final class Cache {
  Cache(this._store, this._onRetry);

  final CacheStore? _store;
  final void Function(HubbubException) _onRetry;

  /// What returns the new value of each key that has changed, or null to remove the key.
  final _changed = <String, Json? Function()>{};
  bool _needsClearing = false;
  bool _isClosed = false;
  int _failures = 0;
  Timer? _timer;

  /// The store's calls run one at a time.
  Future<void> _turn = Future.value();

  /// Throws a [HubbubException] if the value is not readable.
  Future<Json?> read(String key) async {
    await _turn;
    if (_store == null || _needsClearing) return null;
    if (_changed[key] case final value?) return value();
    final text = await callback('reading the cache', () => _store.read(key));
    return text == null ? null : decode(text);
  }

  void save(String key, Json? Function() value) {
    if (_store == null || _isClosed) return;
    _changed[key] = value;
    _timer ??= Timer(_saveDelay, () => background(flush()));
  }

  Future<void> clear() {
    _changed.clear();
    _needsClearing = true;
    return flush();
  }

  /// Saves what has changed. If that fails, it throws, and tries again later.
  Future<void> flush() {
    final done = _turn.then((_) => _write());
    _turn = done.onError<HubbubException>((error, _) {
      _onRetry(error);
      if (!_isClosed) _timer ??= Timer(_saveDelay + backoff(_failures++, maxMs: 60000), () => background(flush()));
    });
    return done;
  }

  Future<void> close() {
    _isClosed = true;
    flush().ignore();
    return _turn;
  }

  Future<void> _write() async {
    _timer?.cancel();
    _timer = null;
    final store = _store;
    if (store == null) return;
    if (_needsClearing) {
      await callback('clearing the cache', store.clear);
      _needsClearing = false;
    }
    final sources = {..._changed};
    final values = {for (final MapEntry(:key, value: source) in sources.entries) key: source()};
    _changed.clear();
    // In this order, a crash leaves no value that the index does not list, and that nothing would ever remove.
    final keys = {
      ...values.keys.where((key) => values[key] == null),
      if (values[indexKey] != null) indexKey,
      ...values.keys,
    };
    try {
      for (final key in keys) {
        await callback(
          'writing the cache',
          () => store.write(key, values[key] == null ? null : jsonEncode(values[key])),
        );
      }
      _failures = 0;
    } on HubbubException {
      if (!_needsClearing) sources.forEach((key, source) => _changed[key] ??= source);
      rethrow;
    }
  }
}
