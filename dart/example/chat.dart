// Sends each line of its input to a room, and prints the conversation whenever it changes. It also opens offline.

import 'dart:convert';
import 'dart:io';

import 'package:hubbub/hubbub.dart';

Future<void> main(List<String> arguments) async {
  final [name, room, ...urls] = arguments;
  final client = HubbubClient(
    urls.map(Uri.parse),
    Credentials.password(name, Platform.environment['HUBBUB_PASSWORD']!),
    outbox: FileStore('chat-$name/outbox'),
    cache: DirectoryCache('chat-$name'),
  );
  client.timeline(room).listen(draw);

  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    // The timeline shows the message at once, and also its error if the server refuses it.
    if (line.trim().isNotEmpty) client.send(room, line).ignore();
  }
  await client.pause();
  await client.close();
}

void draw(Timeline timeline) {
  print('--- ${timeline.error?.code ?? (timeline.loading ? 'loading' : 'live')}');
  for (final message in timeline.messages) {
    print('${timeline.authors[message.user] ?? '…'}: ${message.text}${message.edited ? ' (edited)' : ''}');
  }
  for (final message in timeline.pending) {
    print('${message.error?.code ?? 'sending'}: ${message.text}');
  }
}
