// The open rooms that the client views, and their restoration on each connection.

import 'dart:async';

import 'credentials.dart';
import 'delivery.dart';
import 'events.dart';
import 'exception.dart';
import 'message_log.dart';
import 'notices.dart';
import 'renewal.dart';
import 'scope.dart';
import 'socket.dart';
import 'wire.dart';

final class Subscription {
  Subscription(this.room, this.name, this.provider, {required this.wantsReactions});

  /// Filled in by the first snapshot if only [name] was given.
  String? room;
  final String? name;
  final TokenProvider? provider;
  final bool wantsReactions;
  final recent = Completer<HistoryPage>();

  /// The last viewer token that the server accepted.
  String? token;

  /// The socket on which a request is in flight or backing off.
  Socket? requestedOn;
}

final class Subscriptions {
  Subscriptions(this._delivery, this._report, this._onSnapshot, this._onEnded);

  final Delivery _delivery;
  final void Function(Notice) _report;
  final void Function(Socket, Json) _onSnapshot;
  final void Function(Socket?) _onEnded;
  final _all = <Subscription>{};
  Socket? _socket;

  /// One request runs at a time: `snapshot` has no ID, and an anonymous connection may send nothing before its first.
  Future<void> _turn = Future.value();

  bool get isEmpty => _all.isEmpty;

  /// Until its first snapshot, a subscription by name can be for any room.
  bool mayInclude(String room) => _all.any((each) => (each.room ?? room) == room);

  void connected(Socket socket) {
    _socket = socket;
    _all.forEach(_start);
  }

  void disconnected() => _socket = null;

  Future<HistoryPage> add(Subscription subscription) {
    _all.add(subscription);
    _start(subscription);
    return subscription.recent.future;
  }

  /// Subscribes again from the room's cursor, which ends a `behind`.
  void replay(String room) => _started(room).forEach(_start);

  /// Replaces the room's viewer token before it expires, if a provider supplies it.
  Future<void> renewToken(Socket socket, String room) async {
    for (final subscription in _started(room)) {
      if (subscription.provider case final provider?) subscription.token = await renew(socket, provider, room);
    }
  }

  void remove(String room) {
    for (final subscription in _all.where((each) => each.room == room).toList()) {
      _end(subscription, const HubbubException('closed', 'unsubscribe was called'));
    }
    _release(room);
  }

  /// Handles the server's end of a subscription that had started.
  void ended(String room, String reason) {
    for (final subscription in _started(room)) {
      _end(subscription, clientClosed);
      _report(Unsubscribed(room, reason));
    }
  }

  List<Subscription> _started(String room) =>
      _all.where((each) => each.room == room && each.recent.isCompleted).toList();

  void _end(Subscription subscription, HubbubException error) {
    _all.remove(subscription);
    if (subscription.recent.isCompleted) {
      _delivery.unsubscribed(subscription.room!);
    } else {
      subscription.recent.completeError(error);
    }
    _onEnded(_socket);
  }

  void _start(Subscription subscription) {
    final socket = _socket;
    if (socket == null || subscription.requestedOn == socket) return;
    subscription.requestedOn = socket;
    background(socket.scope.retry(() => _request(socket, subscription), onRetry: (error) => _report(Retrying(error))));
  }

  Future<void> _request(Socket socket, Subscription subscription) async {
    if (!_all.contains(subscription)) return;
    final provider = subscription.provider;
    final token = subscription.token ?? (provider == null ? null : await tokenFor(socket, provider));
    try {
      await _inTurn(() {
        final Subscription(:room, :name, :recent) = subscription;
        final after = recent.isCompleted && room != null ? _delivery.cursor(room) : null;
        final request = {if (room == null) 'name': name else 'room': room, 'token': ?token, 'after': ?after};
        return socket.call(
          'subscribe',
          request,
          onResponse: (snapshot) => _accepted(socket, subscription..token = token, snapshot),
        );
      });
    } on HubbubException catch (error) {
      if (error.temporary || !_all.contains(subscription)) rethrow;
      if (error.isRefusedToken && subscription.token != null) {
        subscription.token = null;
        throw const HubbubException('token_expired', 'the viewer token has expired', temporary: true);
      }
      if (subscription.recent.isCompleted) return ended(subscription.room!, error.code);
      _end(subscription, error);
    }
  }

  void _accepted(Socket socket, Subscription subscription, Json snapshot) {
    if (!_all.contains(subscription)) return _release(snapshot.room);
    subscription.room = snapshot.room;
    subscription.requestedOn = null;
    if (!subscription.recent.isCompleted) {
      _all.removeAll(_started(snapshot.room));
      subscription.recent.complete(readHistory(snapshot));
    }
    _delivery.subscribed(snapshot, wantsReactions: subscription.wantsReactions);
    _onSnapshot(socket, snapshot);
  }

  /// Ends the server's subscription, unless the application has asked for the room again.
  void _release(String room) {
    final socket = _socket;
    Future<void> unsubscribe() async {
      if (socket != null && socket.isEstablished && _started(room).isEmpty) {
        await socket.call('unsubscribe', {'room': room});
      }
    }

    background(_inTurn(unsubscribe));
  }

  Future<void> _inTurn(Future<void> Function() request) {
    final done = _turn.then((_) => request());
    _turn = done.then((_) {}, onError: (_) {});
    return done;
  }
}
