// What the room list and the timelines get from the rest of the client.

import '../delivery.dart';
import '../exception.dart';
import '../pages.dart';
import '../socket.dart';
import '../wire.dart';
import 'names.dart';

/// Makes one attempt at a `GET` of the REST API.
typedef Get = Future<Json> Function(String path, Map<String, String> query);

final class Sources {
  Sources(this._delivery, this.pages, this.get) : names = Names(get);

  final Delivery _delivery;
  final Pages pages;
  final Get get;
  final Names names;

  /// The connection, from its `ready` to its end.
  Socket? socket;
  String? user;

  /// Whether the server has listed the user's rooms since the client started.
  bool knowsRooms = false;

  /// Why the state was erased: a sign-out, or the error with which the client has stopped.
  HubbubException? failure;

  bool hasLost(String room) => knowsRooms && !_delivery.isMember(room);

  /// The highest `seq` that the server has mentioned.
  int headOf(String room) => _delivery.head(room) ?? 0;

  /// Notes the head that a page of the room reported.
  void reached(String room, Json page) => _delivery.gap(room, page.head);
}
