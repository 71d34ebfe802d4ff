// The reconnect loop: failover between addresses, back-off, and pausing.

import 'dart:async';

import 'addresses.dart';
import 'authenticator.dart';
import 'exception.dart';
import 'model.dart';
import 'scope.dart';
import 'session.dart';
import 'socket.dart';
import 'transport.dart';

const _interrupted = HubbubException('offline', 'the application ended the connection', temporary: true);

/// How long a pause waits for the outbox. A phone lets an app run for about this long after it leaves the screen.
const _pauseWait = Duration(seconds: 5);

/// A connection that lasts this long resets the back-off, even if it brought nothing new.
const _stableAfter = Duration(seconds: 10);

/// How often in a row a token that `hello` refused is replaced.
const _renewalsMax = 2;

/// Keeps one socket open for the session.
final class Connection {
  Connection(this._transport, this._addresses, this._authenticator, this._session, this._scope) {
    _session.onEstablished = _established;
  }

  final Transport _transport;
  final Addresses _addresses;
  final Authenticator _authenticator;
  final Session _session;
  final Scope _scope;
  final states = StreamController<ClientState>.broadcast();
  ClientState state = ClientState.connecting;
  Completer<void> _wake = Completer();
  Socket? _socket;
  int _failures = 0;
  int _refusals = 0;
  bool _isMoving = false;
  final _uptime = Stopwatch();

  /// The pause that waits for the outbox.
  Future<void>? _pausing;

  /// Throws the first permanent error, or the reason for which the scope has ended.
  Future<Never> run() async {
    while (true) {
      _scope.check();
      _wake = Completer();
      if (state != ClientState.paused) _enter(_session.isIdle ? ClientState.idle : ClientState.connecting);
      if (state != ClientState.connecting) {
        await _scope.wait(_wake.future);
        continue;
      }
      final socket = _socket = Socket(_session.receive);
      final progress = _session.delivery.progress;
      final error = await _serve(socket);
      final wasStable = socket.isEstablished && _uptime.elapsed >= _stableAfter;
      if (wasStable || _session.delivery.progress > progress) _failures = 0;
      if (state == ClientState.connected) _enter(ClientState.connecting);
      if (error.code == 'token_expired') {
        _authenticator.invalidate();
        if (++_refusals > _renewalsMax) throw HubbubException(error.code, error.detail);
      }
      if (error.code == 'login_revoked') await _authenticator.forget(error);
      if (!error.temporary) throw error;
      if (error != _interrupted && !_session.isIdle) await _backOff(error, wasServed: socket.isEstablished);
    }
  }

  /// Pauses once the outbox is empty, or after [_pauseWait].
  Future<void> pause() {
    if (state == ClientState.paused || _scope.hasEnded || _session.outbox.isEmpty) {
      pauseNow();
      return Future.value();
    }
    if (_pausing case final pausing?) return pausing;
    // The next attempt after a back-off would come too late.
    if (state != ClientState.connected && !_wake.isCompleted) _wake.complete();
    late final Future<void> pausing;
    pausing = _scope.wait(_session.outbox.emptied, _pauseWait).onError<HubbubException>((_, _) {}).then((_) {
      if (_pausing == pausing) pauseNow();
    });
    return _pausing = pausing;
  }

  void pauseNow() {
    _pausing = null;
    _interrupt(ClientState.paused);
  }

  void resume() {
    _pausing = null;
    if (state == ClientState.paused) _interrupt(ClientState.connecting);
  }

  void reconnect() {
    if (state != ClientState.paused) _interrupt(ClientState.connecting);
  }

  void close() {
    _interrupt(ClientState.closed);
    unawaited(states.close());
  }

  /// A call needs the connection. That ends the delay of a move, but not a back-off.
  void hurry() {
    if ((_isMoving || state == ClientState.idle) && !_wake.isCompleted) _wake.complete();
  }

  /// REST calls follow the socket from node to node, but a paused client has none.
  void requestFailed(Uri node) {
    if (state == ClientState.paused && node == _addresses.current) _addresses.advance();
  }

  void _interrupt(ClientState next) {
    _enter(next);
    _failures = 0;
    _session.activity.sendReceipts();
    _socket?.close(_interrupted);
    if (!_wake.isCompleted) _wake.complete();
  }

  void _enter(ClientState next) {
    if (state != next && state != ClientState.closed) states.add(state = next);
  }

  void _established(Socket socket) {
    _refusals = 0;
    _uptime
      ..reset()
      ..start();
    _enter(ClientState.connected);
    if (!_session.isAnonymous) background(_authenticator.renewResumeTokens(socket));
  }

  /// Returns why the connection ended.
  Future<HubbubException> _serve(Socket socket) async {
    try {
      final token = _session.isAnonymous ? null : await socket.scope.wait(_authenticator.helloToken());
      await socket.open(_transport, _addresses.resolve('/v1/ws', {'level': '5'}), _failures);
      if (token == null) {
        _session.subscriptions.connected(socket);
      } else {
        socket.send('hello', {'token': token, 'device': _authenticator.device, 'resume': _session.delivery.resume()});
      }
    } on HubbubException catch (error) {
      socket.close(error);
    }
    final error = await socket.closed;
    final concernsOneRequest = switch (error.code) {
      'bad_request' => _session.isAnonymous,
      'too_long' => !_scope.hasEnded && _session.outbox.rejectLargest(error),
      _ => false,
    };
    _session.disconnected();
    return concernsOneRequest ? offline('the server refused a request and closed the connection', cause: error) : error;
  }

  Future<void> _backOff(HubbubException error, {required bool wasServed}) async {
    if (wasServed && error.code == 'draining') {
      final wait = _addresses.advance(_session.namedNode);
      _session.namedNode = null;
      await _scope.sleep(wait, _wake);
      _isMoving = true;
      if (!_session.hasWork) await _scope.sleep(error.retryAfter, _wake);
      _isMoving = false;
    } else {
      _session.retrying(error);
      _addresses.hold(error);
      final delay = backoff(_failures++, firstMs: 500, maxMs: 30000);
      await _scope.sleep(_addresses.advance() + delay, _wake);
    }
  }
}
