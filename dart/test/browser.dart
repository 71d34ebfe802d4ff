// Uses the package in a browser. web/e2e/clients/dart-web.test.ts compiles it, and passes its arguments in the URL.

import 'dart:typed_data';

import 'package:hubbub/hubbub.dart';

import 'support.dart';

Future<void> main() async {
  final query = Uri.base.queryParameters;
  HubbubClient connect(Credentials credentials, [CacheStore? cache]) =>
      HubbubClient([Uri.parse(query['node']!)], credentials, cache: cache);
  final login = MemoryStore();
  final cache = MemoryCache();
  final ada = connect(Credentials.password(query['ada']!, query['password']!, store: login), cache);
  final ben = connect(Credentials.password(query['ben']!, query['password']!));
  expect(await failureOf(connect(Credentials.password(query['ben']!, 'not the password')).user), 'wrong_password');

  final room = await ada.openDirect(await ben.user);
  final lists = ada.rooms.record();
  final values = ada.timeline(room).record();
  final seq = await ben.send(room, 'größe 👍', custom: {'n': 1.5});
  await ada.react(room, seq, '❤️');
  await eventually(() => [values.last.messages.single.custom, lists.last.rooms.single.unread], [
    {'n': 1.5},
    1,
  ]);

  // An upload reads response headers, and sends a binary body in two parts.
  final bytes = Uint8List((1 << 20) + 1);
  final file = await ada.upload(room, Stream.value(bytes), name: 'a.bin', size: bytes.length);
  await ada.pause();
  final sent = ada.send(room, 'attached', attachments: [file]);
  await eventually(() => values.last.pending.single.attachments.single.size, bytes.length);
  ada.resume();
  await sent;
  await ada.close();

  await ben.edit(room, seq, 'edited');
  final restarted = connect(Credentials.stored(login), cache);
  final later = restarted.timeline(room).record();
  await eventually(() => [later.first.messages.first.text, later.last.messages.texts], [
    'größe 👍',
    ['edited', 'attached'],
  ]);
  expect(later.last.messages.first.reactions.single.emoji, '❤️');

  // Only the socket's close code tells the client of this.
  final ended = failureOf(restarted.events.drain());
  await restarted.request('POST', '/v1/auth/logout', body: {});
  expect([await ended, cache.values.length], ['login_revoked', 0]);
  await ben.signOut();
  print('passed');
}
