// The loaded rows of the room list: by ID, in order, and in groups that are saved separately. Performs no I/O.

import '../exception.dart';
import '../wire.dart';
import 'room_row.dart';
import 'sorted_rooms.dart';

/// A room stays in its group, so a message rewrites this many rooms however long the list is.
const _groupSize = 50;

final class RoomTable {
  RoomTable(this._onChange);

  final void Function(int group) _onChange;
  final _groups = <Map<String, RoomRow>>[];
  final _groupOf = <String, int>{};
  SortedRooms sorted = SortedRooms();

  int get groupCount => _groups.length;

  RoomRow? operator [](String id) => _groupOf[id] == null ? null : _groups[_groupOf[id]!][id];

  void put(RoomRow row) {
    final id = row.value.id;
    final previous = this[id];
    if (previous == row) return;
    sorted = (previous == null ? sorted : sorted.excluding(previous.value)).including(row.value);
    final group = _groupOf[id] ??= _groupWithSpace();
    _groups[group][id] = row;
    _onChange(group);
  }

  void remove(String id) {
    final group = _groupOf.remove(id);
    if (group == null) return;
    sorted = sorted.excluding(_groups[group].remove(id)!.value);
    _onChange(group);
  }

  Json groupToJson(int group) => {
    'rooms': [for (final row in _groups[group].values) row.json],
  };

  /// Adds the next saved group.
  void restoreGroup(Json saved) {
    final group = <String, RoomRow>{};
    for (final row in saved.list<Json>('rooms').map(RoomRow.new)) {
      // After an interrupted save, a room that left the list and returned can be in two groups.
      if (_groupOf.containsKey(row.value.id)) throw badResponse;
      _groupOf[row.value.id] = _groups.length;
      group[row.value.id] = row;
      sorted = sorted.including(row.value);
    }
    _groups.add(group);
  }

  void clear() {
    _groups.clear();
    _groupOf.clear();
    sorted = SortedRooms();
  }

  int _groupWithSpace() {
    final index = _groups.indexWhere((group) => group.length < _groupSize);
    if (index < 0) _groups.add({});
    return index < 0 ? _groups.length - 1 : index;
  }
}
