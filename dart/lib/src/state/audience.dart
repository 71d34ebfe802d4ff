// Who is typing in a room, and how far its members have read.

import 'dart:async';
import 'dart:math';

import '../notices.dart';
import '../wire.dart';

/// The server repeats `typing` every 3 s, and the frame that ends it can be lost.
const _typingExpiry = Duration(seconds: 6);

/// The server counts receipts for a room's latest 200 messages.
const _countsMax = 200;

final class Audience {
  Audience(this._room, this._onChange);

  final String _room;
  final void Function() _onChange;
  final receipts = <String, Receipt>{};
  final counts = <int, ReceiptCounts>{};
  List<String> typing = const [];
  Timer? _typingTimer;

  void setTyping(List<String> users) {
    _typingTimer?.cancel();
    if (users.isNotEmpty) _typingTimer = Timer(_typingExpiry, () => setTyping(const []));
    if (users.join() == typing.join()) return;
    typing = List.unmodifiable(users);
    _onChange();
  }

  /// A message ends its author's typing.
  void posted(String user) {
    if (typing.contains(user)) typing = List.unmodifiable(typing.where((each) => each != user));
  }

  /// Takes the marks of a `read` frame, or the entries of a page of receipts.
  void addReceipts(Iterable<Json> marks) {
    for (final mark in marks) {
      final user = mark.get<String>('user');
      final read = max(mark.seq, receipts[user]?.read ?? 0);
      final delivered = [read, mark.get<int>('delivered'), receipts[user]?.delivered ?? 0].reduce(max);
      receipts[user] = Receipt(_room, user, read: read, delivered: delivered);
    }
    _onChange();
  }

  void addCounts(List<Json> entries) {
    for (final entry in entries) {
      final read = max(entry.get<int>('read'), counts[entry.seq]?.read ?? 0);
      final delivered = max(entry.get<int>('delivered'), counts[entry.seq]?.delivered ?? 0);
      counts[entry.seq] = ReceiptCounts(_room, entry.seq, read: read, delivered: delivered);
      if (counts.length > _countsMax) counts.remove(counts.keys.reduce(min));
    }
    _onChange();
  }

  void clear() {
    receipts.clear();
    counts.clear();
    setTyping(const []);
  }

  List<Json> toJson() => [
    for (final Receipt(:user, :read, :delivered) in receipts.values)
      {'user': user, 'seq': read, 'delivered': delivered},
  ];
}
