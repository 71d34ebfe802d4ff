// What the client reports besides a room's history.

import 'events.dart';
import 'exception.dart';
import 'model.dart';
import 'wire.dart';

/// A notification that is not stored, and is not replayed after a reconnect.
sealed class Notice {}

/// Repeats every 3 s while users type. Clear the indicator after 6 s without one.
final class Typing implements Notice {
  const Typing(this.room, this.users);

  final String room;

  /// Up to three other users. Empty when typing has ended.
  final List<String> users;
}

/// A member, possibly the signed-in user, has [read] or been [delivered] a room up to a `seq`. Keep the highest of each.
final class Receipt implements Notice {
  const Receipt(this.room, this.user, {required this.read, required this.delivered});

  final String room;
  final String user;
  final int read;
  final int delivered;
}

/// How many members have read and received one of the user's messages, in a room of over 100 members.
final class ReceiptCounts implements Notice {
  const ReceiptCounts(this.room, this.seq, {required this.read, required this.delivered});

  final String room;
  final int seq;
  final int read;
  final int delivered;
}

/// The status of a watched user.
final class Presence implements Notice {
  const Presence(this.user, this.status, {this.lastSeen});

  final String user;
  final PresenceStatus status;
  final DateTime? lastSeen;
}

/// The number of a room's members who are connected.
final class OnlineCount implements Notice {
  const OnlineCount(this.room, this.count);

  final String room;
  final int count;
}

/// Application-defined data.
final class RoomSignal implements Notice {
  const RoomSignal(this.room, this.user, this.kind, this.data);

  final String room;

  /// The sender, or null for the backend and the server. Check it, because members choose [kind] freely.
  final String? user;
  final String kind;
  final String data;
}

/// Display names by user ID, in a subscribed room.
final class Authors implements Notice {
  const Authors(this.room, this.names);

  final String room;
  final Map<String, String> names;
}

/// Replaces the reactions of some messages in a subscribed room.
final class ReactionTotals implements Notice {
  const ReactionTotals(this.room, this.reactions, {this.completeFrom});

  final String room;

  /// By a message's `seq`, the number of users for each emoji.
  final Map<int, Map<String, int>> reactions;

  /// If set, as after a reconnect, a message from this `seq` on that [reactions] omits has none.
  final int? completeFrom;
}

/// Replaces the pinned messages of a subscribed room.
final class Pins implements Notice {
  const Pins(this.room, this.messages);

  final String room;

  /// Up to 50, oldest first, with edits applied.
  final List<Message> messages;
}

/// The number of connections that subscribe to an open room.
final class ViewerCount implements Notice {
  const ViewerCount(this.room, this.count);

  final String room;
  final int count;
}

/// No further events of the room will arrive: the server ended a subscription or refused to restore it, or the user
/// lost the room while the client was not connected. A connected client gets a [MembersChanged] for that instead.
final class Unsubscribed implements Notice {
  const Unsubscribed(this.room, this.reason);

  final String room;

  /// `removed` for a lost room, which includes a deleted one. Otherwise `banned`, `closed` or an error code.
  final String reason;
}

/// The server holds a different data set, as after a restore. Discard all stored messages.
final class DataReset implements Notice {
  const DataReset();
}

/// A connection attempt, a callback or a background request failed, and the client will retry it.
final class Retrying implements Notice {
  const Retrying(this.cause);

  final HubbubException cause;
}

/// The server refused a frame that has no response, such as a signal. The client does not send it again.
final class Refused implements Notice {
  const Refused(this.cause);

  final HubbubException cause;
}

/// The notices in a frame for the user [me].
List<Notice> readNotices(String type, Json body, String? me) => switch (type) {
  'typing' => [Typing(body.room, body.list<String>('users')..remove(me))],
  'read' => [
    for (final mark in body.list<Json>('marks'))
      Receipt(body.room, mark.get('user'), read: mark.seq, delivered: mark.get('delivered')),
  ],
  'read_counts' => [
    for (final count in body.list<Json>('counts'))
      ReceiptCounts(body.room, count.seq, read: count.get('read'), delivered: count.get('delivered')),
  ],
  'presence' => [
    for (final entry in body.list<Json>('users'))
      if (PresenceStatus.values.asNameMap()[entry['status']] case final status?)
        Presence(entry.get('user'), status, lastSeen: entry['last_seen'] == null ? null : entry.time('last_seen')),
  ],
  'online' => [OnlineCount(body.room, body.get('count'))],
  'signal' => [
    RoomSignal(body.room, body['user'] == systemUser ? null : body.get('user'), body.get('kind'), body.get('data')),
  ],
  'error' => [Refused(readError(body))],
  'authors' => [Authors(body.room, body.authors)],
  'reaction_totals' => [ReactionTotals(body.room, body.totals)],
  'viewers' => [ViewerCount(body.room, body.get('count'))],
  'pinned' => [
    Authors(body.room, body.authors),
    ReactionTotals(body.room, readTotals([body.get('totals')])),
  ],
  'snapshot' => [
    Authors(body.room, body.authors),
    ReactionTotals(body.room, {
      for (final pin in body.list<Json>('pins')) pin.get<Json>('event').seq: {},
      ...body.totals,
    }, completeFrom: body.get('totals_from')),
    ViewerCount(body.room, body.get('viewers')),
  ],
  _ => const [],
};
