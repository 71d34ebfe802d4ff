// The immutable values that a screen binds to.

import '../events.dart';
import '../exception.dart';
import '../model.dart';
import '../notices.dart';

/// The user's conversations. A room that did not change is the same object as in the previous value.
class RoomList {
  const RoomList({this.rooms = const [], this.loading = false, this.hasMore = false, this.error});

  /// The most recently active first, without hidden rooms.
  final List<InboxRoom> rooms;

  /// True until there is a saved list, or the first page has arrived or failed.
  final bool loading;

  /// Whether `loadMoreRooms` may find further rooms.
  final bool hasMore;

  /// Why the latest request failed. The client retries a temporary error.
  final HubbubException? error;
}

/// What a conversation's screen shows. A message that did not change is the same object as in the previous value.
class Timeline {
  const Timeline({
    required this.room,
    this.messages = const [],
    this.pending = const [],
    this.authors = const {},
    this.receipts = const {},
    this.receiptCounts = const {},
    this.typing = const [],
    this.loading = false,
    this.hasOlder = false,
    this.loadingOlder = false,
    this.error,
  });

  final String room;

  /// Oldest first, without deleted ones. The user's edits, deletions and reactions apply before the server confirms them.
  final List<Message> messages;

  /// The user's messages that follow [messages]. Each moves there, with the same `cmid`, once it is stored.
  final List<PendingMessage> pending;

  /// Display names by user ID. A new author's name arrives shortly after their message.
  final Map<String, String> authors;

  /// How far the other members have read, by user ID.
  final Map<String, Receipt> receipts;

  /// In a room of over 100 members, how many have read each of the user's recent messages, by `seq`.
  final Map<int, ReceiptCounts> receiptCounts;

  /// Up to three other users who are typing.
  final List<String> typing;

  /// True until the server has confirmed [messages], and while missed ones are fetched. Saved ones are listed meanwhile.
  final bool loading;

  /// Whether `loadOlder` may find further messages.
  final bool hasOlder;
  final bool loadingOlder;

  /// Why the latest request failed. The code is `not_found` while the user is not a member of the room.
  final HubbubException? error;
}

/// A message of the user's that is not in the room's history yet.
class PendingMessage {
  const PendingMessage({
    required this.cmid,
    required this.text,
    this.reply,
    this.thread,
    this.custom,
    this.attachments = const [],
    this.error,
  });

  /// Pass it to `withdraw` to remove the message.
  final String cmid;
  final String text;
  final int? reply;
  final int? thread;
  final Map<String, Object?>? custom;
  final List<Attachment> attachments;

  /// Why the server refused the message. It then stays listed until it is withdrawn or the client closes.
  final HubbubException? error;
}
