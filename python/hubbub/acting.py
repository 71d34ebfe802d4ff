"""Calls a user's routes with an API key, through the Hubbub-User header."""

from collections.abc import Sequence
from typing import Any, cast
from urllib.parse import quote
from uuid import uuid4

from .models import InboxPage, Json, Position, UnreadCounts, UploadedFile
from .transport import Transport, with_query


def ext(external_id: str | int) -> str:
    """Name a user or room by its id in your system. It works wherever the client takes a user or room."""
    return "ext:" + quote(str(external_id), safe="")


def label_list(labels: Sequence[str]) -> list[str]:
    """A string is a sequence too, and would become one label per character."""
    if isinstance(labels, str):
        raise TypeError("`labels` must be a list of strings, not one string")
    return list(labels)


class ActingUser:
    """Acts as one user, with that user's permissions in each room. Get one from `Client.as_user`."""

    def __init__(self, transport: Transport, user: str) -> None:
        self._transport = transport
        self._user = user

    def request(self, method: str, path: str, body: Json | bytes | None = None, *, key: str | None = None, retry: bool = False) -> Any:
        """Call any route that accepts Hubbub-User."""
        if isinstance(body, bytes):
            return self._transport.request(method, path, file=body, key=key, retry=retry, user=self._user)
        return self._transport.request(method, path, body, key=key, retry=retry, user=self._user)

    def post(
        self, room: str, text: str, *, attachments: Sequence[Json] = (), custom: Json | None = None, key: str | None = None
    ) -> Position:
        """Unlike `Client.post`, it can attach files and passes the before-send hook. Calls with the same `key` post once."""
        body = {"text": text, "attachments": list(attachments), "custom": custom}
        return cast(Position, self.request("POST", f"/v1/rooms/{room}/messages", body, key=key or uuid4().hex, retry=True))

    def upload(self, room: str, name: str, content: bytes) -> UploadedFile:
        """Post the result's `attachment` as the same user, or the file expires."""
        return cast(UploadedFile, self.request("POST", with_query(f"/v1/rooms/{room}/files", name=name), content, retry=True))

    def set_picture(self, image: bytes | None) -> None:
        """Set the profile picture from a JPEG, PNG, WebP or GIF image. None removes it."""
        self.request("DELETE" if image is None else "PUT", "/v1/me/picture", image, retry=True)

    def inbox(
        self,
        *,
        unread: bool | None = None,
        archived: bool | None = None,
        labels: Sequence[str] = (),
        hidden: bool = False,
        cursor: str | None = None,
        limit: int = 50,
    ) -> InboxPage:
        """Return a page of the user's rooms that have all `labels`, the most recently active first. `hidden` lists only hidden ones."""
        wanted = ",".join(label_list(labels)) or None
        path = with_query("/v1/inbox", unread=unread, archived=archived, labels=wanted, hidden=hidden or None, cursor=cursor, limit=limit)
        return cast(InboxPage, self.request("GET", path, retry=True))

    def hide(self, room: str, *, ordinal: int | None = None) -> None:
        """Hide a room from the user's inbox until its next message. With an `ordinal`, a later message keeps it listed."""
        self.request("PUT", with_query(f"/v1/me/hidden/{room}", ordinal=ordinal), retry=True)

    def unhide(self, room: str) -> None:
        """Return a hidden room to the user's inbox."""
        self.request("DELETE", f"/v1/me/hidden/{room}", retry=True)

    def unread(self, *, cursor: str | None = None) -> UnreadCounts:
        """Return a page of the user's rooms with unread messages."""
        return cast(UnreadCounts, self.request("GET", with_query("/v1/me/unread", cursor=cursor, limit=200), retry=True))
