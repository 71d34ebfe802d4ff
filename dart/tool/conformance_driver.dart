// The conformance suite's driver: JSON commands on stdin, replies and events on stdout.
// See docs/integrate/conformance.md.

import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:hubbub/hubbub.dart';

typedef Json = Map<String, Object?>;

final _http = HttpClient();
final _participants = <Object?, _Participant>{};

Future<void> main() async {
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    unawaited(_handle(jsonDecode(line) as Json));
  }
  await _participants.values.map((participant) => participant.client.close()).wait;
  _http.close(force: true);
}

Future<void> _handle(Json command) async {
  final participant = _participants[command['client']] ??= _Participant(command);
  try {
    _write({'id': command['id'], 'ok': await participant.execute(command)});
  } on HubbubException catch (error) {
    _write({
      'id': command['id'],
      'error': {'code': error.code},
    });
  }
}

/// One named client.
final class _Participant {
  _Participant(Json start)
    : _name = start['client'],
      _hasChanges = start['changes'] == true,
      client = HubbubClient(
        (start['urls'] as List<Object?>).cast<String>().map(Uri.parse),
        _credentials(start),
        resumeFrom: switch (start['positions']) {
          final Json saved => Positions.fromJson(saved),
          _ => null,
        },
      );

  final HubbubClient client;
  final Object? _name;
  final bool _hasChanges;
  final _received = <(String, int), Message>{};
  final _typists = <String, List<String>>{};
  String? _user;

  Future<Json> execute(Json command) async {
    switch (command) {
      case {'op': 'start'}:
        client.notices.listen(_notice);
        if (client.state != ClientState.idle) _user = await client.user;
        client.events.listen(
          _event,
          onError: (Object error) => _emit('closed', {'code': (error as HubbubException).code}),
        );
        return {'user': ?_user};
      case {'op': 'send', 'room': final String room, 'text': final String text}:
        return {'seq': await client.send(room, text, custom: command['custom'] as Json?)};
      case {'op': 'signal', 'room': final String room, 'kind': final String kind, 'data': final String data}:
        return {'sent': client.signal(room, kind, data)};
      case {'op': 'history', 'room': final String room, 'limit': final int limit}:
        final page = await client.history(room, before: command['before'] as int?, limit: limit);
        return {
          'messages': [
            for (final message in page.messages)
              {..._header(message), ..._content(message), if (command['details'] == true) ..._details(message)},
          ],
          'before': page.before,
        };
      case {'op': 'subscribe'}:
        final page = await client.subscribe(
          room: command['room'] as String?,
          name: command['name'] as String?,
          token: switch (command) {
            {'token': final String token} => () async => token,
            {'token_url': final String url} => () => _download(url),
            _ => null,
          },
          reactionEvents: _hasChanges,
        );
        return {'room': page.room};
      case {'op': 'typing', 'room': final String room, 'on': final bool on}:
        client.typing(room, on: on);
      case {'op': 'read', 'room': final String room, 'seq': final int seq}:
        await client.markRead(_received[(room, seq)]!);
      case {'op': 'unsubscribe', 'room': final String room}:
        client.unsubscribe(room);
      case {'op': 'reactors', 'room': final String room, 'seq': final int seq, 'emoji': final String emoji}:
        return {'users': await client.reactors(room, seq, emoji: emoji).map((each) => each.user).toList()};
      case {'op': 'positions'}:
        return {'positions': client.positions};
      case {'op': 'pause'}:
        await client.pause();
      case {'op': 'resume'}:
        client.resume();
      case {'op': 'stop'}:
        await client.close();
      default:
        throw ArgumentError('unknown op ${command['op']}');
    }
    return {};
  }

  void _event(RoomEvent event) {
    if (event is MembersChanged && event.roles.containsKey(_user) && event.roles[_user] == null) {
      _emit('removed', {'room': event.room});
    }
    if (event is! Message && !_hasChanges) return;
    void emit(String kind, Json fields) => _emit(kind, {..._header(event), ...fields});
    switch (event) {
      case Message():
        _received[(event.room, event.seq)] = event;
        emit('message', _content(event));
      case MessageEdited(:final target, :final text, :final custom):
        emit(text == null ? 'edit_custom' : 'edit', {'target': target, 'text': ?text, 'custom': ?custom});
      case MessageDeleted(:final target):
        emit('delete', {'target': target});
      case ReactionChanged(:final target, :final emoji, :final on):
        emit('react', {'target': target, 'emoji': emoji, 'on': on});
      default:
    }
  }

  void _notice(Notice notice) {
    switch (notice) {
      case Receipt(:final room, :final user, :final read) when user != _user && read > 0:
        _emit('read', {'room': room, 'user': user, 'seq': read});
      case RoomSignal(:final room, :final user, :final kind, :final data):
        _emit('signal', {'room': room, 'user': user, 'kind': kind, 'data': data});
      case Unsubscribed(:final room, reason: 'removed'):
        _emit('removed', {'room': room});
      case Refused(:final cause):
        _emit('refused', {'code': cause.code});
      case Typing(:final room, :final users):
        final before = _typists[room] ?? [];
        _typists[room] = users;
        for (final user in {...before, ...users}.where((user) => before.contains(user) != users.contains(user))) {
          _emit('typing', {'room': room, 'user': user, 'on': users.contains(user)});
        }
      default:
    }
  }

  void _emit(String event, Json fields) => _write({'client': _name, 'event': event, ...fields});
}

Credentials _credentials(Json start) => switch (start) {
  {'token_url': final String url} => Credentials.token(() => _download(url)),
  {'name': final String name, 'password': final String password} => Credentials.password(name, password),
  _ => const Credentials.anonymous(),
};

Future<String> _download(String url) async {
  final response = await (await _http.getUrl(Uri.parse(url))).close();
  final body = await utf8.decodeStream(response);
  return response.statusCode == 200
      ? body
      : throw HttpException('the token route responded with ${response.statusCode}');
}

Json _header(RoomEvent event) => {
  'room': event.room,
  'seq': event.seq,
  'user': event.user,
  'at': event.at.millisecondsSinceEpoch,
};

Json _content(Message message) => {
  'text': message.text,
  'custom': ?message.custom,
  if (message.imported) 'imported': true,
  if (message.silent) 'silent': true,
};

Json _details(Message message) => {
  'edited': message.edited,
  'reactions': {for (final each in message.reactions) each.emoji: each.users},
  'counts': {for (final each in message.reactions) each.emoji: each.count},
};

void _write(Json line) => stdout.add(utf8.encode('${jsonEncode(line)}\n'));
