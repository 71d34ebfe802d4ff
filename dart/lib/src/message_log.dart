// A run of one room's messages without a hole, with their changes applied. Performs no I/O.

import 'dart:collection';
import 'dart:math';

import 'events.dart';
import 'marks.dart';
import 'reactions.dart';
import 'wire.dart';

/// Holds the undeleted messages in `from..=through`. Pages and events can repeat, and arrive in any order.
final class MessageLog {
  /// Starts with a `messages`, `viewer_page` or `snapshot` frame, or with the result of [toJson]. The pages' reaction
  /// totals were counted for [_me].
  MessageLog(Json page, this._me) : from = page.get('from'), through = page.get<int?>('to') ?? page.head {
    addOlder(page);
  }

  final String? _me;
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
    final events = [...page.list<Json>('events'), ...page.list<Json>('marks')];
    setTotals([...page.list<Json>('reactions'), ..._longRuns(page, events)]);
    events.forEach(_apply);
  }

  /// Takes the `reactions` of a page, or of a request for totals.
  void setTotals(Iterable<Json> entries) {
    for (final entry in entries) {
      _change(entry.seq, (marks) => marks.isDeleted ? null : marks.reactions.setTotals(entry));
    }
  }

  /// The messages whose reaction counts need the server's totals to be exact again, the newest first.
  List<int> get estimated => [
    for (final MapEntry(key: seq, value: marks) in _marks.entries)
      if (marks.reactions.isEstimate && _messages.containsKey(seq)) seq,
  ]..sort((a, b) => b.compareTo(a));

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
      if (targetOf(event) case final target?) (changed[target] ??= Marks.of(_marks[target] ?? Marks(_me))).add(event);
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
      'marks': [for (final message in kept) ...?_marks[message.seq]?.eventsToJson(message.seq)],
      'reactions': [
        for (final Message(:seq) in kept)
          if (_marks[seq]?.reactions.totalsToJson() case final totals?) {'seq': seq, ...totals},
      ],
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
        if (targetOf(event) case final target?) _change(target, (marks) => marks.add(event));
    }
  }

  void _change(int target, void Function(Marks) change) {
    change(_marks[target] ??= Marks(_me));
    if (_messages.remove(target) case final message?) _put(message);
  }

  /// Totals for the messages to which a 0.6.0 node has sent more reactions than are kept singly.
  Iterable<Json> _longRuns(Json page, List<Json> events) sync* {
    final runs = <int, List<Json>>{};
    for (final event in events) {
      if (event['body'] case {'react': {'target': final int target}}) (runs[target] ??= []).add(event);
    }
    for (final MapEntry(key: seq, value: run) in runs.entries) {
      if (run.length > reactionEventsMax) yield {'seq': seq, ...Reactions.entryOf(run, page.head, _me)};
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
HistoryPage readHistory(Json page, [String? me]) {
  final log = MessageLog(page, me);
  return HistoryPage(
    room: page.room,
    messages: log.messages.toList(),
    before: log.hasOlder ? log.from : null,
    authors: page.authors,
    reactions: {
      for (final Message(:seq, :reactions) in log.messages)
        if (reactions.isNotEmpty) seq: {for (final reaction in reactions) reaction.emoji: reaction.count},
      ...page.totals,
    },
  );
}
