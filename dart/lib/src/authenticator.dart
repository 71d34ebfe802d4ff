// Gets and renews the user's tokens, and makes REST requests with them.

import 'dart:convert';

import 'credentials.dart';
import 'exception.dart';
import 'http.dart';
import 'scope.dart';
import 'socket.dart';
import 'transport.dart';
import 'wire.dart';

final _jwt = RegExp(r'^[\w-]+\.[\w-]+\.[\w-]*$');

/// Uses the wall clock, because a phone's monotonic clock stops while it sleeps.
final class _Token {
  _Token(this.value, int seconds) : _expiry = DateTime.now().add(Duration(seconds: seconds));

  final String value;
  final DateTime _expiry;
  bool isRenewable = true;

  int get secondsLeft => _expiry.difference(DateTime.now()).inSeconds;
}

final class Authenticator {
  Authenticator(this._credentials, this._http, this._scope)
    : device = switch (_credentials) {
        TokenCredentials(:final device?) => checkedId(device, 'device'),
        _ => newId(),
      };

  final Credentials _credentials;
  final Http _http;
  final Scope _scope;
  String device;
  String? _user;
  String? _refresh;
  _Token? _access;
  _Token? _resume;

  /// Shared by all callers, because a refresh token works once.
  Future<String>? _renewal;

  /// Why the login has ended. Every later caller gets it too, so that none signs in again with the password.
  HubbubException? _ended;

  String? get _validAccess => (_access?.secondsLeft ?? 0) > 30 ? _access?.value : null;

  /// Completes when no refresh is in flight.
  Future<void> get settled async => _renewal?.then<void>((_) {}, onError: (_) {});

  /// A resume token saves the refresh when a connection has outlived its access token.
  Future<String> helloToken() async =>
      _validAccess ?? ((_resume?.secondsLeft ?? 0) > 5 ? _resume!.value : await _accessToken());

  /// Discards tokens that the server has refused.
  void invalidate() => _access = _resume = null;

  /// The route may not be idempotent, so the request is repeated only if its token was refused.
  Future<TransportResponse> send(Request request) async {
    final token = await _accessToken();
    try {
      return await _http.send(_scope, request, token: token);
    } on HubbubException catch (error) {
      if (!error.isRefusedToken) rethrow;
      if (_access?.value == token) invalidate();
      return _http.send(_scope, request, token: await _accessToken());
    }
  }

  /// Runs until [socket] closes.
  Future<void> renewResumeTokens(Socket socket) async {
    while (true) {
      final token = _resume ?? _access;
      if (token != null && token.isRenewable && token.secondsLeft < 120) {
        try {
          final reply = await socket.call('rpc', {
            'room': nilId,
            'service': 'resume',
            'data': encode({'token': token.value}),
          });
          final renewed = decode(reply.get('data'));
          if (token == (_resume ?? _access)) _resume = _Token(renewed.get('token'), renewed.get('expires_in_s'));
        } on HubbubException catch (error) {
          token.isRenewable = error.temporary;
        }
      }
      await socket.scope.sleep(const Duration(seconds: 30));
    }
  }

  Future<void> signOut() async {
    try {
      await send(Request('POST', '/v1/auth/logout', json: {}));
    } on HubbubException catch (error) {
      if (error.code != 'login_revoked' && _ended == null) rethrow;
    }
    await forget(clientClosed);
  }

  /// Discards a login that has ended. A failing store is ignored, because the token in it is void.
  Future<void> forget(HubbubException reason) async {
    _ended = reason;
    await _save(null).onError<HubbubException>((_, _) {});
  }

  Future<String> _accessToken() async =>
      _validAccess ?? await (_renewal ??= _renew().whenComplete(() => _renewal = null));

  Future<String> _renew() async {
    _scope.check();
    if (_ended case final reason?) throw reason;
    final tokens = await switch (_credentials) {
      TokenCredentials(:final provider) => _fromProvider(provider),
      final LoginCredentials login => _fromLogin(login),
      AnonymousCredentials() => throw StateError('an anonymous client can only view open rooms'),
    };
    final user = tokens.get<String>('user');
    if ((_user ??= user) != user) throw userChanged;
    _resume = null;
    return (_access = _Token(tokens.get('access'), tokens.get('expires_in_s'))).value;
  }

  /// A refused JWT may have just expired, so the provider is asked once more.
  Future<Json> _fromProvider(TokenProvider provider, {bool isRepeat = false}) async {
    final token = (await _scope.wait(callback('the token provider', provider), callTimeout)).trim();
    try {
      return _readAccessToken(token) ?? await _post(_scope, 'exchange', {'token': token});
    } on HubbubException catch (error) {
      if (error.temporary || _scope.hasEnded) rethrow;
      // Usually an error page of the application's backend.
      if (!_jwt.hasMatch(token)) {
        throw HubbubException('callback_failed', 'the token provider returned no token', temporary: true, cause: error);
      }
      if (isRepeat || !error.isRefusedToken) rethrow;
      return _fromProvider(provider, isRepeat: true);
    }
  }

  Future<Json> _fromLogin(LoginCredentials login) async {
    if (login.store case final store? when _refresh == null) {
      if ((await callback('reading the login', store.read))?.split(' ') case [final savedDevice, final refresh]) {
        device = savedDevice;
        if (login.password == null) _refresh = refresh;
      }
    }
    final tokens = await (_refresh == null ? _signIn(login) : _rotate());
    _refresh = tokens.get<String>('refresh');
    await _save('$device $_refresh');
    return tokens;
  }

  Future<Json> _signIn(LoginCredentials login) {
    if (login.password == null) {
      throw const HubbubException('unauthenticated', 'no login is stored; sign in with a password');
    }
    // A busy server queues password checks, and an early retry would only lengthen that queue.
    return _post(_scope, 'login', {
      'name': login.name,
      'password': login.password,
      'code': ?login.code,
    }, const Duration(minutes: 1));
  }

  Future<Json> _rotate() async {
    try {
      // Outlasts the client's scope, because an interrupted refresh would lose the only valid refresh token.
      return await _post(Scope(), 'refresh', {'refresh': _refresh});
    } on HubbubException catch (error) {
      if (!error.temporary) await forget(error);
      rethrow;
    }
  }

  Future<void> _save(String? login) async {
    if (_credentials case LoginCredentials(:final store?)) {
      await callback('storing the login', () => store.write(login));
    }
  }

  Future<Json> _post(Scope scope, String route, Json body, [Duration timeout = callTimeout]) async {
    final request = Request('POST', '/v1/auth/$route', json: {...body, 'device': device}, timeout: timeout);
    return (await _http.send(scope, request)).json;
  }
}

/// Recognises an access token that Hubbub issued, without verifying it. Returns null for any other text.
Json? _readAccessToken(String token) {
  Json read(String part) => decode(utf8.decode(base64Decode(base64.normalize(part))));
  try {
    return switch (token.split('.').take(2).map(read).toList()) {
      [
        {'typ': 'at+jwt'},
        {'aud': 'hubbub', 'login': _, 'sub': final user, 'iat': final int start, 'exp': final int end},
      ] =>
        {'access': token, 'user': user, 'expires_in_s': end - start},
      _ => null,
    };
  } on Exception {
    return null;
  }
}
