// Runs the TypeScript SDK's vectors for timelines and rows, which web/sdk/test/state-vectors.test.ts describes.

import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:hubbub/hubbub.dart';
import 'package:hubbub/src/delivery.dart';
import 'package:hubbub/src/message_log.dart';
import 'package:hubbub/src/state/room_row.dart';
import 'package:hubbub/src/state/sorted_rooms.dart';
import 'package:hubbub/src/state/unconfirmed.dart';
import 'package:hubbub/src/wire.dart';

import 'support.dart';

void main(List<String> arguments) {
  final vectors = decode(File(arguments.single).readAsStringSync());
  for (final vector in vectors.list<Json>('timelines')) {
    final log = _logOf(vector);
    final restored = MessageLog(decode(jsonEncode(log.toJson(200))), 'me');
    for (final each in [log, restored]) {
      expect([vector['name'], _listed(each, vector.list('pending'))], [vector['name'], vector['expected']]);
    }
  }
  for (final vector in vectors.list<Json>('rows')) {
    expect([vector['name'], _rowAfter(vectors.get('row'), vector.list('steps'))], [vector['name'], vector['expected']]);
  }
  _checkOrder(vectors.get('row'));
  _checkTotals();
  _checkRemovalAfterGap();
}

void _checkRemovalAfterGap() {
  final delivery = Delivery(null, () {});
  final rooms = [
    {'room': 'a', 'head': 2},
  ];
  delivery.ready({'installation': 'first', 'user': 'me', 'rooms': rooms}, null);
  delivery.gap('a', 9);
  final body = {
    'member': {'user': 'me', 'role': null},
  };
  delivery.event(
    RoomEvent.fromJson({'room': 'a', 'seq': 10, 'ordinal': 0, 'at': 0, 'user': 'u', 'cmid': 'c', 'body': body}),
  );
  expect([delivery.queue.single.seq, delivery.isMember('a'), delivery.nextFetch()], [10, false, null]);
}

/// A popular message stays small, and its count is exact unless it is listed as estimated.
void _checkTotals() {
  final all = <int, Json>{};
  Json react(String user, {bool on = true}) => _append(all, {
    'user': user,
    'body': {
      'react': {'target': 1, 'emoji': '👍', 'on': on},
    },
  });
  Json totals(int count) => {
    'seq': 1,
    'as_of': all.length,
    'totals': [
      {
        'emoji': '👍',
        'count': count,
        'users': ['user 0'],
        'own': true,
      },
    ],
  };
  void check(MessageLog log, int count, {required bool isOwn, required bool isExact}) {
    for (final each in [log, MessageLog(decode(jsonEncode(log.toJson(200))), 'me')]) {
      final reaction = each.messages.single.reactions.single;
      expect([reaction.count, reaction.users.contains('me'), each.estimated.isEmpty], [count, isOwn, isExact]);
      expect(reaction.users.length < 250, true);
    }
  }

  final message = _append(all, {
    'user': 'ben',
    'body': {
      'message': {'text': 'news'},
    },
  });
  final marks = [for (var n = 0; n < 499; n++) react('user $n'), react('nobody', on: false), react('me')];
  final page = {
    'from': 1,
    'head': all.length,
    'events': [message],
  };
  check(MessageLog({...page, 'marks': marks}, 'me'), 500, isOwn: true, isExact: true);

  final log = MessageLog({
    ...page,
    'reactions': [totals(500)],
  }, 'me');
  [react('me'), react('user 0'), react('me', on: false), react('me', on: false)].forEach(log.add);
  check(log, 499, isOwn: false, isExact: true);
  log
    ..add(react('me'))
    ..add(react('user 7'));
  check(log, 501, isOwn: true, isExact: false);
  log.setTotals([totals(500)]);
  check(log, 500, isOwn: true, isExact: true);
  for (var n = 500; n < 1000; n++) {
    log.add(react('user $n'));
  }
  check(log, 1000, isOwn: true, isExact: false);
}

Json _append(Map<int, Json> events, Json draft) {
  final seq = draft.get<int?>('seq') ?? events.length + 1;
  final event = events[seq] = {'room': 'room', 'seq': seq, 'ordinal': 0, 'at': seq, 'cmid': 'cmid-$seq', ...draft};
  return event..['ordinal'] = events.values.map(RoomEvent.fromJson).whereType<Message>().length;
}

MessageLog _logOf(Json vector) {
  final all = <int, Json>{};
  for (final draft in vector.list<Json>('journal')) {
    _append(all, draft);
  }
  Json page(Json step) => {
    ...step,
    'events': [for (var seq = step.get<int>('from'); seq <= step.get<int>('to'); seq++) all[seq]],
    'marks': [for (final seq in step.list<int>('marks')) all[seq]],
  };
  final [first, ...steps] = vector.list<Object>('steps');
  final log = MessageLog(page(first as Json), 'me');
  for (final step in steps) {
    step is Json ? log.addOlder(page(step)) : log.add(all[step]!);
  }
  return log;
}

List<Json> _listed(MessageLog log, List<Json> pending) {
  final unconfirmed = Unconfirmed((_) => log.through, (_) {});
  for (final request in pending) {
    final MapEntry(key: type, value: content) = request.get<Json>('act').entries.single;
    final cmid = request.get<String?>('cmid') ?? newId();
    final send = (room: 'room', cmid: cmid, type: type, content: content as Json, seq: Completer<int>().future);
    unconfirmed.add(send, isStored: false);
  }
  return [
    for (final message in log.withChanges(unconfirmed.changes('room', 'me')))
      {
        'seq': message.seq,
        'text': message.text,
        'custom': ?message.custom,
        if (message.edited) 'edited': true,
        if (message.pinned) 'pinned': true,
        if (message.reactions.isNotEmpty)
          'reactions': [
            for (final each in message.reactions) {'emoji': each.emoji, 'users': each.users},
          ],
      },
    for (final post in unconfirmed.posts('room', 'me', log)) {'seq': null, 'text': post.text},
  ];
}

Json? _rowAfter(Json start, List<Json> steps) {
  final all = <int, Json>{};
  _append(all, {
    'user': 'ben',
    'body': {
      'message': {'text': 'first'},
    },
  });
  RoomRow? row = RoomRow(start);
  for (final step in steps) {
    row = step['read'] == null ? row?.afterEvent(_append(all, step), 'me') : row?.afterRead(all[step['read']]!);
  }
  return row == null ? null : {'preview': row.value.lastMessage?.text, 'unread': row.value.unread};
}

/// After random moves and removals, the list equals a sorted one, and so does each earlier version.
void _checkOrder(Json row) {
  final random = Random(1);
  final rooms = <String, InboxRoom>{};
  final versions = <SortedRooms, List<InboxRoom>>{};
  var sorted = SortedRooms();
  for (var step = 0; step < 500; step++) {
    final id = '${random.nextInt(60)}';
    if (rooms.remove(id) case final previous?) sorted = sorted.excluding(previous);
    final room = InboxRoom.fromJson({...row, 'room': id, 'at': random.nextInt(30)});
    if (step % 5 > 0) sorted = sorted.including(rooms[id] = room);
    versions[sorted] = rooms.values.toList()
      ..sort((a, b) => a.at == b.at ? b.id.compareTo(a.id) : b.at.compareTo(a.at));
  }
  versions.forEach(
    (actual, expected) => expect(actual.map((room) => room.id).join(' '), expected.map((room) => room.id).join(' ')),
  );
}
