// What the package provides in a browser: a transport on `fetch` and `WebSocket`.

import 'dart:async';
import 'dart:js_interop';
import 'dart:typed_data';

import '../transport.dart';

const _normalClosure = 1000;

/// The browser owns the connections, so there is nothing to close.
OwnedTransport openTransport() => (transport: _BrowserTransport(), close: () {});

final class _BrowserTransport implements Transport {
  @override
  Future<TransportResponse> send(
    String method,
    Uri url, {
    required Map<String, String> headers,
    required List<int> body,
    required Future<void> abort,
  }) async {
    final controller = _AbortController();
    abort.then((_) => controller.abort()).ignore();
    final options = _RequestInit(
      method: method,
      headers: headers.jsify(),
      body: body.isEmpty ? null : Uint8List.fromList(body).toJS,
      signal: controller.signal,
      // The cookie can belong to another login, such as the web client's on the same origin.
      credentials: 'omit',
      redirect: 'error',
    );
    final response = await _fetch('$url', options).toDart;
    final received = <String, String>{};
    void add(String value, String name, JSAny _) => received[name] = value;
    response.headers.forEach(add.toJS);
    final content = await response.arrayBuffer().toDart;
    return (status: response.status, headers: received, body: content.toDart.asUint8List());
  }

  @override
  Future<TransportSocket> connect(Uri url, {required String protocol, required Future<void> abort}) {
    final socket = _WebSocket('$url', protocol);
    abort.then((_) => socket.close(_normalClosure)).ignore();
    return _BrowserSocket(socket).opened.future;
  }
}

final class _BrowserSocket implements TransportSocket {
  _BrowserSocket(this._socket) {
    _socket
      ..onopen = _onOpen.toJS
      ..onmessage = _onMessage.toJS
      ..onclose = _onClose.toJS;
  }

  final _WebSocket _socket;
  final _messages = StreamController<String>();
  final opened = Completer<TransportSocket>();

  @override
  int? closeCode;

  @override
  Stream<String> get messages => _messages.stream;

  @override
  void send(String message) {
    if (_socket.readyState == _WebSocket.open) _socket.send(message);
  }

  void _onOpen(_SocketEvent _) => opened.complete(this);

  void _onMessage(_SocketEvent event) {
    if (event.data.isA<JSString>()) _messages.add((event.data as JSString).toDart);
  }

  void _onClose(_SocketEvent event) {
    closeCode = event.code;
    // A browser does not tell a script why an upgrade failed.
    if (!opened.isCompleted) opened.completeError(Exception('the WebSocket did not open'));
    unawaited(_messages.close());
  }
}

@JS('fetch')
external JSPromise<_Response> _fetch(String url, _RequestInit options);

extension type _RequestInit._(JSObject _) implements JSObject {
  external factory _RequestInit({
    String method,
    JSAny? headers,
    JSUint8Array? body,
    JSObject signal,
    String credentials,
    String redirect,
  });
}

extension type _Response._(JSObject _) implements JSObject {
  external int get status;
  external _Headers get headers;
  external JSPromise<JSArrayBuffer> arrayBuffer();
}

extension type _Headers._(JSObject _) implements JSObject {
  external void forEach(JSFunction callback);
}

@JS('AbortController')
extension type _AbortController._(JSObject _) implements JSObject {
  external factory _AbortController();
  external JSObject get signal;
  external void abort();
}

@JS('WebSocket')
extension type _WebSocket._(JSObject _) implements JSObject {
  external factory _WebSocket(String url, String protocol);
  static const open = 1;
  external int get readyState;
  external set onopen(JSFunction listener);
  external set onmessage(JSFunction listener);
  external set onclose(JSFunction listener);
  external void send(String data);
  external void close(int code);
}

/// A `MessageEvent` has [data], and a `CloseEvent` has [code].
extension type _SocketEvent._(JSObject _) implements JSObject {
  external JSAny? get data;
  external int get code;
}
