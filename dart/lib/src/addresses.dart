// Decides which node to use next, and when. Performs no I/O.

import 'exception.dart';
import 'scope.dart';

final class Addresses {
  Addresses(Iterable<Uri> urls) : _order = urls.toSet().toList()..shuffle() {
    if (_order.isEmpty ||
        !_order.every((url) => (url.isScheme('http') || url.isScheme('https')) && url.host.isNotEmpty)) {
      throw ArgumentError('must list at least one URL, each with http:// or https:// and a host', 'urls');
    }
  }

  final List<Uri> _order;
  final _notBefore = <Uri, Duration>{};
  final _clock = Stopwatch()..start();

  Uri get current => _order.first;

  /// The URL of [path] on the current node, below any path prefix.
  Uri resolve(String path, [Map<String, String>? query]) =>
      _order.first.replace(path: _order.first.path.replaceFirst(RegExp(r'/+$'), '') + path, queryParameters: query);

  /// Avoids the current node for as long as it asked. A rate limit concerns the client, and so all nodes.
  void hold(HubbubException error) {
    for (final url in error.code == 'rate_limited' ? _order : [_order.first]) {
      _notBefore[url] = _clock.elapsed + error.retryAfter;
    }
  }

  /// Moves to the node that has waited longest among those that can be tried first. Returns the time until then.
  /// The origin that a `reconnect` [named] comes before the others, if it is one of them.
  Duration advance([String? named]) {
    final index = _order.indexWhere((url) => '$url'.replaceFirst(RegExp(r'/+$'), '') == named);
    if (index > 0) _order.insert(1, _order.removeAt(index));
    final now = _clock.elapsed;
    Duration wait(Uri url) => longer((_notBefore[url] ?? now) - now, Duration.zero);
    _order.add(_order.removeAt(0));
    final chosen = _order.reduce((best, url) => wait(url) < wait(best) ? url : best);
    _order
      ..remove(chosen)
      ..insert(0, chosen);
    return wait(chosen);
  }
}
