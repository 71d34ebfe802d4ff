// Keeps unconfirmed posts and changes, stores them, and sends each room's one at a time.

import 'dart:async';
import 'dart:convert';

import 'credentials.dart';
import 'events.dart';
import 'exception.dart';
import 'model.dart';
import 'scope.dart';
import 'socket.dart';
import 'wire.dart';

/// Half of the 16 requests that a connection may have in flight.
const _inFlightMax = 8;

/// The protocol's 64 KiB for a frame, less a request's other fields. The server closes the connection over a larger one.
const _contentBytesMax = 65536 - 256;

final class _Send {
  _Send(Json json)
    : room = json.room,
      cmid = json.get('cmid'),
      type = json.get('type'),
      content = json.get('content'),
      user = json.get('user'),
      after = json.get('after') {
    // Nobody has to wait for a restored send.
    result.future.ignore();
  }

  final String room;
  final String cmid;
  final String type;
  final Json content;
  final result = Completer<int>();

  /// Null until the client has connected.
  String? user;

  /// The room's head at the first attempt. The server searches for a duplicate from here, so it never changes.
  int? after;
  int failures = 0;

  int get size => utf8.encode(jsonEncode(content)).length;

  PendingSend get pending =>
      (room: room, cmid: cmid, type: type, content: Json.unmodifiable(content), seq: result.future);

  Json toJson() => {'room': room, 'cmid': cmid, 'type': type, 'content': content, 'user': ?user, 'after': ?after};
}

final class Outbox {
  Outbox(this._store, this._scope, this._headOf, this._lastUser, this._onRetry, this._onQueued) {
    background(_saved = _loaded);
  }

  final ValueStore? _store;
  final Scope _scope;
  final int? Function(String room) _headOf;

  /// Before the first connection, the user whose cache the application shows. Sends are stored as theirs.
  final String? Function() _lastUser;
  final void Function(HubbubException) _onRetry;
  final void Function(PendingSend, {required bool isStored}) _onQueued;
  final _sends = <_Send>[];

  /// The rooms whose oldest send is in flight or backing off.
  final _busy = <String>{};
  final _inFlight = <String, Completer<Json>>{};
  late final Future<void> _loaded = _scope.retry(_load, onRetry: _onRetry);

  /// The last of the store's calls, which run one at a time.
  late Future<void> _saved;
  Completer<void>? _emptied;
  bool _isLoaded = false;
  bool _isDirty = false;
  Socket? _socket;
  String? _user;

  bool get isEmpty => _sends.isEmpty;

  /// Completes when the last of the waiting sends has been answered.
  Future<void> get emptied => isEmpty ? Future.value() : (_emptied ??= Completer()).future;

  Future<List<PendingSend>> pending() async {
    await _loaded;
    return [for (final send in _sends) send.pending];
  }

  Future<int> add(String room, String type, Json content) {
    // The copy is checked at the depth that it has in a frame, and is safe from later changes by the caller.
    final send = _Send(
      decode(encode({'room': room, 'cmid': newId(), 'type': type, 'content': content, 'user': ?_user})),
    );
    if (send.size > _contentBytesMax) throw const HubbubException('too_long', 'the message is too large');
    _sends.add(send);
    _onQueued(send.pending, isStored: false);
    _save();
    pump();
    return send.result.future;
  }

  /// A send that may have been transmitted can still be stored, and must stay ahead of its successors.
  Future<bool> withdraw(String cmid) async {
    await _loaded;
    _scope.check();
    final send = _sends.where((send) => send.cmid == cmid && send.after == null).firstOrNull;
    if (send == null) return false;
    _remove(send).completeError(const HubbubException('withdrawn', 'withdraw was called'));
    await _scope.wait(_saved);
    return true;
  }

  void connected(Socket socket, String user) {
    _socket = socket;
    _user = user;
    _claim();
  }

  void disconnected() {
    _socket = null;
    _busy.clear();
    _inFlight.clear();
  }

  /// An event confirms its request, even if the response is lost.
  void confirm(RoomEvent event) {
    final reply = _inFlight[event.cmid];
    if (reply != null && !reply.isCompleted && event.user == _user) reply.complete({'seq': event.seq});
  }

  /// Fails the largest send in flight, after the server closed the connection over its size. Returns whether there was one.
  bool rejectLargest(HubbubException error) {
    final sent = _sends.where((send) => _inFlight.containsKey(send.cmid));
    if (sent.isEmpty) return false;
    _remove(sent.reduce((a, b) => a.size > b.size ? a : b)).completeError(error);
    return true;
  }

  /// Starts every send that is due.
  void pump() {
    final socket = _socket;
    if (socket == null || socket.scope.hasEnded || !_isLoaded) return;
    for (final send in _sends) {
      if (_inFlight.length >= _inFlightMax) return;
      final head = _headOf(send.room);
      if (head != null && _busy.add(send.room)) background(_transmit(socket, send, head));
    }
  }

  /// Makes a last attempt to store the waiting calls' requests, and fails the calls.
  Future<void> close(HubbubException reason) async {
    _failAll(reason);
    await _saved.onError<HubbubException>((_, _) => _isDirty = true);
    // The stored sends may have been read only now.
    _failAll(reason);
    if (_isLoaded && _isDirty) await _write().onError<HubbubException>((_, _) {});
  }

  /// Empties the store, after [close].
  Future<void> discard() {
    _sends.clear();
    return _write();
  }

  void _failAll(HubbubException reason) {
    for (final _Send(:result) in _sends) {
      if (!result.isCompleted) result.completeError(reason);
    }
  }

  Future<void> _transmit(Socket socket, _Send send, int head) async {
    final reply = _inFlight[send.cmid] = Completer();
    if (send.after == null) {
      send.after = head;
      _save();
    }
    // After a restart, only the same `cmid` and `after` let the server recognise a duplicate.
    await socket.scope.wait(_saved);
    try {
      final request = {'room': send.room, 'cmid': send.cmid, 'after': send.after, ...send.content};
      final seq = (await socket.call(send.type, request, result: reply)).seq;
      socket.scope.check();
      _remove(send).complete(seq);
    } on HubbubException catch (error) {
      socket.scope.check();
      if (error.temporary) {
        _inFlight.remove(send.cmid);
        pump();
        await socket.scope.sleep(longer(backoff(send.failures++), error.retryAfter));
      } else {
        _remove(send).completeError(error);
      }
    }
    _busy.remove(send.room);
    pump();
  }

  Completer<int> _remove(_Send send) {
    _sends.remove(send);
    _inFlight.remove(send.cmid);
    _save();
    if (isEmpty) {
      _emptied?.complete();
      _emptied = null;
    }
    return send.result;
  }

  /// Stored messages must not be sent under another user's name.
  void _claim() {
    if (_user == null || _sends.isEmpty || _scope.hasEnded) return;
    for (final send in [..._sends]) {
      if ((send.user ??= _user) != _user) _remove(send).completeError(userChanged);
    }
    _save();
    pump();
  }

  Future<void> _load() async {
    final stored = await callback(
      'reading the outbox',
      () async => decode(await _store?.read() ?? '{}').list<Json>('sends').map(_Send.new).toList(),
    );
    _sends.insertAll(0, stored);
    for (final send in stored.reversed) {
      _onQueued(send.pending, isStored: true);
    }
    _isLoaded = true;
    _claim();
  }

  /// Changes that are made during a write share the next one.
  void _save() {
    if (_store == null || _isDirty) return;
    _isDirty = true;
    background(_saved = _saved.then((_) => _scope.retry(_write, onRetry: _onRetry)));
  }

  Future<void> _write() {
    _isDirty = false;
    final sends = [
      for (final send in _sends) {'user': ?_lastUser(), ...send.toJson()},
    ];
    return callback(
      'storing the outbox',
      () async => _store?.write(sends.isEmpty ? null : jsonEncode({'sends': sends})),
    );
  }
}
