// Requests pages of history in a size that the network can carry.

import 'dart:math';

import 'delivery.dart';
import 'socket.dart';
import 'wire.dart';

/// A connection that ends during a request halves the size, because that page might never arrive. Each page doubles it.
final class Pages {
  int _limit = pageSize;
  Socket? _lostOn;

  /// How many requests may catch up at once.
  int get fetchesMax => _limit == pageSize ? 4 : 1;

  /// Sends a `history` or `messages` request. Its `limit` is lowered if necessary.
  Future<Json> fetch(Socket socket, String type, Json query, {void Function(Json)? onResponse}) async {
    socket.scope.check();
    try {
      final limit = min(query.get<int?>('limit') ?? pageSize, _limit);
      final page = await socket.call(type, {...query, 'limit': limit, 'totals': true}, onResponse: onResponse);
      _limit = min(pageSize, _limit * 2);
      return page;
    } catch (_) {
      if (socket.scope.hasEnded && socket != _lostOn) {
        _lostOn = socket;
        _limit = max(1, _limit ~/ 2);
      }
      rethrow;
    }
  }
}
