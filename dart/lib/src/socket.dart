// One WebSocket connection: frames, requests and their responses, heartbeats and deadlines.

import 'dart:async';

import 'exception.dart';
import 'http.dart';
import 'scope.dart';
import 'transport.dart';
import 'wire.dart';

typedef _Call = ({Completer<Json> result, void Function(Json)? onResponse});

final class Socket {
  /// The callback gets each frame that is not a response.
  Socket(this._onFrame);

  final void Function(Socket socket, String type, Json body) _onFrame;

  /// Ends with the connection, always with a temporary error.
  final scope = Scope();
  final _closed = Completer<HubbubException>();
  final _calls = <int, _Call>{};
  final _sinceSent = Stopwatch()..start();
  final _sinceReceived = Stopwatch()..start();
  TransportSocket? _socket;
  Timer? _deadline;
  int _lastId = 0;
  int _framesRead = 0;

  /// The `subscribe` in flight. Its real response is `snapshot`, which has no ID.
  int? _subscribeId;

  /// The last frame, if that was an error. It explains a close that follows.
  HubbubException? _lastError;

  bool isEstablished = false;

  /// Completes with the reason when the connection ends.
  Future<HubbubException> get closed => _closed.future;

  /// The deadlines grow with the earlier [failures], so that a slow network or a long initial sync can still succeed.
  Future<void> open(Transport transport, Uri url, int failures) async {
    scope.check();
    final timeout = callTimeout * (1 << failures.clamp(0, 2));
    final address = url.replace(scheme: url.isScheme('https') ? 'wss' : 'ws');
    final socket = await scope.wait(
      network(() => transport.connect(address, protocol: 'hubbub.v1.json', abort: closed)),
      timeout,
    );
    _socket = socket;
    socket.messages.listen(_receive, onError: _broke, onDone: () => close(_closeError(socket.closeCode)));
    scope.check();
    _deadline = Timer(timeout * 2, () => close(timedOut));
  }

  /// Marks the handshake as complete, and starts to watch for silence.
  void establish(Duration heartbeat) {
    isEstablished = true;
    _deadline?.cancel();
    background(_pingWhenQuiet(longer(heartbeat, const Duration(milliseconds: 100)) * 1.8));
  }

  void send(String type, Json body) {
    if (scope.hasEnded) return;
    final frame = encode({type: body});
    _sinceSent.reset();
    try {
      _socket?.send(frame);
    } catch (error) {
      _broke(error);
    }
  }

  /// [onResponse] runs before the next frame is handled. Completing [result] settles the request without a response.
  Future<Json> call(String type, Json body, {void Function(Json)? onResponse, Completer<Json>? result}) async {
    final id = ++_lastId;
    result ??= Completer();
    _calls[id] = (result: result, onResponse: onResponse);
    if (type == 'subscribe') _subscribeId = id;
    final deadline = Timer(const Duration(seconds: 30), () => close(timedOut));
    try {
      send(type, {'id': id, ...body});
      return await scope.wait(result.future);
    } on HubbubException catch (error) {
      if (error.code != 'bad_request' || !body.containsKey('totals')) rethrow;
      // A 0.6.0 node refuses this field, and sends single reactions without it.
      return call(type, {...body}..remove('totals'), onResponse: onResponse);
    } finally {
      deadline.cancel();
      _calls.remove(id);
    }
  }

  void close(HubbubException reason) {
    if (scope.hasEnded) return;
    _deadline?.cancel();
    _closed.complete(reason);
    scope.end(offline('the connection was lost'));
  }

  void _broke(Object error) => close(offline('the connection failed', cause: error));

  Future<void> _pingWhenQuiet(Duration limit) async {
    while (true) {
      final left = limit - longer(_sinceSent.elapsed, _sinceReceived.elapsed);
      if (left > Duration.zero) {
        await scope.sleep(left);
        continue;
      }
      final before = _framesRead;
      send('ping', {'id': ++_lastId});
      await scope.sleep(Duration(seconds: limit.inSeconds.clamp(5, 10)));
      if (_framesRead == before) return close(timedOut);
    }
  }

  void _receive(String text) {
    if (scope.hasEnded) return;
    _framesRead++;
    _sinceReceived.reset();
    _lastError = null;
    try {
      for (final MapEntry(key: type, value: body) in decode(text).entries) {
        if (body is Json) _dispatch(type, body);
      }
    } on HubbubException catch (error) {
      close(error);
    }
  }

  void _dispatch(String type, Json body) {
    switch (type) {
      case 'heartbeat':
        send('heartbeat', {});
      case 'ok' || 'history' || 'messages' || 'viewer_page' || 'rpc':
        if (body['id'] != _subscribeId) _respond(body['id'], body);
      case 'snapshot':
        _respond(_subscribeId, body);
      case 'error':
        final error = _lastError = readError(body);
        // The user is in too many rooms. The close code that follows does not say so.
        if (!isEstablished && body['id'] == 0 && error.code == 'too_long') throw error;
        if (isEstablished && body['id'] == 0) return _onFrame(this, type, body);
        _unanswered(body['id'])?.result.completeError(error);
      default:
        _onFrame(this, type, body);
    }
  }

  _Call? _unanswered(Object? id) => _calls[id]?.result.isCompleted == false ? _calls[id] : null;

  void _respond(Object? id, Json body) {
    final call = _unanswered(id);
    call?.onResponse?.call(body);
    call?.result.complete(body);
  }

  // dart:io reports a broken connection as 1002 or 1007, so those codes are not final.
  HubbubException _closeError(int? code) => switch (code) {
    4100 => const HubbubException('bad_request', "the server refused the connection's first request"),
    4101 => HubbubException('token_expired', _lastError?.detail ?? 'the server refused the token', temporary: true),
    4102 => const HubbubException('login_revoked', 'this device was signed out; sign in again'),
    1009 => const HubbubException('too_long', "a request exceeds the server's size limit"),
    1003 ||
    1008 ||
    int() && >= 4103 && <= 4199 => HubbubException('protocol_error', 'the connection closed with code $code'),
    _ when _lastError?.temporary == true && !isEstablished => _lastError!,
    _ => offline('the connection closed with code $code'),
  };
}
