// Keeps the pinned messages of subscribed rooms, and reports each change. Performs no I/O.

import 'dart:collection';

import 'events.dart';
import 'message_log.dart';
import 'notices.dart';
import 'wire.dart';

/// As many as a snapshot holds.
const _pinsMax = 50;

/// A message, with the changes up to `head` applied.
typedef _Pin = ({Message message, int head});

final class PinLists {
  PinLists(this._report);

  final void Function(Notice) _report;
  final _rooms = <String, SplayTreeMap<int, _Pin>>{};

  void snapshot(Json frame) {
    _rooms[frame.room] = SplayTreeMap();
    _add(frame, frame.list('pins'));
  }

  void pinned(Json frame) => _add(frame, [frame.get('message')]);

  void retain(bool Function(String room) isViewed) => _rooms.removeWhere((room, _) => !isViewed(room));

  void event(RoomEvent event) {
    final pins = _rooms[event.room];
    if (pins == null) return;
    bool affects(int target) => event.seq > (pins[target]?.head ?? event.seq);
    switch (event) {
      case MessageEdited(:final target, :final text, :final custom) when affects(target):
        final message = pins[target]!.message.copyWith(text: text, custom: custom, edited: text == null ? null : true);
        pins[target] = (message: message, head: event.seq);
      case MessageDeleted(:final target) when affects(target):
      case OtherEvent(body: {'pin': {'target': final int target, 'on': false}}) when affects(target):
        pins.remove(target);
      case HistoryDropped(:final through):
        pins.removeWhere((seq, _) => seq <= through);
      default:
        return;
    }
    _publish(event.room, pins.values);
  }

  void _add(Json frame, List<Json> entries) {
    final pins = _rooms[frame.room];
    if (pins == null) return;
    for (final entry in entries) {
      if (readViewerEntry(entry) case final message?) {
        pins[message.seq] = (message: message.copyWith(pinned: true), head: frame.head);
      }
      if (pins.length > _pinsMax) pins.remove(pins.firstKey());
    }
    _publish(frame.room, pins.values);
  }

  void _publish(String room, Iterable<_Pin> pins) => _report(Pins(room, [for (final pin in pins) pin.message]));
}
