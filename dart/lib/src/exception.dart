// The client's one exception type.

/// A failed request or connection.
final class HubbubException implements Exception {
  const HubbubException(
    this.code,
    this.detail, {
    this.temporary = false,
    this.retryAfter = Duration.zero,
    this.reason,
    this.cause,
  });

  /// The server's error code, or one of the client's: `offline`, `timeout`, `bad_response`, `callback_failed`,
  /// `user_changed`, `protocol_error`, `withdrawn` and `closed`.
  final String code;

  /// An explanation for developers.
  final String detail;

  /// Whether the same operation can succeed later.
  final bool temporary;

  /// The delay that the server asked for.
  final Duration retryAfter;

  /// Tells apart errors that share a code, such as `banned` and `slow_mode`.
  final String? reason;

  /// What the transport or a callback threw.
  final Object? cause;

  @override
  String toString() => 'HubbubException: $code: $detail';
}

extension TokenRefusal on HubbubException {
  bool get isRefusedToken => code == 'token_expired' || code == 'unauthenticated';
}

const clientClosed = HubbubException('closed', 'the client is closed');
const timedOut = HubbubException('timeout', 'no response arrived in time', temporary: true);
const userChanged = HubbubException('user_changed', "the token is another user's; create a new client");

/// Has no cause, because a parser's message quotes its input, which can hold tokens and message text.
const badResponse = HubbubException('bad_response', "the server's response is not readable", temporary: true);

HubbubException offline(String detail, {Object? cause, Duration retryAfter = Duration.zero}) =>
    HubbubException('offline', detail, temporary: true, cause: cause, retryAfter: retryAfter);

/// Runs the application's code, and turns its failures into temporary errors.
Future<T> callback<T>(String name, Future<T> Function() action) async {
  try {
    return await action();
  } catch (error) {
    throw HubbubException('callback_failed', '$name failed', temporary: true, cause: error);
  }
}
