// A run of one room's messages without a hole, with their changes applied. Performs no I/O.

import 'dart:collection';
import 'dart:math';

import 'events.dart';
import 'marks.dart';
import 'wire.dart';

/// Holds the undeleted messages in `from..=through`. Pages and events can repeat, and arrive in any order.
final class MessageLog {
  /// Starts with a `messages`, `viewer_page` or `snapshot` frame, or with the result of [toJson].
  MessageLog(Json page) : from = page.get('from'), through = page.get<int?>('to') ?? page.head {
    addOlder(page);
  }

  final _messages = SplayTreeMap<int, Message>();

  /// Also for messages that are not held, because a page that is on its way can be older than the marks.
  final _marks = <int, Marks>{};

  /// Retention has removed the messages up to here.
  int _floor = 0;
  int from;
  int through;

  Iterable<Message> get messages => _messages.values;

  int get length => _messages.length;

  bool get hasOlder => from > _floor + 1 && messages.firstOrNull?.ordinal != 1;

  /// Adds the page that ends before [from].
  void addOlder(Json page) {
    from = min(from, page.get('from'));
    page.list<Json>('messages').map(readViewerEntry).nonNulls.forEach(_put);
    [...page.list<Json>('events'), ...page.list<Json>('marks')].forEach(_apply);
  }

  /// A message after a hole is left out, but a change applies at once.
  void add(Json event) {
    if (event.seq <= through) return;
    if (event.seq == through + 1) through++;
    _apply(event);
  }

  /// The messages as they will be once the server has stored [changes].
  List<Message> withChanges(Iterable<Json> changes) {
    final changed = <int, Marks>{};
    for (final event in changes) {
      if (targetOf(event) case final target?) (changed[target] ??= Marks(_marks[target])).add(event);
    }
    return List.unmodifiable([
      for (final message in messages)
        if (changed[message.seq]?.isDeleted != true) changed[message.seq]?.applyTo(message) ?? message,
    ]);
  }

  /// Forgets all but the newest [count] messages, and the marks of the others. No page may be on its way.
  void trim(int count) {
    while (length > count) {
      from = _messages.remove(_messages.firstKey())!.seq + 1;
    }
    _marks.removeWhere((target, _) => target < from);
  }

  /// The newest [count] messages as a page, which has nothing of deleted messages or of text that an edit replaced.
  Json toJson(int count) {
    final kept = messages.skip(max(0, length - count)).toList();
    return {
      'from': length > count ? kept.first.seq : max(from, _floor + 1),
      'to': through,
      'events': [for (final message in kept) message.toJson()],
      'marks': [for (final message in kept) ...?_marks[message.seq]?.events],
    };
  }

  void _apply(Json event) {
    switch (event['body']) {
      case {'message': _}:
        if (event.seq >= from && event.seq <= through) _put(Message.fromJson(event));
      case {'history_dropped': {'through': final int floor}}:
        _floor = max(_floor, floor);
        _messages.removeWhere((seq, _) => seq <= floor);
        _marks.removeWhere((seq, _) => seq <= floor);
      default:
        if (targetOf(event) case final target?) {
          (_marks[target] ??= Marks()).add(event);
          if (_messages.remove(target) case final message?) _put(message);
        }
    }
  }

  void _put(Message message) {
    final marks = _marks[message.seq];
    if (message.seq <= _floor || marks?.isDeleted == true) return;
    _messages[message.seq] ??= marks?.applyTo(message) ?? message;
  }
}

/// A message as viewers get it, with its edits already applied.
Message? readViewerEntry(Json entry) => switch (RoomEvent.fromJson(entry.get('event'))) {
  final Message message => message.copyWith(edited: entry['edited_at'] != null),
  _ => null,
};

/// Reads a `messages`, `viewer_page` or `snapshot` frame.
HistoryPage readHistory(Json page) {
  final log = MessageLog(page);
  return HistoryPage(
    room: page.room,
    messages: log.messages.toList(),
    before: log.hasOlder ? log.from : null,
    authors: page.authors,
    reactions: {
      for (final Message(:seq, :reactions) in log.messages)
        if (reactions.isNotEmpty) seq: {for (final (:emoji, :users) in reactions) emoji: users.length},
      ...page.totals,
    },
  );
}
