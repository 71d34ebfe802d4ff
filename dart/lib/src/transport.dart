// The interface between the client and the network.

/// Header names are in lower case.
typedef TransportResponse = ({int status, Map<String, String> headers, List<int> body});

/// Makes HTTP requests and opens WebSockets. The client applies its own timeouts, and retries whatever a transport throws.
///
/// `abort` completes when the client no longer needs the request or socket. The transport must then release it.
abstract interface class Transport {
  /// Returns the whole response, whatever its status. Does not follow redirects.
  Future<TransportResponse> send(
    String method,
    Uri url, {
    required Map<String, String> headers,
    required List<int> body,
    required Future<void> abort,
  });

  /// Opens a `ws` or `wss` URL with the subprotocol [protocol].
  Future<TransportSocket> connect(Uri url, {required String protocol, required Future<void> abort});
}

/// The platform's transport, which the client has made and must close.
typedef OwnedTransport = ({Transport transport, void Function() close});

/// An open WebSocket.
abstract interface class TransportSocket {
  /// The text messages. The stream ends with the connection.
  Stream<String> get messages;

  /// The server's close code, once [messages] has ended.
  int? get closeCode;

  void send(String message);
}

/// Thrown by [Transport.connect], so that the client can obey `Retry-After`.
final class UpgradeException implements Exception {
  const UpgradeException(this.status, {this.retryAfter});

  final int status;

  /// The header's value.
  final String? retryAfter;
}
