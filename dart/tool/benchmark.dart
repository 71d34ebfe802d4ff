// Measures the state against a simulated server: loading the cache in a new process, and the cost of a message.

import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:hubbub/hubbub.dart';

typedef Json = Map<String, Object?>;

const _runs = 9;
const _messages = 20000;
const _timelineLength = 200;

String _id(int number) => '01900000-0000-7000-8000-${'$number'.padLeft(12, '0')}';

final _text = 'A message of a typical length. ' * 3;

HubbubClient _connect(_Server server, CacheStore cache) =>
    HubbubClient([Uri.http('server')], const Credentials.password('ada', ''), cache: cache, transport: server);

Future<void> main(List<String> arguments) async {
  if (arguments case [final path]) return _load(path);
  final directory = Directory.systemTemp.createTempSync('hubbub-benchmark-');
  await (await _open(_Server(500), DirectoryCache(directory.path))).close();
  final loads = [
    for (var run = 0; run < _runs; run++)
      double.parse('${Process.runSync(Platform.resolvedExecutable, [directory.path]).stdout}'),
  ];
  directory.deleteSync(recursive: true);
  print('load 500 rooms and $_timelineLength messages: ${_summary(loads)} ms');
  for (final (rooms, active) in [(50, 50), (5000, 50), (5000, 5000)]) {
    await _receive(rooms, active);
  }
}

String _summary(List<double> samples) {
  final sorted = [for (final sample in samples..sort()) sample.toStringAsFixed(1)];
  return '${sorted[sorted.length ~/ 2]} (${sorted.first} to ${sorted.last})';
}

/// The process's user and system time on Linux: fields 14 and 15 in proc_pid_stat(5), in ticks of 10 ms.
int _cpuMicroseconds() {
  final fields = File('/proc/self/stat').readAsStringSync().split(') ').last.split(' ');
  return (int.parse(fields[11]) + int.parse(fields[12])) * 10000;
}

/// Prints the milliseconds from the client's creation to both first values.
Future<void> _load(String path) async {
  final clock = Stopwatch()..start();
  final client = _connect(_Server(0), DirectoryCache(path));
  unawaited(client.pause());
  final (list, timeline) = await (client.rooms.first, client.timeline(_id(0)).first).wait;
  if (list.rooms.length != 500 || timeline.messages.length != _timelineLength) throw StateError('the cache is short');
  print(clock.elapsedMicroseconds / 1000);
  await client.close();
}

/// A client that has loaded every room, and the first room's timeline.
Future<HubbubClient> _open(_Server server, CacheStore cache) async {
  final client = _connect(server, cache);
  client
    ..events.listen(null)
    ..rooms.listen(null)
    ..timeline(_id(0)).listen(null);
  await client.timeline(_id(0)).firstWhere((timeline) => !timeline.loading);
  while ((await client.rooms.firstWhere((list) => !list.loading)).hasMore) {
    await client.loadMoreRooms();
  }
  return client;
}

/// Each message goes to a random one of the [active] rooms.
Future<void> _receive(int rooms, int active) async {
  final server = _Server(rooms);
  final cache = _CountingCache();
  final client = await _open(server, cache);
  final random = Random(1);
  final lists = StreamIterator(client.rooms);
  await lists.moveNext();
  Future<void> receive() async {
    server.post(1 + random.nextInt(active - 1));
    await lists.moveNext();
  }

  // The cache is written a second after a change.
  Future<void> saved() => Future.delayed(const Duration(seconds: 2));
  final costs = <double>[];
  for (var run = 0; run < _runs; run++) {
    final start = _cpuMicroseconds();
    for (var count = 0; count < _messages; count++) {
      await receive();
    }
    costs.add((_cpuMicroseconds() - start) / _messages);
  }
  await saved();
  cache.written = 0;
  await receive();
  await saved();
  print(
    'a message in $rooms rooms, $active active: ${_summary(costs)} µs of CPU time, and ${cache.written ~/ 1000} KB to save',
  );
  await lists.cancel();
  await client.close();
}

final class _CountingCache implements CacheStore {
  int written = 0;

  @override
  Future<String?> read(String key) async => null;

  @override
  Future<void> write(String key, String? value) async => written += value?.length ?? 0;

  @override
  Future<void> clear() async {}
}

/// Each room has five members and has had [_timelineLength] messages.
final class _Server implements Transport {
  _Server(int rooms) : _heads = List.filled(rooms, _timelineLength);

  final List<int> _heads;
  final _frames = StreamController<String>();
  int _now = 1800000000000;

  void post(int room) => _frames.add(jsonEncode({'event': _event(room, ++_heads[room])}));

  @override
  Future<TransportSocket> connect(Uri url, {required String protocol, required Future<void> abort}) async =>
      _BenchmarkSocket(this);

  @override
  Future<TransportResponse> send(
    String method,
    Uri url, {
    required Map<String, String> headers,
    required List<int> body,
    required Future<void> abort,
  }) async {
    final start = int.parse(url.queryParameters['cursor'] ?? '0');
    final end = min(start + int.parse(url.queryParameters['limit'] ?? '0'), _heads.length);
    final response = switch (url.path) {
      '/v1/auth/login' => {'user': _id(0), 'access': 'token', 'refresh': 'token', 'expires_in_s': 600},
      '/v1/inbox' => {
        'rooms': [for (var room = start; room < end; room++) _row(room)],
        if (end < _heads.length) 'cursor': '$end',
      },
      _ => <String, Object?>{},
    };
    return (status: 200, headers: <String, String>{}, body: utf8.encode(jsonEncode(response)));
  }

  void answer(String frame) {
    switch (jsonDecode(frame)) {
      case {'hello': _}:
        final rooms = List.generate(_heads.length, _row);
        final ready = {'level': 6, 'user': _id(0), 'installation': _id(0), 'now': _now, 'heartbeat_ms': 600000};
        _frames.add(
          jsonEncode({
            'ready': {...ready, 'rooms': rooms},
          }),
        );
      case {'messages': {'id': final int id}}:
        final events = [for (var seq = 1; seq <= _timelineLength; seq++) _event(0, seq)];
        _frames.add(
          jsonEncode({
            'messages': {'id': id, 'room': _id(0), 'from': 1, 'to': _timelineLength, 'events': events},
          }),
        );
    }
  }

  Json _event(int room, int seq) => {
    'room': _id(room),
    'seq': seq,
    'ordinal': seq,
    'at': ++_now,
    'user': _id(1 + seq % 4),
    'cmid': _id(seq),
    'body': {
      'message': {'text': _text},
    },
  };

  Json _row(int room) {
    final members = [
      for (var user = 0; user < 5; user++) {'user': _id(user), 'name': 'user$user', 'display': 'User $user'},
    ];
    final head = _heads[room];
    return {
      'room': _id(room),
      'kind': 'group',
      'settings': {'name': 'Room $room'},
      'role': 'member',
      'head': head,
      'ordinal': head,
      'at': 1700000000000 - room,
      'read_seq': head,
      'read_ordinal': head,
      'members': 5,
      'unread': 0,
      'participants': members,
      'last_message': {'seq': head, 'user': _id(1), 'author': members[1], 'at': _now, 'text': _text},
    };
  }
}

final class _BenchmarkSocket implements TransportSocket {
  _BenchmarkSocket(this._server);

  final _Server _server;

  @override
  Stream<String> get messages => _server._frames.stream;

  @override
  int? get closeCode => null;

  @override
  void send(String message) => _server.answer(message);
}
