// An immutable sorted list whose changed copies share most of their memory: a treap.

import 'dart:collection';
import 'dart:math';

import '../model.dart';

/// A room's place in the server's order.
typedef Place = ({DateTime at, String id});

/// Whether [a] is listed after [b].
bool isOlder(Place a, Place b) => a.at == b.at ? a.id.compareTo(b.id) < 0 : a.at.isBefore(b.at);

extension RoomPlace on InboxRoom {
  Place get place => (at: at, id: id);
}

final _random = Random();

final class _Node {
  _Node(this.room, this.priority, this.newer, this.older) : size = _sizeOf(newer) + 1 + _sizeOf(older);

  final InboxRoom room;
  final double priority;
  final _Node? newer;
  final _Node? older;
  final int size;

  _Node withNewer(_Node? node) => _Node(room, priority, node, older);

  _Node withOlder(_Node? node) => _Node(room, priority, newer, node);
}

int _sizeOf(_Node? node) => node?.size ?? 0;

/// Changing or finding a room takes logarithmic time, so that a message does not copy the whole list.
final class SortedRooms extends ListBase<InboxRoom> {
  SortedRooms() : this._(null);

  SortedRooms._(this._root);

  final _Node? _root;

  SortedRooms including(InboxRoom room) => SortedRooms._(_insert(_root, room, _random.nextDouble()));

  SortedRooms excluding(InboxRoom room) => SortedRooms._(_remove(_root, room));

  @override
  int get length => _sizeOf(_root);

  @override
  InboxRoom operator [](int index) => _at(_root, IndexError.check(index, length, indexable: this));

  @override
  set length(int _) => throw UnsupportedError('the list of rooms cannot be changed');

  @override
  void operator []=(int _, InboxRoom _) => throw UnsupportedError('the list of rooms cannot be changed');
}

InboxRoom _at(_Node? node, int index) {
  final before = _sizeOf(node!.newer);
  if (index == before) return node.room;
  return index < before ? _at(node.newer, index) : _at(node.older, index - before - 1);
}

_Node _insert(_Node? node, InboxRoom room, double priority) {
  if (node == null) return _Node(room, priority, null, null);
  if (isOlder(room.place, node.room.place)) {
    final child = _insert(node.older, room, priority);
    return child.priority > node.priority ? child.withNewer(node.withOlder(child.newer)) : node.withOlder(child);
  }
  final child = _insert(node.newer, room, priority);
  return child.priority > node.priority ? child.withOlder(node.withNewer(child.older)) : node.withNewer(child);
}

_Node? _remove(_Node? node, InboxRoom room) {
  if (node == null) return null;
  if (node.room.id == room.id) return _join(node.newer, node.older);
  if (isOlder(room.place, node.room.place)) return node.withOlder(_remove(node.older, room));
  return node.withNewer(_remove(node.newer, room));
}

_Node? _join(_Node? newer, _Node? older) {
  if (newer == null || older == null) return newer ?? older;
  if (newer.priority > older.priority) return newer.withOlder(_join(newer.older, older));
  return older.withNewer(_join(newer, older.newer));
}
