// The user's posts and changes, from the call until their events are in a timeline. Performs no I/O.

import 'dart:async';

import '../exception.dart';
import '../message_log.dart';
import '../model.dart';
import '../wire.dart';
import 'values.dart';

/// Above every real `seq`, so that a pending change wins over the stored ones. It is exact in JavaScript too.
const _pendingSeq = 4000000000000000;

/// Of one room.
const _refusedMax = 100;

final class _Request {
  _Request(this.send);

  final PendingSend send;
  int? seq;
  HubbubException? error;
}

final class Unconfirmed {
  /// The first callback returns the `seq` up to which a room's timeline has the events, or null without a timeline.
  Unconfirmed(this._throughOf, this._onChange);

  final int? Function(String room) _throughOf;
  final void Function(String room) _onChange;
  final _rooms = <String, List<_Request>>{};

  /// The sends that an earlier client stored precede the others.
  void add(PendingSend send, {required bool isStored}) {
    if (!const {'post', 'edit', 'delete', 'react'}.contains(send.type)) return;
    final request = _Request(send);
    final requests = _rooms[send.room] ??= [];
    requests.insert(isStored ? 0 : requests.length, request);
    _onChange(send.room);
    unawaited(_settle(request));
  }

  /// An event can precede the response to its request.
  void confirm(Json event) {
    _rooms[event.room]?.where((request) => request.send.cmid == event['cmid']).firstOrNull?.seq = event.seq;
  }

  /// Drops the requests whose events the timeline has.
  void prune(String room) {
    if (!_rooms.containsKey(room)) return;
    final through = _throughOf(room);
    _removeWhere(room, (request) => request.seq != null && (through == null || request.seq! <= through));
  }

  /// Removes a refused message, and returns whether there was one.
  bool discard(String cmid) {
    bool matches(_Request request) => request.send.cmid == cmid && request.error != null;
    final room = _rooms.keys.where((room) => _rooms[room]!.any(matches)).firstOrNull;
    if (room != null) _removeWhere(room, matches);
    return room != null;
  }

  void clear() => _rooms.clear();

  /// The room's edits, deletions and reactions as the events that they will become.
  List<Json> changes(String room, String? user) => [
    for (final (index, _Request(:send, :seq)) in (_rooms[room] ?? const []).indexed)
      if (send.type != 'post')
        {
          'seq': seq ?? _pendingSeq + index,
          'user': user ?? nilId,
          'body': {send.type: send.content},
        },
  ];

  /// After a restart, [log] can hold a message whose request is still to be confirmed.
  List<PendingMessage> posts(String room, String? user, MessageLog? log) {
    final requests = _rooms[room];
    if (requests == null) return const [];
    final stored = {...?log?.messages.where((message) => message.user == user).map((message) => message.cmid)};
    return List.unmodifiable([
      for (final _Request(send: (:cmid, :type, :content, room: _, seq: _), :error) in requests)
        if (type == 'post' && !stored.contains(cmid))
          PendingMessage(
            cmid: cmid,
            text: content.get('text'),
            reply: content.get('reply'),
            thread: content.get<Json?>('thread')?.get('root'),
            custom: frozen(content.get('custom')),
            attachments: List.unmodifiable(content.list<Json>('attachments').map(Attachment.fromJson)),
            error: error,
          ),
    ]);
  }

  Future<void> _settle(_Request request) async {
    final room = request.send.room;
    try {
      request.seq = await request.send.seq;
      prune(room);
    } on HubbubException catch (error) {
      if (error.code == 'closed') return;
      final isRefusedPost = request.send.type == 'post' && error.code != 'withdrawn' && error != userChanged;
      if (!isRefusedPost) return _removeWhere(room, (each) => each == request);
      request.error = error;
      final refused = [...?_rooms[room]?.where((each) => each.error != null)];
      if (refused.length > _refusedMax) _removeWhere(room, (each) => each == refused.first);
      _onChange(room);
    }
  }

  void _removeWhere(String room, bool Function(_Request) test) {
    final requests = _rooms[room];
    if (requests == null || !requests.any(test)) return;
    if ((requests..removeWhere(test)).isEmpty) _rooms.remove(room);
    _onChange(room);
  }
}
