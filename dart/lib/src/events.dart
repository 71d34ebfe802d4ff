// The entries of a room's ordered history.

import 'model.dart';
import 'wire.dart';

/// A message, or a change to a room or its messages.
sealed class RoomEvent {
  const RoomEvent._(this.room, this.seq, this.ordinal, this.storedAt, this.user, this.cmid);

  RoomEvent._read(Json event)
    : this._(event.room, event.seq, event.get('ordinal'), event.time('at'), event.get('user'), event.get('cmid'));

  /// Reads an event in the protocol's form, for example to make one in a test.
  factory RoomEvent.fromJson(Map<String, Object?> event) => switch (event['body']) {
    {'message': Json()} => Message.fromJson(event),
    {'edit': final Json body} || {'edit_custom': final Json body} => MessageEdited._(event, body),
    {'delete': final Json body} => MessageDeleted._(event, body),
    {'react': final Json body} => ReactionChanged._(event, body),
    {'created': final Json body} => MembersChanged._(event, body.list('members')),
    {'member': final Json body} => MembersChanged._(event, [body]),
    {'history_dropped': final Json body} => HistoryDropped._(event, body),
    _ => OtherEvent._(event),
  };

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

/// The reactions to a message with one emoji. `users` has the earliest of the `count` users, and the client's own user
/// if they are one. `HubbubClient.reactors` lists all.
typedef Reaction = ({String emoji, int count, List<String> users});

/// A user who has reacted to a message with an emoji.
typedef Reactor = ({String emoji, String user});

/// A message. In `events` it is as it was posted; in a page or a timeline, its later changes are applied.
class Message extends RoomEvent {
  const Message({
    required String room,
    required int seq,
    required String user,
    required DateTime storedAt,
    required this.text,
    int ordinal = 0,
    String cmid = nilId,
    this.reply,
    this.thread,
    this.custom,
    this.attachments = const [],
    this.encrypted = false,
    this.silent = false,
    this.edited = false,
    this.pinned = false,
    this.reactions = const [],
    DateTime? originalTime,
  }) : _originalTime = originalTime,
       super._(room, seq, ordinal, storedAt, user, cmid);

  /// Reads the result of [toJson], or a message event in the protocol's form.
  Message.fromJson(Map<String, Object?> json) : this._(json, json.get<Json>('body').get('message'));

  Message._(super.event, Json body)
    : text = body.get<String?>('text') ?? '',
      reply = body.get('reply'),
      thread = body.get<Json?>('thread')?.get('root'),
      custom = frozen(body.get('custom')),
      attachments = List.unmodifiable(body.list<Json>('attachments').map(Attachment.fromJson)),
      encrypted = body['encrypted'] != null,
      silent = body['silent'] == true,
      edited = event['edited'] == true,
      pinned = event['pinned'] == true,
      reactions = List.unmodifiable([
        for (final reaction in event.list<Json>('reactions'))
          (
            emoji: reaction.get<String>('emoji'),
            count: reaction.get<int?>('count') ?? reaction.list<String>('users').length,
            users: List<String>.unmodifiable(reaction.list<String>('users')),
          ),
      ]),
      _originalTime = body.get<Json?>('origin')?.time('at'),
      super._read();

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

  /// Whether the text was edited.
  final bool edited;
  final bool pinned;

  /// The oldest first. A viewer of an open room gets only counts, in [HistoryPage.reactions].
  final List<Reaction> reactions;
  final DateTime? _originalTime;

  /// Whether it comes from another system's history. A bot should not answer it.
  bool get imported => _originalTime != null;

  @override
  DateTime get at => _originalTime ?? storedAt;

  Message copyWith({
    String? text,
    Map<String, Object?>? custom,
    bool? edited,
    bool? pinned,
    List<Reaction>? reactions,
  }) => Message(
    room: room,
    seq: seq,
    user: user,
    storedAt: storedAt,
    text: text ?? this.text,
    ordinal: ordinal,
    cmid: cmid,
    reply: reply,
    thread: thread,
    custom: custom ?? this.custom,
    attachments: attachments,
    encrypted: encrypted,
    silent: silent,
    edited: edited ?? this.edited,
    pinned: pinned ?? this.pinned,
    reactions: reactions ?? this.reactions,
    originalTime: _originalTime,
  );

  Map<String, Object?> toJson() => {
    'room': room,
    'seq': seq,
    'ordinal': ordinal,
    'at': storedAt.millisecondsSinceEpoch,
    'user': user,
    'cmid': cmid,
    'body': {
      'message': {
        'text': text,
        'reply': ?reply,
        if (thread != null) 'thread': {'root': thread},
        'custom': ?custom,
        if (attachments.isNotEmpty) 'attachments': [for (final attachment in attachments) attachment.toJson()],
        if (encrypted) 'encrypted': true,
        if (silent) 'silent': true,
        if (imported) 'origin': {'at': at.millisecondsSinceEpoch},
      },
    },
    if (edited) 'edited': true,
    if (pinned) 'pinned': true,
    if (reactions.isNotEmpty)
      'reactions': [
        for (final (:emoji, :count, :users) in reactions) {'emoji': emoji, 'count': count, 'users': users},
      ],
  };
}

/// The message whose `seq` is [target] has a new [text] or new [custom] data. A null field is unchanged.
class MessageEdited extends RoomEvent {
  MessageEdited._(super.event, Json body)
    : target = body.get('target'),
      text = body.get('text'),
      custom = frozen(body.get('custom')),
      super._read();

  final int target;
  final String? text;
  final Map<String, Object?>? custom;
}

class MessageDeleted extends RoomEvent {
  MessageDeleted._(super.event, Json body) : target = body.get('target'), reason = body.get('reason'), super._read();

  final int target;

  /// Only a moderator or the server gives one.
  final String? reason;
}

class ReactionChanged extends RoomEvent {
  ReactionChanged._(super.event, Json body)
    : target = body.get('target'),
      emoji = body.get('emoji'),
      on = body.get('on'),
      super._read();

  final int target;
  final String emoji;

  /// Whether the reaction was added.
  final bool on;
}

/// The room was created, or a member joined, left or changed their role.
class MembersChanged extends RoomEvent {
  MembersChanged._(super.event, List<Json> members)
    : roles = {for (final member in members) member.get('user'): member.get('role')},
      super._read();

  /// The new roles by user ID, with null for a user who is no longer a member.
  final Map<String, String?> roles;
}

/// Retention removed every message up to the `seq` [through], without a [MessageDeleted] for each.
class HistoryDropped extends RoomEvent {
  HistoryDropped._(super.event, Json body) : through = body.get('through'), super._read();

  final int through;
}

/// Any other event, such as a pin, an erased message or a kind that a newer server has added.
class OtherEvent extends RoomEvent {
  OtherEvent._(super.event) : body = event['body'], super._read();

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
