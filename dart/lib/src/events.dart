// The entries of a room's ordered history.

import 'model.dart';
import 'wire.dart';

/// A message, or a change to a room or its messages.
sealed class RoomEvent {
  RoomEvent._(Json event)
    : room = event.room,
      seq = event.seq,
      ordinal = event.get('ordinal'),
      storedAt = event.time('at'),
      user = event.get('user'),
      cmid = event.get('cmid');

  final String room;

  /// The event's position in its room.
  final int seq;

  /// The number of messages in the room up to and including this event.
  final int ordinal;

  /// When the server stored the event.
  final DateTime storedAt;

  /// The time to display: [storedAt], or the original time of an imported message.
  DateTime get at => storedAt;

  /// The ID of the user who caused the event.
  final String user;

  /// The ID of the request that caused the event, as in [PendingSend].
  final String cmid;
}

final class Message extends RoomEvent {
  Message._(super.event, Json body)
    : text = body.get<String?>('text') ?? '',
      reply = body.get('reply'),
      thread = body.get<Json?>('thread')?.get('root'),
      custom = body.get('custom'),
      attachments = body.list<Json>('attachments').map(Attachment.fromJson).toList(),
      encrypted = body['encrypted'] != null,
      silent = body['silent'] == true,
      _originalTime = body.get<Json?>('origin')?.time('at'),
      super._();

  /// Markdown. It can be empty if there are attachments or custom data.
  final String text;

  /// The `seq` of the message that this one answers.
  final int? reply;

  /// The `seq` of the first message of this one's thread.
  final int? thread;
  final Map<String, Object?>? custom;
  final List<Attachment> attachments;

  /// Whether the content is end-to-end encrypted, in which case this package cannot read it.
  final bool encrypted;

  /// Whether the backend sent it without an unread count or a notification.
  final bool silent;
  final DateTime? _originalTime;

  /// Whether it comes from another system's history. A bot should not answer it.
  bool get imported => _originalTime != null;

  @override
  DateTime get at => _originalTime ?? storedAt;
}

/// The message whose `seq` is [target] has a new [text] or new [custom] data. A null field is unchanged.
final class MessageEdited extends RoomEvent {
  MessageEdited._(super.event, Json body)
    : target = body.get('target'),
      text = body.get('text'),
      custom = body.get('custom'),
      super._();

  final int target;
  final String? text;
  final Map<String, Object?>? custom;
}

final class MessageDeleted extends RoomEvent {
  MessageDeleted._(super.event, Json body) : target = body.get('target'), reason = body.get('reason'), super._();

  final int target;

  /// Only a moderator or the server gives one.
  final String? reason;
}

final class ReactionChanged extends RoomEvent {
  ReactionChanged._(super.event, Json body)
    : target = body.get('target'),
      emoji = body.get('emoji'),
      on = body.get('on'),
      super._();

  final int target;
  final String emoji;

  /// Whether the reaction was added.
  final bool on;
}

/// The room was created, or a member joined, left or changed their role.
final class MembersChanged extends RoomEvent {
  MembersChanged._(super.event, List<Json> members)
    : roles = {for (final member in members) member.get('user'): member.get('role')},
      super._();

  /// The new roles by user ID, with null for a user who is no longer a member.
  final Map<String, String?> roles;
}

/// Retention removed every message up to the `seq` [through], without a [MessageDeleted] for each.
final class HistoryDropped extends RoomEvent {
  HistoryDropped._(super.event, Json body) : through = body.get('through'), super._();

  final int through;
}

/// Any other event, such as a pin, an erased message or a kind that a newer server has added.
final class OtherEvent extends RoomEvent {
  OtherEvent._(super.event) : body = event['body'], super._();

  /// As the protocol reference describes it.
  final Object? body;
}

/// A page of a room's messages.
final class HistoryPage {
  const HistoryPage({
    required this.room,
    required this.messages,
    required this.before,
    this.authors = const {},
    this.reactions = const {},
  });

  final String room;

  /// Oldest first, with edits applied and without deleted messages.
  final List<Message> messages;

  /// The position of the next older page, or null at the start of the room.
  final int? before;

  /// Display names by user ID.
  final Map<String, String> authors;

  /// By a message's `seq`, the number of users for each emoji.
  final Map<int, Map<String, int>> reactions;
}

RoomEvent readEvent(Json event) => switch (event['body']) {
  {'message': final Json body} => Message._(event, body),
  {'edit': final Json body} || {'edit_custom': final Json body} => MessageEdited._(event, body),
  {'delete': final Json body} => MessageDeleted._(event, body),
  {'react': final Json body} => ReactionChanged._(event, body),
  {'created': final Json body} => MembersChanged._(event, body.list('members')),
  {'member': final Json body} => MembersChanged._(event, [body]),
  {'history_dropped': final Json body} => HistoryDropped._(event, body),
  _ => OtherEvent._(event),
};

/// Reads a `messages`, `viewer_page` or `snapshot` frame.
HistoryPage readHistory(Json page) {
  final events = [
    ...page.list<Json>('events'),
    for (final entry in page.list<Json>('messages')) entry.get<Json>('event'),
    ...page.list<Json>('marks'),
  ];
  final posts = <int, ({Json event, Json body})>{};
  final reactions = page.totals;
  var reachesStart = page.get<int>('from') <= 1;
  for (final event in events) {
    switch (readEvent(event)) {
      case Message(:final seq, :final ordinal):
        posts[seq] = (event: event, body: {...event.get<Json>('body').get<Json>('message')});
        reachesStart |= ordinal == 1;
      // Marks hold only the latest change of each kind, so their order does not matter.
      case MessageEdited(:final target, :final text, :final custom):
        posts[target]?.body.addAll({'text': ?text, 'custom': ?custom});
      case MessageDeleted(:final target):
        posts.remove(target);
      case ReactionChanged(:final target, :final emoji, on: true):
        (reactions[target] ??= {}).update(emoji, (count) => count + 1, ifAbsent: () => 1);
      default:
    }
  }
  return HistoryPage(
    room: page.room,
    messages: [for (final (:event, :body) in posts.values) Message._(event, body)],
    before: reachesStart ? null : page.get('from'),
    authors: page.authors,
    reactions: reactions,
  );
}
