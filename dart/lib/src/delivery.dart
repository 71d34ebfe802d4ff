// Turns frames into each room's events, once and in order, and decides which history to fetch. Performs no I/O.

import 'dart:collection';
import 'dart:math';

import 'events.dart';
import 'model.dart';
import 'wire.dart';

const pageSize = 200;

/// Live events are queued up to this length. Later ones are dropped, and fetched when the listener has caught up.
const _queueMax = 2000;

/// Events of one room that wait for an earlier one.
const _heldMax = 50;

/// As many positions as fit in a `hello` of 64 KiB.
const _resumeMax = 800;

/// One `history` request: forwards from the room's cursor, or backwards for a search.
typedef Fetch = ({RoomStream room, JoinSearch? search, Json request});

/// What the client knows about one room's events.
final class RoomStream {
  RoomStream(this.id);

  final String id;
  final held = SplayTreeMap<int, RoomEvent>();

  /// Every event up to here is queued or delivered.
  int cursor = 0;
  int head = 0;

  /// The highest `seq` that the server will not send by itself.
  int wanted = 0;

  /// The head at which the server last confirmed the user's membership, or null for a non-member.
  int? memberAt;

  /// The user's removal, while [cursor] lies between it and their return.
  int? removedAt;
  JoinSearch? search;
  int lastActive = 0;
  bool isViewer = false;
  bool wantsReactions = false;

  /// Whether the viewer's subscription exists on the current connection.
  bool isSubscribed = false;

  /// Set by `behind`: live events stop until a page reaches the head.
  bool isBehind = false;

  /// Whether a fetch is in flight or backing off.
  bool isBusy = false;
  int failures = 0;

  bool get isMember => memberAt != null;
  bool get isFollowed => isMember || isViewer;
  bool get skipsReactions => isViewer && !isMember && !wantsReactions;
  bool get needsFetch => !isBusy && (isMember || isSubscribed) && (search != null || isBehind || wanted > cursor);

  /// The `seq` that continues the stream, if the starting point is known.
  int? get next => isFollowed && search == null ? cursor + 1 : null;
}

/// Reads history backwards to the event that made the user a member. A role change looks like a join, so the search
/// takes the earliest such event after both the user's last removal and [_since]. If there is none, it takes the latest.
final class JoinSearch {
  JoinSearch(this._user, this._since, this._delivered);

  final String? _user;

  /// A server time at which the user was not a member.
  final DateTime? _since;
  final int _delivered;
  int? _start;

  /// The position of the next page, or null for the newest.
  int? before;

  /// Returns the `seq` after which delivery starts, or null if the search needs another page.
  int? read(List<RoomEvent> events) {
    for (final event in events.reversed) {
      final isOld = _since == null || event.storedAt.isBefore(_since);
      final isMember = _membership(event, _user);
      if (event.seq <= _delivered || (_start != null && (isOld || isMember == false))) return _start ?? _delivered;
      if (isMember == true) _start = event.seq - 1;
      if (event.seq == 1 || (isMember == true && isOld)) return _start ?? _delivered;
      before = event.seq;
    }
    return null;
  }
}

/// True if the event gives [user] a role, false if it removes them, and null otherwise.
bool? _membership(RoomEvent event, String? user) =>
    event is MembersChanged && event.roles.containsKey(user) ? event.roles[user] != null : null;

final class Delivery {
  Delivery(Positions? saved, this._onReset) : _installation = saved?.installation {
    saved?.rooms.forEach(
      (id, seq) => _room(id)
        ..cursor = seq
        ..memberAt = seq,
    );
    _moved.addAll(_rooms.keys);
  }

  /// The events that the listener has yet to receive.
  final queue = Queue<RoomEvent>();
  final void Function() _onReset;
  final _rooms = <String, RoomStream>{};
  final _due = <RoomStream>{};
  Set<String> _resumed = {};
  String? _installation;
  String? _user;
  int _eventCount = 0;

  /// The rooms whose position may have changed since [takePositionChanges].
  final _moved = <String>{};

  /// Rises with every new event and with every step of a search.
  int progress = 0;

  Positions? get positions => _installation == null ? null : Positions(_installation!, _delivered(_rooms.values));

  PositionChanges? takePositionChanges() {
    if (_installation == null) return null;
    final positions = _delivered(_moved.map((id) => _rooms[id]).nonNulls);
    final rooms = {for (final id in _moved) id: positions[id]};
    _moved.clear();
    return (installation: _installation!, rooms: rooms);
  }

  /// Removes the next event from [queue], for the listener.
  RoomEvent take() {
    _moved.add(queue.first.room);
    return queue.removeFirst();
  }

  bool isMember(String id) => _rooms[id]?.isMember ?? false;

  bool isViewer(String id) => _rooms[id]?.isViewer ?? false;

  int? cursor(String id) => _rooms[id]?.next == null ? null : _rooms[id]?.cursor;

  /// The known head, or null while the room's requests must wait for its subscription to be restored.
  int? head(String id) => switch (_rooms[id]) {
    RoomStream(isViewer: true, isSubscribed: false, isMember: false) => null,
    final room => room?.head ?? 0,
  };

  /// The positions for `hello`. The most recently active rooms are the likeliest to have news.
  List<Json> resume() {
    final recent = _rooms.values.toList()..sort((a, b) => b.lastActive - a.lastActive);
    final cursors = _cursors(recent);
    _resumed = cursors.keys.take(_resumeMax).toSet();
    return [
      for (final id in _resumed) {'room': id, 'seq': cursors[id]},
    ];
  }

  /// [since] is a server time before any join that the client has not been told about.
  /// Returns the rooms that the user has lost since the last connection.
  List<String> ready(Json frame, DateTime? since) {
    final heads = {for (final state in frame.list<Json>('rooms')) state.room: state.head};
    final startsAtHead = _adopt(frame.get('installation'));
    _user = frame.get('user');
    final absent = _rooms.values.where((room) => !heads.containsKey(room.id));
    final lost = [
      for (final room in absent)
        if (room.isMember && !room.isViewer) room.id,
    ];
    absent.forEach(_endMembership);
    for (final MapEntry(key: id, value: head) in heads.entries) {
      if (startsAtHead) {
        _room(id)
          ..cursor = head
          ..memberAt = head;
      }
      joined(id, head, since, isReplayed: _resumed.contains(id));
    }
    return lost;
  }

  void joined(String id, int head, DateTime? since, {bool isReplayed = false}) {
    final room = _room(id);
    if (!room.isFollowed) {
      room.search = JoinSearch(_user, since, room.cursor);
      room.removedAt = null;
    }
    _moved.add(id);
    room.memberAt = head;
    room.head = max(room.head, head);
    _want(room, isReplayed ? 0 : head);
  }

  void subscribed(Json snapshot, {required bool wantsReactions}) {
    _adopt(snapshot.get('installation'));
    final room = _room(snapshot.room);
    if (!room.isFollowed) {
      room.cursor = snapshot.head;
      room.removedAt = null;
    }
    room
      ..isViewer = true
      ..isSubscribed = true
      ..wantsReactions = wantsReactions;
    if (snapshot['start'] == 'resumed') {
      // Every seq between the replayed events is a reaction.
      var first = snapshot.get<int>('from');
      for (final replayed in snapshot.list<Json>('events').map(RoomEvent.fromJson)) {
        skipReactions(room.id, first, replayed.seq - 1);
        event(replayed);
        first = replayed.seq + 1;
      }
      skipReactions(room.id, first, snapshot.head);
    }
    _want(room, snapshot.head);
  }

  /// Passes the reactions from [first] to [last], unless they are wanted. A member gets those live, and a viewer from history.
  void skipReactions(String id, int first, int last) {
    final room = _rooms[id];
    if (room == null || room.isMember) return;
    if (room.skipsReactions && first <= room.cursor + 1) {
      room.cursor = max(room.cursor, last);
      _advance(room);
    }
    _want(room, last);
  }

  void unsubscribed(String id) {
    _rooms[id]
      ?..isViewer = false
      ..isSubscribed = false;
    if (!isMember(id)) _rooms.remove(id);
  }

  void event(RoomEvent event) {
    final room = _room(event.room)..lastActive = ++_eventCount;
    if (event.seq > room.head) progress++;
    if (event.seq == room.next && queue.length < _queueMax) {
      _advance(room, [event]);
    } else if (event.seq > room.cursor && room.held.length < _heldMax) {
      room.held[event.seq] = event;
    }
    // A replayed removal is void if the user has joined again since.
    if (event.seq > (room.memberAt ?? event.seq) && _membership(event, _user) == false) {
      _endMembership(room, event);
    }
    _want(room, event.seq);
  }

  void gap(String id, int to) => _want(_room(id), to);

  /// A viewer catches up by subscribing again instead.
  void behind(String id, int head) {
    if (isMember(id)) _want(_room(id)..isBehind = true, head);
  }

  /// Rooms take turns, one page each. The caller passes a page to [fetched], and then calls [release] in any case.
  Fetch? nextFetch() {
    while (_due.isNotEmpty && queue.length < pageSize) {
      final room = _due.first;
      _due.remove(room);
      _advance(room);
      if (!room.needsFetch) continue;
      room.isBusy = true;
      final search = room.search;
      return (
        room: room,
        search: search,
        request: {'room': room.id, if (search == null) 'after': room.cursor else 'before': ?search.before},
      );
    }
    return null;
  }

  void fetched(Fetch fetch, Json page) {
    final (:room, :search, :request) = fetch;
    final events = page.list<Json>('events').map(RoomEvent.fromJson).toList();
    _moved.add(room.id);
    if (search != null && events.isNotEmpty) progress++;
    if (search == null && page.get<int>('to') >= page.head) room.isBehind = false;
    if (search?.read(events) case final start? when search == room.search) {
      room.search = null;
      room.cursor = start;
    }
    _advance(room, events);
    _want(room, page.head);
    room.failures = events.isEmpty || room.cursor == request['after'] ? room.failures + 1 : 0;
  }

  /// A room that keeps refusing is left alone until it has news.
  void release(RoomStream room, {required bool wasRefused}) {
    room.isBusy = false;
    if (!wasRefused || room.failures < 5) _want(room, 0);
  }

  void disconnected() {
    _due.clear();
    for (final room in _rooms.values) {
      room
        ..isBusy = false
        ..isBehind = false
        ..isSubscribed = false
        ..failures = 0;
    }
  }

  RoomStream _room(String id) => _rooms[id] ??= RoomStream(id);

  Map<String, int> _delivered(Iterable<RoomStream> rooms) {
    final cursors = _cursors(rooms);
    for (final event in queue) {
      if (cursors[event.room] case final seq?) cursors[event.room] = min(seq, event.seq - 1);
    }
    return cursors;
  }

  // A client that continues during an absence has to see the removal again.
  Map<String, int> _cursors(Iterable<RoomStream> rooms) => {
    for (final room in rooms)
      if (room.next case final next? when room.isMember) room.id: (room.removedAt ?? next) - 1,
  };

  /// Returns whether the data set is new to the client.
  bool _adopt(String installation) {
    if (_installation == installation) return false;
    if (_installation != null) _onReset();
    _installation = installation;
    _moved.addAll(_rooms.keys);
    _rooms.clear();
    _due.clear();
    queue.clear();
    return true;
  }

  void _endMembership(RoomStream room, [RoomEvent? removal]) {
    if (!room.isViewer) {
      // History is no longer readable, so deliver what has arrived and follows without a hole.
      if (room.search != null && room.held.isNotEmpty) room.cursor = room.held.firstKey()! - 1;
      room.search = null;
      _advance(room);
      room.held.clear();
      // The removal itself is always delivered. In a bulk change it follows a gap.
      if (removal != null && room.cursor < removal.seq) _accept(room..cursor = removal.seq - 1, removal);
    }
    room.memberAt = null;
    _moved.add(room.id);
  }

  void _want(RoomStream room, int seq) {
    room.head = max(room.head, seq);
    room.wanted = max(room.wanted, seq);
    if (room.needsFetch) _due.add(room);
  }

  /// Queues those of [events], and then those of the held events, that continue the room's stream.
  void _advance(RoomStream room, [List<RoomEvent> events = const []]) {
    for (final event in events) {
      _accept(room, event);
    }
    while (room.held.isNotEmpty && room.held.firstKey()! <= (room.next ?? 0)) {
      _accept(room, room.held.remove(room.held.firstKey())!);
    }
  }

  void _accept(RoomStream room, RoomEvent event) {
    if (event.seq != room.next) return;
    room.cursor = event.seq;
    _moved.add(room.id);
    progress++;
    final isMember = _membership(event, _user);
    if (isMember == true) room.removedAt = null;
    final isVisible = room.removedAt == null || room.isViewer;
    if (isVisible && !(event is ReactionChanged && room.skipsReactions)) queue.add(event);
    if (isMember == false) room.removedAt = event.seq;
  }
}
