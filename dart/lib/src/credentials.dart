// The ways to sign in, and the storage that an application provides.

/// Returns a token. It is retried with back-off if it throws or takes over 10 s.
///
/// If the server keeps refusing its tokens, the client closes with the server's error.
typedef TokenProvider = Future<String> Function();

/// Keeps one value across restarts, for one client at a time. A call that throws is retried.
abstract interface class ValueStore {
  Future<String?> read();

  /// Replaces the value atomically, or removes it if [value] is null. It must be durable on completion.
  Future<void> write(String? value);
}

/// How a client signs in.
sealed class Credentials {
  /// Gets a Hubbub access token, or a JWT of a configured issuer, from the application's backend.
  ///
  /// [device] is a UUID that the application saves once. Without it, each client that uses JWTs creates another login.
  const factory Credentials.token(TokenProvider provider, {String? device}) = TokenCredentials;

  /// Signs in once with a password, and from then on with refresh tokens.
  ///
  /// [code] is a two-factor code. [store] receives the login, which is a secret.
  const factory Credentials.password(String name, String password, {String? code, ValueStore? store}) =
      LoginCredentials;

  /// Continues the login that [Credentials.password] stored. The client closes with `unauthenticated` if there is none.
  const factory Credentials.stored(ValueStore store) = LoginCredentials.stored;

  /// No account. The client can only view open rooms, and connects while it has a subscription.
  const factory Credentials.anonymous() = AnonymousCredentials;
}

final class TokenCredentials implements Credentials {
  const TokenCredentials(this.provider, {this.device});

  final TokenProvider provider;
  final String? device;
}

final class LoginCredentials implements Credentials {
  const LoginCredentials(this.name, this.password, {this.code, this.store});
  const LoginCredentials.stored(ValueStore store) : this(null, null, store: store);

  final String? name;
  final String? password;
  final String? code;
  final ValueStore? store;
}

final class AnonymousCredentials implements Credentials {
  const AnonymousCredentials();
}
