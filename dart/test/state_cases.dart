// The cases for the room list, timelines and their cache. cases.dart runs them.

import 'dart:convert';
import 'dart:io';

import 'package:hubbub/hubbub.dart';

import 'fixture.dart';

final stateCases = <String, Future<void> Function(Fixture)>{
  'a timeline rereads a count that an unlisted user may have repeated': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final seq = await ben.send(room, 'popular');
    await ben.react(room, seq, '👍');
    final listed = '"users":["${await ben.user}"]';
    transport.rewrite = (frame) => frame.replaceAll(listed, '"users":[]');
    final values = fixture.client(transport: transport).timeline(room).record();
    Reaction? reaction() => values.lastOrNull?.messages.lastOrNull?.reactions.single;
    await eventually(() => [reaction()?.count, reaction()?.users.length], [1, 0]);
    await ben.react(room, seq, '👍');
    await eventually(() => reaction()?.count, 2);
    await eventually(() => reaction()?.count, 1);
  },
  'a timeline shows changes, receipts, typing and older pages, without a listener to events': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    final texts = List.generate(60, (index) => '$index');
    final seqs = await texts.map((text) => ben.send(room, text)).wait;
    final values = ada.timeline(room).record();
    await eventually(() => values.last.messages.texts, texts.sublist(10));
    expect([values.first.loading, values.last.loading, values.last.hasOlder], [true, false, true]);
    expect(values.last.authors[await ben.user], fixture.benName);
    final earlier = values.last;

    await [ben.edit(room, seqs[0], 'zero'), ben.delete(room, seqs[59]), ben.react(room, seqs[58], '👍')].wait;
    await ada.loadOlder(room);
    await eventually(() => values.last.messages.texts, ['zero', ...texts.sublist(1, 59)]);
    await eventually(() => values.last.messages.last.reactions.single.users, [await ben.user]);
    expect([values.last.messages.first.edited, values.last.hasOlder], [true, false]);
    expect([earlier.messages.length, identical(earlier.messages.first, values.last.messages[10])], [50, true]);

    ben.typing(room);
    await eventually(() => values.last.typing, [await ben.user]);
    final seq = await ada.send(room, 'mine');
    await ben.markRead(await ben.events.firstWhere((event) => event.seq == seq));
    final peer = await ben.user;
    await eventually(() => [values.last.receipts[peer]?.read, values.last.authors.length], [seq, 2]);
    await eventually(() => values.last.typing, <String>[]);
    expect(
      [identical(ada.timeline(room), ada.timeline(room)), (await ada.timeline(room).first).messages.last.text],
      [true, 'mine'],
    );
  },

  'a timeline lists a pending message once, and keeps a refused one until it is withdrawn': (fixture) async {
    final Fixture(:ada, :room) = fixture;
    final seq = await ada.send(room, 'frist');
    final client = fixture.client(outbox: await fixture.storedSend(room, 'stored'));
    await client.pause();
    final values = client.timeline(room).record();
    final sent = client.send(room, 'new');
    await eventually(() => [for (final post in values.last.pending) post.text], ['stored', 'new']);
    values.clear();
    client.resume();
    await sent;
    await eventually(() => values.last.messages.texts, ['frist', 'stored', 'new']);
    for (final Timeline(:messages, :pending) in values) {
      final listed = [...messages.texts, ...pending.map((post) => post.text)]..remove('frist');
      expect(listed, ['stored', 'new']);
    }

    await client.pause();
    final results = [client.edit(room, seq, 'first'), client.send(room, 'a' * 20000)].map(failureOf).wait;
    await eventually(() => [values.last.messages.first.text, values.last.pending.length], ['first', 1]);
    client.resume();
    expect(await results, ['none', 'too_long']);
    await eventually(() => values.last.pending.single.error?.code, 'too_long');
    expect(await client.withdraw(values.last.pending.single.cmid), true);
    await eventually(() => [values.last.messages.first.text, values.last.pending.length], ['first', 0]);
  },

  'the room list follows messages, read markers, joins, removals and hiding': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    final lists = ada.rooms.record();
    Future<void> listIs(List<String> rows) =>
        eventually(() => [for (final row in lists.last.rooms) '${row.lastMessage?.text} ${row.unread}'], rows);
    await ben.send(room, 'a');
    await listIs(['a 1']);
    final group = await ben.createGroup(name: 'Launch', members: [await ada.user]);
    await ben.send(group, 'b');
    await listIs(['b 1', 'a 1']);
    await ben.send(room, 'c');
    final doomed = await ben.send(room, 'd');
    await listIs(['d 3', 'b 1']);
    await ben.delete(room, doomed);
    await listIs(['c 2', 'b 1']);
    expect(lists.last.rooms.first.lastAuthor, fixture.benName);

    final [first, last] = (await ada.history(room)).messages;
    await fixture.client().markRead(first);
    await listIs(['c 1', 'b 1']);
    await ada.markRead(last);
    await listIs(['c 0', 'b 1']);
    await ada.request('PUT', '/v1/me/hidden/$room');
    await listIs(['b 1']);
    await ben.send(room, 'e');
    await listIs(['e 1', 'b 1']);
    await ada.leave(group);
    await listIs(['e 1']);
  },

  'the room list pages, keeps its length over a restart, and lifts a room that was not loaded': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    for (var count = 0; count < 105; count++) {
      await ada.createGroup(name: '$count');
    }
    final cache = MemoryCache();
    final client = fixture.client(cache: cache);
    final lists = client.rooms.record();
    await eventually(() => [lists.last.rooms.length, lists.last.hasMore], [50, true]);
    await client.loadMoreRooms();
    await ben.send(room, 'up');
    await eventually(() => [lists.last.rooms.length, lists.last.rooms.first.id], [101, room]);
    await client.close();

    await ben.send(room, 'again');
    final restarted = fixture.client(cache: cache);
    final later = restarted.rooms.record();
    await eventually(() => [later.last.rooms.first.unread, later.first.rooms.length, later.last.rooms.length], [
      2,
      101,
      101,
    ]);
    await restarted.loadMoreRooms();
    final all = [for (final room in (await ada.inbox(limit: 200)).rooms) room.id];
    await eventually(() => [later.last.hasMore, for (final room in later.last.rooms) room.id], [false, ...all]);
  },

  'a client opens offline, and its cache loses what was edited, deleted or taken away meanwhile': (fixture) async {
    final Fixture(:ada, :ben, :room, :transport) = fixture;
    final group = await ben.createGroup(members: [await ada.user]);
    final [edited, deleted] = await [ben.send(room, 'old text'), ben.send(room, 'regretted')].wait;
    await ben.send(group, 'group secret');
    final cache = await _filled(fixture, [room, group], 'group secret');
    await [ben.edit(room, edited, 'new text'), ben.delete(room, deleted), ben.send(room, 'missed')].wait;
    await fixture.backend('POST', '/rooms/$group/members', {
      'remove': [await ada.user],
    });

    transport.deadHost = fixture.url.host;
    final client = fixture.client(cache: cache, transport: transport);
    final lists = client.rooms.record();
    final lost = client.timeline(group).record();
    expect((await client.timeline(room).first).messages.texts, ['old text', 'regretted']);
    await eventually(() => [lists.first.rooms.length, lost.first.messages.texts.single], [2, 'group secret']);

    transport.deadHost = null;
    client.reconnect();
    await eventually(() => [lost.last.messages.length, lost.last.error?.code], [0, 'not_found']);
    await eventually(() => lists.last.rooms.single.lastMessage?.text, 'missed');
    // The room's timeline has no listener.
    await eventually(() => ['old text', 'regretted', 'group secret', 'new text'].where(cache.holds).toList(), [
      'new text',
    ]);
    expect((await client.timeline(room).first).messages.texts, ['new text', 'missed']);
    await fixture.backend('POST', '/rooms/$group/members', {
      'add': [
        {'user': await ada.user},
      ],
    });
    await eventually(() => [lost.last.messages.texts, lost.last.error?.code], [
      ['group secret'],
      null,
    ]);
  },

  'after a long absence, a timeline starts again at the newest messages': (fixture) async {
    final Fixture(:ben, :room) = fixture;
    await ben.send(room, 'long ago');
    final cache = await _filled(fixture, [room], 'long ago');
    final texts = List.generate(400, (index) => '$index');
    await texts.map((text) => ben.send(room, text)).wait;
    final client = fixture.client(cache: cache);
    final values = client.timeline(room).record();
    await eventually(() => [values.last.loading, values.last.messages.last.text, values.last.hasOlder], [
      false,
      '399',
      true,
    ]);
    await until(() => client.loadOlder(room).then((_) => !values.last.hasOlder));
    expect(values.last.messages.texts, ['long ago', ...texts]);
  },

  'a timeline loads over a network that carries only small pages': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final texts = List.generate(60, (index) => '$index');
    await texts.map((text) => ben.send(room, text)).wait;
    transport.rewrite = (frame) => '"message":'.allMatches(frame).length > 30 ? throw StateError('too slow') : frame;
    final values = fixture.client(transport: transport).timeline(room).record();
    await eventually(() => values.last.messages.texts, texts.sublist(35));
  },

  'a saved timeline that needs several pages catches up over such a network': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    await ben.send(room, 'saved');
    final cache = await _filled(fixture, [room], 'saved');
    final texts = List.generate(90, (index) => '$index');
    await texts.map((text) => ben.send(room, text)).wait;
    transport.rewrite = (frame) {
      final isLarge = frame.startsWith('{"messages"') && '"message":'.allMatches(frame).length > 30;
      return isLarge ? throw StateError('too slow') : frame;
    };
    final client = fixture.client(cache: cache, transport: transport);
    final values = client.timeline(room).record();
    await eventually(() => [values.last.loading, values.last.messages.last.text], [false, '89']);
    await until(() => client.loadOlder(room).then((_) => !values.last.hasOlder));
    expect(values.last.messages.texts, ['saved', ...texts]);
  },

  'the state repairs a lost event, and resumes a room that fell behind': (fixture) async {
    final Fixture(:ben, :room, :transport) = fixture;
    final client = fixture.client(transport: transport);
    final lists = client.rooms.record();
    final values = client.timeline(room).record();
    await eventually(() => [values.last.loading, lists.last.loading], [false, false]);
    transport.rewrite = (frame) => frame.startsWith('{"event"') && frame.contains('dropped') ? null : frame;
    await [ben.send(room, 'dropped'), ben.send(room, 'next')].wait;
    await eventually(() => [values.last.messages.length, lists.last.rooms.single.unread], [2, 2]);
    // The head in `behind` can be stale.
    final behind = jsonEncode({
      'behind': {'room': room, 'head': 1},
    });
    transport.rewrite = (frame) => frame.startsWith('{"event"') ? behind : frame;
    await ben.send(room, 'last');
    await eventually(() => [values.last.messages.length, lists.last.rooms.single.unread], [3, 3]);
  },

  'signing out, a revoked login and another user clear the cache': (fixture) async {
    final Fixture(:ada, :room) = fixture;
    await ada.send(room, 'private');
    final signedOut = await _filled(fixture, [room], 'private');
    final client = fixture.client(cache: signedOut);
    final values = client.timeline(room).record();
    await client.user;
    await client.signOut();
    await eventually(() => [signedOut.values.length, values.last.messages.length], [0, 0]);
    expect([values.last.loading, values.last.error?.code], [false, 'closed']);

    final revoked = await _filled(fixture, [room], 'private');
    await failureOf(
      (fixture.client(cache: revoked)..request('POST', '/v1/auth/logout', body: {}).ignore()).events.drain(),
    );
    expect(revoked.values.length, 0);
    final intruder = fixture.client(credentials: Credentials.password(fixture.adaName, 'not the password'));
    expect(
      [(await intruder.rooms.last).error?.code, (await intruder.timeline(room).last).error?.code],
      ['wrong_password', 'wrong_password'],
    );

    // Ben is a member of the room too, so only the change of user explains an empty cache.
    final inherited = await _filled(fixture, [room], 'private');
    final ben = fixture.client(credentials: Credentials.password(fixture.benName, password), cache: inherited);
    await ben.user;
    await ben.close();
    expect(inherited.holds('private'), false);
  },

  'a message that was written after opening offline is not sent by another user': (fixture) async {
    final Fixture(:ada, :room, :transport) = fixture;
    await ada.send(room, 'saved');
    final cache = await _filled(fixture, [room], 'saved');
    final outbox = MemoryStore();
    final offline = fixture.client(cache: cache, outbox: outbox, transport: transport..deadHost = fixture.url.host);
    await offline.rooms.first;
    offline.send(room, 'from Ada').ignore();
    await offline.close();

    final copy = MemoryStore(outbox.value);
    final ben = fixture.client(credentials: Credentials.password(fixture.benName, password), outbox: copy);
    expect(await failureOf((await ben.pending()).single.seq), 'user_changed');
    await fixture.client(outbox: outbox).send(room, 'later');
    expect((await ada.history(room)).messages.texts, ['saved', 'from Ada', 'later']);
  },

  'erasure clears the cache of the erased user, and their messages and name from that of others': (fixture) async {
    final Fixture(:ada, :ben, :room) = fixture;
    await [ben.send(room, 'erase me'), ada.send(room, 'kept')].wait;
    final others = await _filled(fixture, [room], 'erase me');
    final login = MemoryStore();
    final own = await _filled(
      fixture,
      [room],
      'erase me',
      Credentials.password(fixture.benName, password, store: login),
    );
    final user = await ben.user;
    await ben.close();
    await fixture.backend('DELETE', '/users/$user');
    await until(() async => (await ada.history(room)).messages.length == 1);

    await failureOf(fixture.client(credentials: Credentials.stored(login), cache: own).events.drain());
    expect(own.values.length, 0);
    await until(() async => !(await ada.inbox()).rooms.single.participants.containsValue(fixture.benName));
    fixture.client(cache: others);
    await eventually(() => ['erase me', fixture.benName, 'kept'].where(others.holds).toList(), ['kept']);
  },

  'a damaged or full cache does not stop the client': (fixture) async {
    final Fixture(:ben, :room) = fixture;
    await ben.send(room, 'hello');
    for (final key in ['index', 'rooms-0', 'timeline-$room']) {
      final cache = await _filled(fixture, [room], 'hello');
      cache
        ..values.update(key, (value) => value.substring(0, value.length ~/ 2))
        ..isFull = true;
      final client = fixture.client(cache: cache);
      final retries = client.notices.where((notice) => notice is Retrying).record();
      final lists = client.rooms.record();
      final values = client.timeline(room).record();
      await eventually(() => [lists.last.rooms.length, values.last.messages.length, retries.isEmpty], [1, 1, false]);
      cache.isFull = false;
      await until(() => cache.values[key]?.endsWith('}') == true);
      await client.close();
    }
  },

  'the cache keeps the timelines of the last 20 rooms, in files': (fixture) async {
    final directory = Directory.systemTemp.createTempSync('hubbub-dart-');
    File('${directory.path}/other').createSync();
    List<String> names() => [for (final file in directory.listSync()) file.uri.pathSegments.last];
    final client = fixture.client(cache: DirectoryCache(directory.path));
    final groups = [for (var count = 0; count < 21; count++) await client.createGroup(name: '$count')];
    for (final group in groups) {
      await client.timeline(group).firstWhere((timeline) => !timeline.loading && timeline.error == null);
      await client.pause();
      client.resume();
    }
    expect([for (final group in groups) names().contains('timeline-$group.hubbub')], [false, ...List.filled(20, true)]);
    await client.signOut();
    expect(names(), ['other']);
    directory.deleteSync(recursive: true);
  },
};

/// The cache of a closed client that has shown the room list and the timelines of [rooms], including [text].
Future<MemoryCache> _filled(Fixture fixture, List<String> rooms, String text, [Credentials? credentials]) async {
  final cache = MemoryCache();
  final client = fixture.client(credentials: credentials, cache: cache);
  await client.rooms.firstWhere((list) => list.rooms.length == rooms.length);
  for (final room in rooms) {
    await client.timeline(room).firstWhere((timeline) => !timeline.loading);
  }
  await client.close();
  expect(cache.holds(text), true);
  return cache;
}
