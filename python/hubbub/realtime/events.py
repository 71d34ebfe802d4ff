"""Converts the protocol's events, pages and ephemeral frames. Unknown bodies and fields are ignored."""

import json
from dataclasses import replace

from ..models import SYSTEM_USER, Json
from .errors import error_of
from .models import (
    Authors,
    ButtonClick,
    Deletion,
    Edit,
    HistoryDropped,
    HistoryPage,
    MemberSignal,
    Message,
    Notice,
    Reaction,
    ReadMarker,
    Refused,
    RoomEvent,
    RoomSignal,
    Typing,
)
from .reactions import totals_by_seq


def body_of(event: Json, kind: str) -> Json | None:
    """Return the event's body if it is of this kind. A body without fields is a plain string."""
    body = event["body"]
    return body.get(kind) if isinstance(body, dict) else None


def message_of(event: Json) -> Message | None:
    body = body_of(event, "message")
    if body is None:
        return None
    return Message(
        **{name: event[name] for name in ("room", "seq", "ordinal", "user", "cmid")},
        at=body.get("origin", event)["at"],
        text=body["text"],
        reply=body.get("reply"),
        thread=body.get("thread", {}).get("root"),
        custom=body.get("custom"),
        attachments=tuple(body.get("attachments", ())),
        encrypted="encrypted" in body,
        imported="origin" in body,
        silent=body.get("silent", False),
        stored_at=event["at"],
    )


def room_event_of(event: Json) -> RoomEvent | None:
    """Return the message, or the change to messages, that this event holds."""
    header = event["room"], event["seq"], event["at"], event["user"]
    match event["body"]:
        case {"edit": {"target": target, "text": text}}:
            return Edit(*header, target, text=text)
        case {"edit_custom": {"target": target, "custom": custom}}:
            return Edit(*header, target, custom=custom)
        case {"encrypted_edit": {"target": target}}:
            return Edit(*header, target, encrypted=True)
        case {"delete": {"target": target} as body}:
            return Deletion(*header, target, body.get("reason"))
        case {"react": {"target": target, "emoji": emoji, "on": on}}:
            return Reaction(*header, target, emoji, on)
        case {"history_dropped": {"through": through}}:
            return HistoryDropped(*header, through)
    return message_of(event)


def membership_after(event: Json, user: str | None) -> bool | None:
    """Return whether the user is a member after this event, or None if the event does not concern them."""
    if (member := body_of(event, "member")) and member["user"] == user:
        return member.get("role") is not None
    if (created := body_of(event, "created")) and any(each["user"] == user for each in created["members"]):
        return True
    return None


def finished_messages(entries: list[Json]) -> dict[int, Message]:
    """Return the messages of a frame for viewers by seq. The server has applied their edits."""
    return {message.seq: replace(message, edited="edited_at" in entry) for entry in entries if (message := message_of(entry["event"]))}


def apply_change(messages: dict[int, Message], change: RoomEvent | None) -> None:
    """Apply an edit or a deletion, and ignore anything else."""
    match change:
        case Edit(target=target, text=str(text)) if target in messages:
            messages[target] = replace(messages[target], text=text, edited=True)
        case Edit(target=target, encrypted=True) if target in messages:
            messages[target] = replace(messages[target], edited=True)
        case Edit(target=target, custom=dict(custom)) if target in messages:
            messages[target] = replace(messages[target], custom=custom)
        case Deletion(target=target):
            messages.pop(target, None)


def history_page(frame: Json, user: str | None = None) -> HistoryPage:
    """Fold a `messages` or `viewer_page` frame, or a `snapshot` frame with recent messages."""
    messages = finished_messages(frame.get("messages", []))
    reactions: list[Reaction] = []
    for event in sorted(frame.get("events", []) + frame.get("marks", []), key=lambda event: event["seq"]):
        item = room_event_of(event)
        if isinstance(item, Message):
            messages[item.seq] = item
        elif isinstance(item, Reaction):
            reactions.append(item)
        apply_change(messages, item)
    for seq, totals in totals_by_seq(frame.get("reactions", []), reactions, user).items():
        if seq in messages:
            messages[seq] = replace(messages[seq], reactions=totals)
    return HistoryPage(tuple(messages.values()), frame["from"] if frame["from"] > 1 else None, _names(frame))


def notices_of(kind: str, frame: Json, user: str | None) -> list[Notice]:
    """Return what an ephemeral frame, or an error without a request, tells the application."""
    if kind == "typing":
        others = tuple(each for each in frame["users"] if each != user)
        return [Typing(frame["room"], others, frame["count"] - (user in frame["users"]))]
    if kind == "read":
        return [ReadMarker(frame["room"], mark["user"], mark["seq"]) for mark in frame["marks"] if mark["user"] != user and mark["seq"]]
    if kind == "signal" and frame["user"] == SYSTEM_USER and frame["kind"] == "button.clicked":
        click = json.loads(frame["data"])
        return [ButtonClick(**{name: click[name] for name in ("id", "room", "seq", "button", "user")})]
    if kind == "authors":
        return [Authors(frame["room"], _names(frame))]
    if kind == "error":
        return [Refused(error_of(frame))]
    return []


def signal_of(frame: Json) -> RoomSignal | MemberSignal | None:
    """Convert a `signal` frame. A member could imitate the backend or floating reactions, so the sender decides the type."""
    if frame["user"] != SYSTEM_USER:
        return MemberSignal(frame["room"], frame["user"], frame["kind"], frame["data"])
    if frame["kind"] == "floating_reactions":
        return RoomSignal(frame["room"], frame["kind"], frame["data"], json.loads(frame["data"])["counts"])
    return RoomSignal(frame["room"], frame["kind"], frame["data"], {}) if frame["kind"].startswith("app.") else None


def _names(frame: Json) -> dict[str, str]:
    return {author["user"]: author["name"] for author in frame["authors"]}
