"""The values of the inbox, and their conversion from the server's JSON."""

from dataclasses import dataclass, field

from ..models import Json


@dataclass(frozen=True, slots=True)
class Participant:
    """A member of a room, by `user` id, username and display name."""

    user: str
    name: str
    display: str


@dataclass(frozen=True, slots=True)
class LastMessage:
    """A room's newest undeleted message, with its edits applied. The fields have the same meanings as in `Message`."""

    seq: int
    at: int
    user: str
    text: str
    custom: Json | None = field(default=None, hash=False)


@dataclass(frozen=True, slots=True)
class InboxRoom:
    """A room as a conversation list shows it.

    Attributes:
        room: The room's id.
        kind: `direct`, `group` or `channel`.
        name: Empty if the room has none.
        at: The time of its latest event, in Unix milliseconds.
        unread: Unread messages, without own, deleted, silent and imported ones. 1,000 means 1,000 or more.
        members: The number of members.
        participants: Up to 10 of the members.
        last_message: None if the room has no message.
        external_id: The room's id in your application.
        custom: The application's own data.
    """

    room: str
    kind: str
    name: str
    at: int
    unread: int
    members: int
    participants: tuple[Participant, ...]
    last_message: LastMessage | None
    external_id: str | None
    custom: Json | None = field(hash=False)


@dataclass(frozen=True, slots=True)
class InboxPage:
    """The most recently active `rooms` first. Pass `cursor` to `inbox` for the next page, until it is None."""

    rooms: tuple[InboxRoom, ...]
    cursor: str | None


def inbox_page(page: Json) -> InboxPage:
    return InboxPage(tuple(map(_inbox_room, page["rooms"])), page.get("cursor"))


def _inbox_room(room: Json) -> InboxRoom:
    last = room.get("last_message")
    return InboxRoom(
        room=room["room"],
        kind=room["kind"],
        name=room["settings"].get("name", ""),
        at=room["at"],
        unread=room["unread"],
        members=room["members"],
        participants=tuple(Participant(each["user"], each["name"], each["display"]) for each in room["participants"]),
        last_message=LastMessage(last["seq"], last["at"], last["user"], last["text"], last.get("custom")) if last else None,
        external_id=room.get("external_id"),
        custom=room.get("custom"),
    )
