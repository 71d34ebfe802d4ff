// Gets the tokens that are sent in frames, and extends a connection with one.

import 'credentials.dart';
import 'exception.dart';
import 'scope.dart';
import 'socket.dart';

/// Keeps a frame below the size at which the server closes the connection.
const _tokenLengthMax = 8192;

/// Calls [provider] for a token to send on [socket].
Future<String> tokenFor(Socket socket, TokenProvider provider) {
  Future<String> checked() async {
    final token = (await provider()).trim();
    return token.length <= _tokenLengthMax ? token : throw ArgumentError('the token is too long');
  }

  return socket.scope.wait(callback('the token provider', checked), callTimeout);
}

/// Answers `token_expiring`, and returns the token that the server has accepted. With [room], it is a viewer token.
Future<String> renew(Socket socket, TokenProvider provider, String? room) async {
  final token = await tokenFor(socket, provider);
  await socket.call('renew', {'token': token, 'room': ?room});
  return token;
}
