// Users and a faulty transport for the cases.

import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:hubbub/hubbub.dart';

import 'support.dart';

export 'support.dart';

const password = 'canary-q7x dart';

/// Two connected users and their direct room.
final class Fixture {
  Fixture(this.url, this.adaName, this.benName);

  final Uri url;
  final String adaName;
  final String benName;
  final transport = FaultyTransport();
  final _clients = <HubbubClient>[];
  late final ada = client();
  late final ben = client(credentials: Credentials.password(benName, password));
  late final String room;

  /// Another client, by default for Ada.
  HubbubClient client({
    Credentials? credentials,
    ValueStore? outbox,
    CacheStore? cache,
    Positions? resumeFrom,
    Transport? transport,
  }) {
    credentials ??= Credentials.password(adaName, password);
    _clients.add(
      HubbubClient([url], credentials, outbox: outbox, cache: cache, resumeFrom: resumeFrom, transport: transport),
    );
    return _clients.last;
  }

  /// Calls the server API.
  Future<void> backend(String method, String path, [Object? body]) async {
    final response = await transport.real.send(
      method,
      url.resolve('/v1/server$path'),
      headers: {'authorization': 'Bearer ${Platform.environment['API_KEY']}', 'content-type': 'application/json'},
      body: body == null ? [] : utf8.encode(jsonEncode(body)),
      abort: Completer<void>().future,
    );
    if (response.status ~/ 100 != 2) throw StateError('$method $path failed: ${utf8.decode(response.body)}');
  }

  /// A group of Ben's, whose viewers can post and react.
  Future<String> openRoom() async {
    final id = await ben.createGroup(name: 'Keynote');
    await backend('PUT', '/rooms/$id/access', {'viewers': 'anyone', 'post': true, 'react': true});
    return id;
  }

  /// The outbox of a client that closed before it could send [text].
  Future<MemoryStore> storedSend(String room, String text) async {
    final store = MemoryStore();
    final earlier = client(outbox: store);
    await earlier.pause();
    earlier.send(room, text).ignore();
    await earlier.close();
    return store;
  }

  Future<void> run(Future<void> Function(Fixture) body) async {
    await ada.user;
    room = await ada.openDirect(await ben.user);
    await until(() => [ada, ben].every((client) => client.positions!.rooms.containsKey(room)));
    await body(this);
    await _clients.map((client) => client.close()).wait;
    transport.real.close();
  }
}

final class FaultyTransport implements Transport {
  final real = IoTransport();
  final frames = <String>[];
  final methods = <String>[];
  final hosts = <String>[];
  bool isDeaf = false;

  /// Returns what arrives in place of a frame from the server, or null to drop it. Throwing breaks the connection.
  String? Function(String frame) rewrite = (frame) => frame;

  /// HTTP requests to this host fail.
  String? deadHost;

  /// Upgrades that are refused with a long `Retry-After`.
  int refusals = 0;

  /// Upload requests of which only half arrives.
  int cuts = 0;

  /// Larger requests get a proxy's error page.
  int? bodyLimit;

  /// Whether that page looks like a network failure, as it does to a script on another origin.
  bool hidesLimit = false;

  @override
  Future<TransportResponse> send(
    String method,
    Uri url, {
    required Map<String, String> headers,
    required List<int> body,
    required Future<void> abort,
  }) async {
    methods.add(method);
    if (url.host == deadHost) throw StateError('the connection was refused');
    if (body.length > (bodyLimit ?? body.length)) {
      return hidesLimit
          ? throw StateError('failed to fetch')
          : (status: 413, headers: <String, String>{}, body: <int>[]);
    }
    final isCut = method == 'PATCH' && cuts-- > 0;
    final response = await real.send(
      method,
      url.replace(host: '127.0.0.1'),
      headers: headers,
      body: isCut ? body.sublist(0, body.length ~/ 2) : body,
      abort: abort,
    );
    return isCut ? throw StateError('the connection broke') : response;
  }

  @override
  Future<TransportSocket> connect(Uri url, {required String protocol, required Future<void> abort}) async {
    hosts.add(url.host);
    if (refusals-- > 0) throw const UpgradeException(503, retryAfter: '3600');
    return _FaultySocket(
      this,
      await real.connect(
        url.replace(host: '127.0.0.1'),
        protocol: protocol,
        abort: abort,
      ),
    );
  }
}

final class _FaultySocket implements TransportSocket {
  _FaultySocket(this._faults, this._real);

  final FaultyTransport _faults;
  final TransportSocket _real;

  @override
  Stream<String> get messages => _real.messages.expand((frame) => [if (!_faults.isDeaf) ?_faults.rewrite(frame)]);

  @override
  int? get closeCode => _real.closeCode;

  @override
  void send(String message) {
    _faults.frames.add(message);
    _real.send(message);
  }
}
