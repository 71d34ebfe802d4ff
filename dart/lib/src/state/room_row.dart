// One room of the list, and how events and read markers change it. Performs no I/O.

import 'dart:math';

import '../marks.dart';
import '../model.dart';
import '../wire.dart';

/// The server's counts stop here.
const _unreadMax = 1000;

/// How many unread messages a row remembers one by one.
const _countedMax = 100;

/// A change returns null if only the server knows its result.
final class RoomRow {
  /// Reads a room of an inbox page.
  RoomRow(Json json) : this._(json, json.head, const []);

  RoomRow._(this.json, this._countedAfter, this._counted) : value = InboxRoom.fromJson(json);

  final Json json;
  final InboxRoom value;

  /// [_counted] lists every unread message above this `seq`.
  final int _countedAfter;
  final List<int> _counted;

  int get head => json.head;

  int get _readSeq => json.get('read_seq');

  /// The user whose name the preview lacks.
  String? get unnamedAuthor => value.lastAuthor == null ? value.lastMessage?.user : null;

  RoomRow withAuthor(String name) => _with({
    'last_message': {
      ...json.get<Json>('last_message'),
      'author': {'display': name},
    },
  });

  RoomRow? afterEvent(Json event, String? me) {
    if (event.seq <= head) return this;
    if (event.seq > head + 1) return null;
    final next = {'head': event.seq, 'ordinal': event['ordinal'], 'at': event['at']};
    final last = json.get<Json?>('last_message');
    final target = targetOf(event);
    return switch (event['body']) {
      {'message': final Json message} => _afterMessage(event, message, next, isOwn: event['user'] == me),
      {'edit': {'text': final text}} when last != null && target == last.seq => _with({
        ...next,
        'last_message': {...last, 'text': text, 'edited_at': event['at']},
      }),
      // The edit may give text to a newer message that had only custom data.
      {'edit': _} when target! > (last?.seq ?? 0) => null,
      _ when target == null || target == last?.seq => null,
      {'delete': _} => _afterDeletion(target, next),
      _ => _with(next),
    };
  }

  /// [marker] has the user's new `seq`, `ordinal` and `unread_from`.
  RoomRow? afterRead(Json marker) {
    if (marker['unread_from'] != null) return marker['unread_from'] == json['unread_from'] ? this : null;
    if (marker.seq <= _readSeq && json['unread_from'] == null) return this;
    final seq = max(marker.seq, _readSeq);
    final isAllRead = marker.get<int>('ordinal') >= json.get<int>('ordinal');
    if (!isAllRead && seq < _countedAfter && value.unread > _counted.length) return null;
    final counted = _counted.where((each) => each > seq).toList();
    return RoomRow._({...json, 'read_seq': seq, 'unread_from': null, 'unread': counted.length}, _countedAfter, counted);
  }

  RoomRow? _afterMessage(Json event, Json message, Json next, {required bool isOwn}) {
    if (message['origin'] != null) return null;
    final text = message.get<String?>('text') ?? '';
    final isCustomOnly = message['custom'] != null && text.isEmpty && message.list<Json>('attachments').isEmpty;
    final author = event['user'] == value.lastMessage?.user ? value.lastAuthor : value.participants[event['user']];
    final changes = {
      ...next,
      if (!isCustomOnly)
        'last_message': {
          'seq': event.seq,
          'user': event['user'],
          'at': event['at'],
          'text': text,
          if (author != null) 'author': {'display': author},
        },
    };
    if (isOwn || message['silent'] == true || event.seq <= _readSeq) return _with(changes);
    final isFull = _counted.length == _countedMax;
    return RoomRow._(
      {...json, ...changes, 'unread': min(value.unread + 1, _unreadMax)},
      isFull ? _counted.first : _countedAfter,
      [..._counted.skip(isFull ? 1 : 0), event.seq],
    );
  }

  RoomRow? _afterDeletion(int target, Json next) {
    if (json['unread_from'] != null || value.unread == _unreadMax) return null;
    if (_counted.contains(target)) {
      return RoomRow._({...json, ...next, 'unread': value.unread - 1}, _countedAfter, [..._counted]..remove(target));
    }
    final mayBeCounted = target > _readSeq && target <= _countedAfter && value.unread > _counted.length;
    return mayBeCounted ? null : _with(next);
  }

  RoomRow _with(Json changes) => RoomRow._({...json, ...changes}, _countedAfter, _counted);
}
