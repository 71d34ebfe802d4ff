// Sends each line of its input to a room, and prints what happens there.

import 'dart:convert';
import 'dart:io';

import 'package:hubbub/hubbub.dart';

Future<void> main(List<String> arguments) async {
  final [name, room, ...urls] = arguments;
  final password = Platform.environment['HUBBUB_PASSWORD']!;
  final client = HubbubClient(urls.map(Uri.parse), Credentials.password(name, password));
  final me = await client.user;

  for (final message in (await client.history(room, limit: 10)).messages) {
    print('earlier: ${message.text}');
  }
  client.events.where((event) => event.room == room).listen((event) {
    switch (event) {
      case Message(:final user, :final text):
        print('${user == me ? 'me' : 'them'}: $text');
      case ReactionChanged(:final emoji, on: true):
        print('reaction: $emoji');
      default:
    }
  });

  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    if (line.trim().isNotEmpty) await client.send(room, line);
  }
  await client.close();
}
