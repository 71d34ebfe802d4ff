// The values that the client returns to the application.

import 'wire.dart';

enum ClientState {
  /// The client is anonymous and has no subscription, so it needs no connection.
  idle,

  /// The client is connecting, or waiting to try again.
  connecting,
  connected,
  paused,
  closed,
}

/// A user's presence. Other users see `invisible` as `offline`.
enum PresenceStatus { online, idle, busy, away, invisible, offline }

enum PushProvider { fcm, apns }

/// A request that the server has not confirmed. `type` is the protocol's, such as `post` or `edit`, and `content` holds
/// its fields, such as `text`. `seq` completes like the call that queued it.
typedef PendingSend = ({String room, String cmid, String type, Map<String, Object?> content, Future<int> seq});

/// A file that is attached to a message.
final class Attachment {
  Attachment.fromJson(Map<String, Object?> json)
    : id = json.get('id'),
      name = json.get('name'),
      size = json.get('size'),
      contentType = json.get('content_type'),
      width = json.get('width'),
      height = json.get('height'),
      durationMs = json.get('duration_ms'),
      placeholder = json.get('placeholder');

  final String id;
  final String name;

  /// In bytes.
  final int size;
  final String contentType;
  final int? width;
  final int? height;
  final int? durationMs;

  /// A PNG of a few pixels in base64, to show while the preview loads.
  final String? placeholder;

  Map<String, Object?> toJson() => {
    'id': id,
    'name': name,
    'size': size,
    'content_type': contentType,
    'width': ?width,
    'height': ?height,
    'duration_ms': ?durationMs,
    'placeholder': ?placeholder,
  };
}

/// A page of the user's rooms, the most recently active first. `cursor` is null on the last page.
typedef InboxPage = ({List<InboxRoom> rooms, String? cursor});

/// A room as a conversation list shows it.
class InboxRoom {
  /// Reads a room of `GET /v1/inbox`.
  InboxRoom.fromJson(Map<String, Object?> json)
    : id = json.room,
      kind = json.get('kind'),
      name = json.get<Json>('settings').get('name'),
      at = json.time('at'),
      unread = json.get('unread'),
      members = json.get('members'),
      participants = Map.unmodifiable({
        for (final user in json.list<Json>('participants')) user.get<String>('user'): user.get<String>('display'),
      }),
      lastMessage = switch (json['last_message']) {
        final Json last => (seq: last.seq, at: last.time('at'), user: last.get('user'), text: last.get('text')),
        _ => null,
      },
      lastAuthor = json.get<Json?>('last_message')?.get<Json?>('author')?.get('display'),
      externalId = json.get('external_id'),
      custom = frozen(json.get('custom'));

  final String id;

  /// `direct`, `group` or `channel`.
  final String kind;
  final String? name;

  /// The time of the latest event.
  final DateTime at;

  /// Unread messages, without own, deleted, silent and imported ones. 1,000 means 1,000 or more.
  final int unread;
  final int members;

  /// The display names of up to 10 members, by user ID.
  final Map<String, String> participants;
  final ({int seq, DateTime at, String user, String text})? lastMessage;

  /// The display name of the author of [lastMessage].
  final String? lastAuthor;
  final String? externalId;
  final Map<String, Object?>? custom;
}

/// The new position of each room that may have moved, with null for a room whose position is to be deleted.
typedef PositionChanges = ({String installation, Map<String, int?> rooms});

/// How far the application has received the events of the user's rooms.
final class Positions {
  const Positions(this.installation, this.rooms);

  Positions.fromJson(Map<String, Object?> json) : this(json.get('installation'), Map.from(json.get<Json>('rooms')));

  /// The server's data set. Positions from another one are discarded.
  final String installation;

  /// The last delivered `seq` by room ID.
  final Map<String, int> rooms;

  Map<String, Object?> toJson() => {'installation': installation, 'rooms': rooms};
}
