// Looks up the display names of authors, several in one request.

import 'dart:async';

import '../exception.dart';
import '../wire.dart';
import 'sources.dart';

const _batchMax = 100;
const _keptMax = 2000;

/// Collects the authors of a burst of messages.
const _batchDelay = Duration(milliseconds: 100);

final class Names {
  Names(this._get);

  final Get _get;
  final _names = <String, Future<String?>>{};
  final _wanted = <String, Completer<String?>>{};

  /// Null if the name is not available. A failed request is repeated only after [forget].
  Future<String?> of(String user) {
    if (user == systemUser) return Future.value();
    if (_names.length >= _keptMax) forget();
    if (_names[user] case final name?) return name;
    if (_wanted.isEmpty) Timer(_batchDelay, _fetchWanted);
    return _names[user] = (_wanted[user] ??= Completer()).future;
  }

  void forget([String? user]) => user == null ? _names.clear() : _names.remove(user);

  void _fetchWanted() {
    while (_wanted.isNotEmpty) {
      final users = _wanted.keys.take(_batchMax).toList();
      unawaited(_fetch({for (final user in users) user: _wanted.remove(user)!}));
    }
  }

  Future<void> _fetch(Map<String, Completer<String?>> batch) async {
    try {
      for (final profile in (await _get('/v1/users', {'ids': batch.keys.join(',')})).list<Json>('users')) {
        final name = profile.get<String>('display');
        batch.remove(profile['id'])?.complete(name);
      }
    } on HubbubException {
      // The message is shown without a name.
    }
    for (final missing in batch.values) {
      missing.complete();
    }
  }
}
