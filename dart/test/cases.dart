// What the conformance suite does not cover. web/e2e/clients/dart-package.test.ts runs each case against a node.
// A case also fails if a closed client leaves a timer or socket behind, because the program then never exits.

import 'dart:async';
import 'dart:convert';

import 'package:hubbub/hubbub.dart';

import 'fixture.dart';
import 'state_cases.dart';

Future<void> main(List<String> arguments) {
  final [name, url, ada, ben] = arguments;
  return Fixture(Uri.parse(url), ada, ben).run(_cases[name] ?? stateCases[name]!);
}

final _cases = <String, Future<void> Function(Fixture)>{
  'messages change in order, and history and the inbox show the result': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    final seq = await ada.send(room, 'frist', custom: {'n': 1});
    final doomed = await ben.send(room, 'wrong room');
    await [
      ada.edit(room, seq, 'fist'),
      ada.edit(room, seq, 'first'),
      ada.react(room, seq, '👍'),
      ben.react(room, seq, '👍'),
      ben.react(room, seq, '🎉'),
      ben.react(room, seq, '🎉', on: false),
      ben.delete(room, doomed),
    ].wait;
    await ada.send(room, 'answer', reply: seq);
    final page = await ben.history(room);
    expect(page.messages.texts, ['first', 'answer']);
    expect([page.messages.first.custom?['n'], page.messages.last.reply, page.before], [1, seq, null]);
    expect(page.reactions[seq], {'👍': 2});
    final saved = Message.fromJson(page.messages.first.toJson());
    expect([saved.edited, saved.reactions.single.users.contains(await ben.user)], [true, true]);
    expect(saved.copyWith(text: 'first'), page.messages.first);
    await until(() async => (await ben.inbox()).rooms.firstOrNull?.lastMessage?.text == 'answer');
    await ben.markRead(page.messages.last);
    await until(() async => (await ben.inbox(unread: true)).rooms.isEmpty);
    final inThread = await ben.send(room, 'in a thread', thread: seq);
    expect((await ada.events.firstWhere((event) => event.seq == inThread) as Message).thread, seq);
  },

  'a member sees their own join and departure': (fixture) async {
    final Fixture(:ada, :ben) = fixture;
    final group = await ada.createGroup(name: 'Launch');
    final events = ben.events.where((event) => event.room == group).record();
    await [ada.send(group, 'before'), ada.invite(group, await ben.user), ada.send(group, 'welcome')].wait;
    await until(() => events.length == 2);
    await ben.leave(group);
    await until(() => events.length == 3);
    expect(events.texts, ['welcome']);
    expect([for (final change in events.whereType<MembersChanged>()) change.roles[await ben.user]], ['member', null]);
  },

  'presence, signals and receipts arrive, also after a reconnect': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final ada = fixture.client(transport: transport);
    final peer = await ben.user;
    final notices = ada.notices.record();
    ada
      ..show([room])
      ..watch([peer]);
    await until(() => notices.whereType<Presence>().any((notice) => notice.status == PresenceStatus.online));
    ada.reconnect();
    final seq = await ada.send(room, 'hello');
    expect(transport.frames.where((frame) => frame.startsWith('{"show"')).length, 2);
    await ben.setPresence(PresenceStatus.busy);
    await until(() => notices.whereType<Presence>().last.status == PresenceStatus.busy);
    await until(() => notices.whereType<OnlineCount>().lastOrNull?.count == 2);
    ben.signal(room, 'cursor', '4');
    await until(() => notices.whereType<RoomSignal>().any((signal) => signal.user == peer && signal.data == '4'));
    final message = await ben.events.firstWhere((event) => event.seq == seq);
    await until(() => notices.whereType<Receipt>().any((receipt) => receipt.user == peer && receipt.delivered == seq));
    await ben.markRead(message);
    await until(() => ada.receipts(room).any((receipt) => receipt.user == peer && receipt.read == seq));
  },

  'a paused client sends and catches up when it resumes': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    final events = ada.events.record();
    final states = ada.states.map((state) => state.name).record();
    await ada.pause();
    ada.reconnect();
    final sent = ada.send(room, 'queued');
    await ben.send(room, 'missed');
    expect([events.texts.length, (await ada.pending()).single.content['text']], [0, 'queued']);
    ada.resume();
    // It waits for the send, and the next call cancels it.
    final pausing = ada.pause();
    ada.resume();
    await [sent, pausing].wait;
    await until(() => events.texts.length == 2);
    expect(events.texts, ['missed', 'queued']);
    expect(states, ['paused', 'connecting', 'connected']);
  },

  'a pause first sends what is queued, but does not wait for ever': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final client = fixture.client(outbox: MemoryStore(), transport: transport);
    for (final text in ['on my', 'way']) {
      client.send(room, text).ignore();
    }
    await until(() async {
      await client.pause();
      if ((await client.pending()).isEmpty) return true;
      // A slow machine can take longer to sign in than a pause waits.
      client.resume();
      return false;
    });
    expect(
      [client.state.name, (await ben.history(room)).messages.texts],
      [
        'paused',
        ['on my', 'way'],
      ],
    );
    transport.isDeaf = true;
    client.resume();
    client.send(room, 'stranded').ignore();
    await client.pause();
    expect([client.state.name, (await client.pending()).length], ['paused', 1]);
  },

  'saved changes of positions add up to the positions': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    final group = await ben.createGroup(members: [await ada.user]);
    final events = ada.events.record();
    await until(() => ada.positions!.rooms.containsKey(group));
    expect(ada.takePositionChanges()!.rooms.keys.toSet().containsAll([room, group]), true);
    await until(() => events.length == 2);
    ada.takePositionChanges();
    final seq = await ben.send(room, 'hello');
    await until(() => events.texts.isNotEmpty);
    expect(ada.takePositionChanges()!.rooms, {room: seq});
    await ada.leave(group);
    await until(() => events.length == 4);
    expect(ada.takePositionChanges()!.rooms, {group: null});
  },

  'a client stops when the server keeps refusing its access token': (fixture) async {
    String part(Object json) => base64Url.encode(utf8.encode(jsonEncode(json))).replaceAll('=', '');
    final claims = {'aud': 'hubbub', 'login': systemUser, 'sub': systemUser, 'iat': 0, 'exp': 600};
    var calls = 0;
    Future<String> otherServersToken() async => '${part({'typ': 'at+jwt'})}.${part(claims)}.${part(++calls)}';
    expect(
      [await failureOf(fixture.client(credentials: Credentials.token(otherServersToken)).user), calls],
      ['token_expired', 3],
    );
  },

  'a stored outbox is sent once after a crash, and only by its user': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final events = ben.events.record();
    final store = MemoryStore();
    final crashing = fixture.client(outbox: store, transport: transport);
    await crashing.user;
    transport.isDeaf = true;
    final lost = [
      for (final text in ['unconfirmed', 'unsent']) failureOf(crashing.send(room, text)),
    ];
    await until(() => events.texts.isNotEmpty);
    final atCrash = MemoryStore(store.value);
    await crashing.close();
    expect(await lost.wait, ['closed', 'closed']);

    final stranger = fixture.client(credentials: Credentials.password(fixture.benName, password), outbox: store);
    expect(await failureOf((await stranger.pending()).last.seq), 'user_changed');

    final restarted = fixture.client(outbox: atCrash);
    await restarted.send(room, 'new');
    await restarted.close();
    expect((await ben.history(room)).messages.texts, ['unconfirmed', 'unsent', 'new']);
    expect(atCrash.value, null);
  },

  'nothing is sent until the outbox is stored': (fixture) async {
    final store = MemoryStore()..isFull = true;
    final client = fixture.client(outbox: store, transport: fixture.transport);
    await client.user;
    final sent = client.send(fixture.room, 'waits');
    await client.notices.where((notice) => notice is Retrying).elementAt(1);
    expect(fixture.transport.frames.any((frame) => frame.contains('waits')), false);
    store.isFull = false;
    await sent;
    client.send(fixture.room, 'last words').ignore();
    await client.close();
    expect(store.value?.contains('last words'), true);
  },

  'a late listener misses nothing, and a new client continues from its positions': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    // More than the client holds in memory.
    final texts = List.generate(2100, (index) => '$index');
    await texts.map((text) => ben.send(room, text)).wait;
    expect((await ben.events.take(1 + texts.length).toList()).texts, texts);
    await for (final event in ada.events) {
      if (event case Message(text: '9')) await ada.close();
    }
    final next = fixture.client(resumeFrom: Positions.fromJson(ada.positions!.toJson()));
    expect((await next.events.take(texts.length - 10).toList()).texts, texts.sublist(10));
  },

  'an upload adapts to a size limit that looks like a network failure': (fixture) async {
    final transport = fixture.transport
      ..bodyLimit = 300000
      ..hidesLimit = true;
    final bytes = List.filled(1500000, 1);
    final client = fixture.client(transport: transport);
    final file = await client.upload(fixture.room, Stream.value(bytes), name: 'a.bin', size: bytes.length);
    expect(file.size, bytes.length);
  },

  'an upload resumes after a broken request, and adapts to the size limit of a proxy': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final client = fixture.client(
      transport: transport
        ..cuts = 1
        ..bodyLimit = 300000,
    );
    final bytes = List.generate(1500000, (index) => index % 251);
    final progress = <int>[];
    final file = await client.upload(
      room,
      Stream.value(bytes),
      name: 'größe.bin',
      size: bytes.length,
      onProgress: progress.add,
    );
    expect(progress, [1 << 20, bytes.length]);
    expect(transport.methods.contains('HEAD'), true);
    await client.send(room, '', attachments: [file]);
    final attached = (await ben.history(room)).messages.single.attachments.single;
    final download = await transport.send(
      'GET',
      await ben.downloadUrl(attached),
      headers: {},
      body: [],
      abort: Completer<void>().future,
    );
    expect([attached.name, '${download.body}' == '$bytes'], ['größe.bin', true]);
    for (final size in [1, 3]) {
      expect(await failureOf(client.upload(room, Stream.value([1, 2]), name: 'a', size: size)), 'ArgumentError');
    }
  },

  'a stored login keeps its pushes until it signs out': (fixture) async {
    Future<int> subscriptions() async =>
        ((await fixture.ada.request('GET', '/v1/push/subscriptions'))['subscriptions'] as List<Object?>).length;
    final login = MemoryStore();
    final first = fixture.client(credentials: Credentials.password(fixture.adaName, password, store: login));
    await first.unregisterPush(await first.registerPush(PushProvider.fcm, 'old'));
    expect(await subscriptions(), 0);
    await first.registerPush(PushProvider.fcm, 'new', dataOnly: true);
    await first.close();

    final outbox = MemoryStore();
    final second = fixture.client(credentials: Credentials.stored(login), outbox: outbox, transport: fixture.transport);
    expect([await second.user, await subscriptions()], [await fixture.ada.user, 1]);
    final retries = second.notices.where((notice) => notice is Retrying).record();
    second
      ..reportAttention(active: true)
      ..reportAttention(active: false);
    // Only the end of attention goes over REST.
    await until(() => fixture.transport.methods.contains('PUT'));
    await second.pause();
    expect(fixture.transport.methods.where((method) => method == 'PUT').length, 1);
    second.send(fixture.room, 'discarded').ignore();
    await second.signOut();
    expect([login.value, outbox.value, retries.length, second.state.name], [null, null, 0, 'closed']);
    await until(() async => await subscriptions() == 0);
    expect(await failureOf(fixture.client(credentials: Credentials.stored(login)).user), 'unauthenticated');
  },

  'a node that sends Retry-After does not delay the others': (fixture) async {
    final transport = fixture.transport..refusals = 1;
    final urls = [fixture.url, fixture.url.replace(host: 'localhost')];
    final client = HubbubClient(urls, Credentials.password(fixture.adaName, password), transport: transport);
    expect((await client.notices.first as Retrying).cause.retryAfter.inHours, 1);
    await client.user;
    expect(transport.hosts.toSet().length, 2);
    await client.close();
  },

  'a stored send fails if the client closes while it is read': (fixture) async {
    final store = await fixture.storedSend(fixture.room, 'kept');
    final client = fixture.client(outbox: store);
    final pending = client.pending();
    await client.close();
    expect(await failureOf((await pending).single.seq), 'closed');
    expect(store.value?.contains('kept'), true);
  },

  'signing out clears the outbox of a revoked login': (fixture) async {
    final store = MemoryStore();
    final client = fixture.client(outbox: store);
    await client.user;
    await client.pause();
    final sent = failureOf(client.send(fixture.room, 'private'));
    await client.request('POST', '/v1/auth/logout', body: {});
    client.resume();
    await sent;
    expect(client.state.name, 'closed');
    await client.signOut();
    expect(store.value, null);
  },

  'REST calls of a paused client move to another node': (fixture) async {
    final Fixture(:url, :transport) = fixture;
    final urls = [url, url.replace(host: 'localhost')];
    final client = HubbubClient(urls, Credentials.password(fixture.adaName, password), transport: transport);
    await client.user;
    await client.pause();
    transport.deadHost = transport.hosts.last;
    expect(await failureOf(client.request('GET', '/v1/me')), 'offline');
    expect(await failureOf(client.request('GET', '/v1/me')), 'none');
    await client.close();
  },

  'history fails when the only subscription does': (fixture) async {
    final viewer = fixture.client(credentials: const Credentials.anonymous());
    final calls = [viewer.subscribe(room: fixture.room), viewer.history(fixture.room)];
    expect(await calls.map(failureOf).wait, ['not_found', 'not_found']);
  },

  'a stored send to an open room waits for its subscription': (fixture) async {
    final room = await fixture.openRoom();
    final client = fixture.client(outbox: await fixture.storedSend(room, 'question'), transport: fixture.transport);
    await client.subscribe(room: room);
    expect((await client.events.first as Message).text, 'question');
    // A room with a long history would refuse that with `expired_id`.
    expect(fixture.transport.frames.any((frame) => frame.contains('"after":0')), false);
  },

  'a send can be withdrawn until it is transmitted': (fixture) async {
    final Fixture(:ben, :room) = fixture;
    final store = MemoryStore();
    final client = fixture.client(outbox: store);
    await client.user;
    await client.pause();
    final results = [
      for (final text in ['regretted', 'meant']) failureOf(client.send(room, text)),
    ];
    final [regretted, meant] = await client.pending();
    expect([await client.withdraw(regretted.cmid), store.value?.contains('regretted')], [true, false]);
    expect(await client.withdraw(regretted.cmid), false);
    client.resume();
    await client.states.firstWhere((state) => state == ClientState.connected);
    expect(await client.withdraw(meant.cmid), false);
    expect(await results.wait, ['withdrawn', 'none']);
    expect((await ben.history(room)).messages.texts, ['meant']);
  },

  'a viewer follows pins, totals and the viewer count, and sends floating reactions': (fixture) async {
    final Fixture(:ada, :ben) = fixture;
    final room = await fixture.openRoom();
    final notices = ada.notices.record();
    Future<void> pin(String method, int seq) => ben.request(method, '/v1/rooms/$room/messages/$seq/pin');
    Future<void> pinsAre(String texts) =>
        until(() => notices.whereType<Pins>().lastOrNull?.messages.texts.join(' ') == texts);
    final [a, b] = await [ben.send(room, 'a'), ben.send(room, 'b')].wait;
    await pin('PUT', b);
    await ada.subscribe(room: room);
    await pinsAre('b');
    await pin('PUT', a);
    await pinsAre('a b');
    await ben.edit(room, a, 'A');
    await pinsAre('A b');
    await pin('DELETE', b);
    await pinsAre('A');
    await ben.delete(room, a);
    await pinsAre('');
    await fixture.client(credentials: const Credentials.anonymous()).subscribe(room: room);
    await until(() => notices.whereType<ViewerCount>().last.count == 2);

    expect(await ada.sendFloatingReactions(room, {'🎉': 3}), true);
    await until(() => notices.whereType<RoomSignal>().any((signal) => signal.data == '{"counts":{"🎉":3}}'));
    expect(await failureOf(ada.sendFloatingReactions(room, {'🎉' * 20000: 1})), 'ArgumentError');

    await ben.react(room, b, '👍');
    await until(() => notices.whereType<ReactionTotals>().any((totals) => totals.reactions[b]?['👍'] == 1));
    await ada.pause();
    expect(await ada.sendFloatingReactions(room, {'🎉': 1}), false);
    await ben.react(room, b, '👍', on: false);
    notices.clear();
    ada.resume();
    await until(() => notices.whereType<ReactionTotals>().isNotEmpty);
    expect(notices.whereType<ReactionTotals>().first.completeFrom! <= b, true);
  },

  'invalid input fails its own call only': (fixture) async {
    final Fixture(:ada, :room) = fixture;
    Map<String, Object?> nested(int levels) => {if (levels > 1) 'a': nested(levels - 1)};
    expect(await failureOf(ada.send('general', 'a')), 'ArgumentError');
    expect(await failureOf(ada.send(room, 'a', custom: {'n': double.nan})), 'ArgumentError');
    expect(await failureOf(ada.send(room, 'a', custom: nested(31))), 'ArgumentError');
    expect(await failureOf(ada.send(room, 'a', custom: nested(30))), 'bad_request');
    expect(await failureOf(ada.send(room, 'a' * 70000)), 'too_long');
    // Within the protocol's limit but above this node's, so the node closes the connection.
    expect(await failureOf(ada.send(room, 'a' * 40000)), 'too_long');
    expect(await failureOf(ada.edit(room, -1, 'a')), 'bad_request');
    expect(await failureOf(ada.invite(room, 'ben')), 'bad_request');
    expect(await failureOf(ada.history(room, limit: 0)), 'RangeError');
    await ada.send(room.toUpperCase(), '👍👍'.substring(0, 3));
    expect((await ada.history(room)).messages.texts, ['👍\uFFFD']);

    final viewer = fixture.client(credentials: const Credentials.anonymous());
    expect(await failureOf(viewer.subscribe(room: room)), 'not_found');
    expect(await failureOf(viewer.send(room, 'a')), 'StateError');
    await until(() => viewer.state == ClientState.idle);
    final intruder = fixture.client(credentials: Credentials.password(fixture.adaName, 'not the password'));
    expect(
      await [intruder.user, intruder.send(room, 'a'), intruder.events.first].map(failureOf).wait,
      List.filled(3, 'wrong_password'),
    );
  },
};
