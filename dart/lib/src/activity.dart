// Tells each connection what the user sees and does: shown rooms, watched users, typing, receipts and read markers.

import 'dart:async';

import 'exception.dart';
import 'scope.dart';
import 'socket.dart';
import 'wire.dart';

const shownMax = 32;

final class Activity {
  final _markers = <String, Json>{};
  final _delivered = <String, int>{};
  final _sinceTyping = Stopwatch()..start();
  List<String>? _shown;
  List<String> _timelines = [];
  List<String> _watched = [];
  String? _typingIn;
  Timer? _receiptTimer;
  Socket? _socket;

  void connected(Socket socket, List<Json> rooms) {
    _socket = socket;
    if (_shown case final rooms?) show(rooms);
    if (_watched.isNotEmpty) watch(_watched);
    sendReceipts();
    // A node that crashes can lose the latest read markers.
    for (final state in rooms) {
      final marker = _markers[state.room];
      if (marker != null && marker.seq > state.get<int>('read_seq') && state['unread_from'] == null) {
        background(socket.scope.retry(() => socket.call('read', marker)));
      }
    }
  }

  void disconnected() {
    _socket = null;
    _receiptTimer?.cancel();
  }

  /// Forgets the positions of another data set.
  void reset() {
    _markers.clear();
    _delivered.clear();
  }

  void show(List<String> rooms) {
    _shown = rooms;
    _socket?.send('show', {
      'rooms': {...rooms, ..._timelines.reversed}.take(shownMax).toList(),
    });
  }

  /// The rooms whose timelines have a listener count as shown too.
  void showTimelines(List<String> rooms) {
    if (rooms.join() == _timelines.join()) return;
    _timelines = rooms;
    show(_shown ?? []);
  }

  void watch(List<String> users) {
    _watched = users;
    if (_socket case final socket?) background(socket.scope.retry(() => socket.call('watch', {'users': _watched})));
  }

  void typing(String room, {required bool on}) {
    if (on && _typingIn == room && _sinceTyping.elapsed < const Duration(seconds: 3)) return;
    _typingIn = on ? room : null;
    _sinceTyping.reset();
    _socket?.send('typing', {'room': room, 'on': on});
  }

  bool signal(String room, String kind, String data) {
    _socket?.send('signal', {'room': room, 'kind': kind, 'data': data});
    return _socket != null;
  }

  Future<bool> floatingReactions(String room, String data) async {
    try {
      return await _socket?.call('rpc', {'room': room, 'service': 'floating_reactions', 'data': data}) != null;
    } on HubbubException catch (error) {
      if (!error.temporary) rethrow;
      return false;
    }
  }

  /// Returns false if there is no socket, or if its node does not take the report. Release 0.6 does not.
  Future<bool> reportActive() async {
    try {
      return await _socket?.call('rpc', {'room': nilId, 'service': 'attention', 'data': '{"active":true}'}) != null;
    } on HubbubException {
      return false;
    }
  }

  void markedRead(Json marker) {
    if (marker.seq > (_markers[marker.room]?.seq ?? 0)) _markers[marker.room] = marker;
  }

  /// The protocol allows one receipt per second and room.
  void delivered(String room, int seq) {
    if (seq > (_delivered[room] ?? 0)) _delivered[room] = seq;
    if (_socket != null && _receiptTimer?.isActive != true) {
      _receiptTimer = Timer(const Duration(seconds: 1), sendReceipts);
    }
  }

  void sendReceipts() {
    final socket = _socket;
    if (socket == null) return;
    _delivered.forEach((room, seq) => socket.send('delivered', {'room': room, 'seq': seq}));
    _delivered.clear();
  }
}
