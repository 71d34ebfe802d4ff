// Sends one HTTP request to the current node, and turns every failure into a HubbubException.

import 'dart:async';
import 'dart:convert';

import 'addresses.dart';
import 'exception.dart';
import 'scope.dart';
import 'transport.dart';
import 'wire.dart';

extension JsonBody on TransportResponse {
  Json get json => body.isEmpty ? {} : decode(utf8.decode(body, allowMalformed: true));
}

final class Request {
  Request(
    this.method,
    this.path, {
    Json? json,
    List<int> bytes = const [],
    this.query,
    Map<String, String>? headers,
    this.timeout = callTimeout,
  }) : body = json == null ? bytes : utf8.encode(encode(json)),
       headers = {'hubbub-client': 'native', if (json != null) 'content-type': 'application/json', ...?headers};

  final String method;
  final String path;
  final Map<String, String>? query;
  final Map<String, String> headers;
  final List<int> body;
  final Duration timeout;
}

final class Http {
  Http(this._transport, this._addresses, this._onTemporaryError);

  final Transport _transport;
  final Addresses _addresses;
  final void Function(Uri node) _onTemporaryError;

  Future<TransportResponse> send(Scope scope, Request request, {String? token}) async {
    scope.check();
    final node = _addresses.current;
    final url = _addresses.resolve(request.path, request.query);
    final headers = {...request.headers, if (token != null) 'authorization': 'Bearer $token'};
    final abort = Completer<void>();
    final sent = network(
      () => _transport.send(request.method, url, headers: headers, body: request.body, abort: abort.future),
    );
    try {
      final response = await scope.wait(sent, request.timeout).whenComplete(abort.complete);
      return response.status ~/ 100 == 2 ? response : throw _refusal(request, response);
    } on HubbubException catch (error) {
      if (error.temporary) _onTemporaryError(node);
      rethrow;
    }
  }
}

/// Calls the transport, whose failures are all temporary.
Future<T> network<T>(Future<T> Function() action) async {
  try {
    return await action();
  } on UpgradeException catch (error) {
    throw offline('the upgrade failed with HTTP ${error.status}', retryAfter: _retryAfter(error.retryAfter));
  } catch (error) {
    throw offline('the server is not reachable', cause: error);
  }
}

Duration _retryAfter(String? header) => Duration(seconds: int.tryParse(header ?? '')?.clamp(0, 86400) ?? 0);

HubbubException _refusal(Request request, TransportResponse response) {
  // A response to HEAD has no body.
  if (request.method == 'HEAD' && response.status == 401) {
    return const HubbubException('unauthenticated', 'the token was refused');
  }
  final retryAfter = _retryAfter(response.headers['retry-after']);
  try {
    final problem = response.json;
    return HubbubException(
      problem.get('code'),
      problem.get('detail'),
      temporary: problem.get('temporary'),
      reason: problem.get('reason'),
      retryAfter: retryAfter,
    );
  } on HubbubException {
    if (response.status == 413) return const HubbubException('too_long', "the request exceeds a proxy's size limit");
    // The page is a proxy's or a captive portal's, and says nothing about the credentials.
    return offline('the server responded with HTTP ${response.status}', retryAfter: retryAfter);
  }
}
