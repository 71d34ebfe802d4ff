// The default transport on the Dart VM.

import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:typed_data';

import '../transport.dart';
import '../wire.dart';

/// Above an inbox page of 200 rooms with the largest messages.
const _responseBytesMax = 32 << 20;

/// A [Transport] on `dart:io`.
final class IoTransport implements Transport {
  /// Pass a [client] to choose the proxy or the trusted certificates.
  IoTransport([HttpClient? client])
    : _client = client ?? (HttpClient()..connectionTimeout = const Duration(seconds: 30));

  final HttpClient _client;

  /// Closes the [HttpClient] and its connections.
  void close() => _client.close(force: true);

  @override
  Future<TransportResponse> send(
    String method,
    Uri url, {
    required Map<String, String> headers,
    required List<int> body,
    required Future<void> abort,
  }) async {
    final response = await _request(method, url, headers, body, abort);
    final chunks = StreamIterator(response);
    abort.then((_) => chunks.cancel()).ignore();
    final content = BytesBuilder(copy: false);
    while (await chunks.moveNext()) {
      content.add(chunks.current);
      if (content.length > _responseBytesMax) throw const HttpException('the response is too large');
    }
    final received = <String, String>{};
    response.headers.forEach((name, values) => received[name] = values.join(', '));
    return (status: response.statusCode, headers: received, body: content.takeBytes());
  }

  // WebSocket.connect cannot be aborted, and hides Retry-After. dart:io exports no SHA-1 to check Sec-WebSocket-Accept
  // with, so the subprotocol in the response shows that the server has understood the handshake.
  @override
  Future<TransportSocket> connect(Uri url, {required String protocol, required Future<void> abort}) async {
    final headers = {
      'connection': 'Upgrade',
      'upgrade': 'websocket',
      'sec-websocket-key': base64Encode(randomBytes(16)),
      'sec-websocket-version': '13',
      'sec-websocket-protocol': protocol,
    };
    final response = await _request(
      'GET',
      url.replace(scheme: url.isScheme('wss') ? 'https' : 'http'),
      headers,
      const [],
      abort,
    );
    if (response.statusCode != HttpStatus.switchingProtocols) {
      response.listen(null).cancel().ignore();
      throw UpgradeException(response.statusCode, retryAfter: response.headers['retry-after']?.first);
    }
    final connection = await response.detachSocket();
    final socket = WebSocket.fromUpgradedSocket(
      connection,
      serverSide: false,
      compression: CompressionOptions.compressionOff,
    );
    // A dead peer never completes the closing handshake.
    abort
        .then((_) => socket.close(WebSocketStatus.normalClosure).timeout(const Duration(seconds: 1)))
        .whenComplete(connection.destroy)
        .ignore();
    if (response.headers.value('sec-websocket-protocol') != protocol) throw UpgradeException(response.statusCode);
    return _IoSocket(socket);
  }

  Future<HttpClientResponse> _request(
    String method,
    Uri url,
    Map<String, String> headers,
    List<int> body,
    Future<void> abort,
  ) async {
    final request = await _client.openUrl(method, url);
    abort.then((_) => request.abort()).ignore();
    headers.forEach(request.headers.set);
    request.followRedirects = false;
    request.contentLength = body.length;
    request.add(body);
    return request.close();
  }
}

final class _IoSocket implements TransportSocket {
  _IoSocket(this._socket);

  final WebSocket _socket;

  @override
  Stream<String> get messages => _socket.where((message) => message is String).cast();

  @override
  int? get closeCode => _socket.closeCode;

  @override
  void send(String message) {
    if (_socket.readyState == WebSocket.open) _socket.add(message);
  }
}
