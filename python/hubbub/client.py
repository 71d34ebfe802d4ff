"""The routes of the server API. `user` and `room` are the ids that `upsert_user` and `ensure_room` return, or come from `ext`."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Literal, cast
from urllib.parse import quote, unquote
from uuid import uuid4

from .acting import ActingUser, label_list
from .models import (
    BatchResults,
    Bot,
    CreatedWebhook,
    DeadLetter,
    Json,
    Message,
    Page,
    Position,
    RetentionPolicy,
    Role,
    RoleRights,
    Room,
    RoomAccess,
    RoomType,
    TenantStatus,
    Tokens,
    Transcript,
    UploadedFile,
    User,
    ViewerBudget,
    ViewerPolicy,
    ViewerToken,
)
from .transport import Transport, with_query


class Client(Transport):
    """A client for the server API. Threads can share one."""

    def upsert_user(
        self,
        external_id: str | int,
        *,
        name: str | None = None,
        display: str | None = None,
        custom: Json | None = None,
        disabled: bool | None = None,
        issuer: str | None = None,
        password_hash: str | None = None,
        workspace_member: bool | None = None,
    ) -> User:
        """Create or update the user with this id in your system. Omitted fields keep their values."""
        identity = {"external_id": str(external_id), "issuer": issuer, "password_hash": password_hash}
        body = {**identity, "name": name, "display": display, "custom": custom, "disabled": disabled, "workspace_member": workspace_member}
        return cast(User, self.request("POST", "/v1/server/users", body, retry=True))

    def user(self, user: str) -> User:
        return cast(User, self.request("GET", f"/v1/server/users/{user}", retry=True))

    def users(self, *, q: str | None = None, disabled: bool | None = None) -> Iterator[User]:
        """Yield every matching user. `q` is part of a username or display name."""
        return self._entries("users", q=q, disabled=disabled)

    def as_user(self, user: str) -> ActingUser:
        """Act as a user or bot on the routes of users: files, pictures, the inbox and more."""
        return ActingUser(self, user)

    def signal_user(self, user: str, kind: str, data: str = "") -> None:
        """Reach the user's open connections, at most once. `kind` must start with "app."."""
        self.request("POST", f"/v1/server/users/{user}/signals", {"kind": kind, "data": data})

    def issue_token(self, user: str, *, refresh: bool = False, device: str | None = None, push_days: int | None = None) -> Tokens:
        body = {"refresh": refresh, "device": device, "push_days": push_days}
        return cast(Tokens, self.request("POST", f"/v1/server/users/{user}/tokens", body, retry=True))

    def disconnect(self, user: str) -> None:
        """Close the user's connections and revoke their tokens."""
        self.request("POST", f"/v1/server/users/{user}/disconnect", retry=True)

    def ensure_room(
        self,
        external_id: str | int,
        *,
        name: str = "",
        kind: Literal["group", "channel", "workspace"] = "group",
        settings: Json | None = None,
        owner: str | None = None,
        members: Sequence[str] = (),
        custom: Json | None = None,
        labels: Sequence[str] = (),
        room_type: str | None = None,
    ) -> Room:
        """Return the room with this id in your system. The other arguments apply only if it has to be created."""
        room = {"external_id": str(external_id), "kind": kind, "settings": {"name": name, **(settings or {})}, "room_type": room_type}
        body = {**room, "owner": owner, "members": list(members), "custom": custom, "labels": label_list(labels) or None}
        return cast(Room, self.request("POST", "/v1/server/rooms", body, retry=True))

    def ensure_direct_room(
        self, user: str, other: str, *, custom: Json | None = None, labels: Sequence[str] = (), room_type: str | None = None
    ) -> Room:
        """Return the direct room of two users, in which blocks apply. The other arguments apply only if it has to be created."""
        body = {"kind": "direct", "members": [user, other], "custom": custom, "labels": label_list(labels) or None, "room_type": room_type}
        return cast(Room, self.request("POST", "/v1/server/rooms", body, retry=True))

    def room(self, room: str) -> Room:
        return cast(Room, self.request("GET", f"/v1/server/rooms/{room}", retry=True))

    def rooms(
        self,
        *,
        q: str | None = None,
        kind: Literal["direct", "group", "channel", "workspace"] | None = None,
        archived: bool | None = None,
        workspace: str | None = None,
        member: str | None = None,
    ) -> Iterator[Room]:
        """Yield every matching room. `q` is part of the name."""
        # `ext` has already encoded an external id, and the query encodes it again.
        workspace, member = workspace and unquote(workspace), member and unquote(member)
        return self._entries("rooms", q=q, kind=kind, archived=archived, workspace=workspace, member=member)

    def update_room(
        self,
        room: str,
        *,
        name: str | None = None,
        topic: str | None = None,
        public: bool | None = None,
        archived: bool | None = None,
        room_type: str | None = None,
    ) -> Room:
        """Rename, archive or restore a room, or set its type. Omitted fields keep their values, and an empty `room_type` removes it."""
        body = {"name": name, "topic": topic, "public": public, "archived": archived, "room_type": room_type}
        return cast(Room, self.request("PATCH", f"/v1/server/rooms/{room}", body, retry=True))

    def delete_room(self, room: str) -> Position:
        """Delete a room and its messages for good. Its external id cannot be used again."""
        return cast(Position, self.request("DELETE", f"/v1/server/rooms/{room}", key=uuid4().hex, retry=True))

    def set_room_picture(self, room: str, image: bytes | None) -> None:
        """Set the picture from a JPEG, PNG, WebP or GIF image. None removes it."""
        self.request("DELETE" if image is None else "PUT", f"/v1/server/rooms/{room}/picture", file=image, retry=True)

    def signal_room(self, room: str, kind: str, data: str = "") -> None:
        """Reach those who are connected to the room, at most once. `kind` must start with "app."."""
        self.request("POST", f"/v1/server/rooms/{room}/signals", {"kind": kind, "data": data})

    def set_room_custom(self, room: str, custom: Json) -> None:
        self.request("PUT", f"/v1/server/rooms/{room}/custom", {"custom": custom}, retry=True)

    def set_room_labels(self, room: str, labels: Sequence[str]) -> None:
        """Replace the labels by which members filter their inboxes: at most 16, of up to 64 bytes without commas or white space."""
        self.request("PUT", f"/v1/server/rooms/{room}/labels", {"labels": label_list(labels)}, retry=True)

    def put_room_type(
        self,
        name: str,
        *,
        owner: RoleRights | None = None,
        moderator: RoleRights | None = None,
        member: RoleRights | None = None,
        guest: RoleRights | None = None,
    ) -> RoomType:
        """Create or replace a type of the tenant, or of the server. An omitted role is limited like the next higher one."""
        body = {"owner": owner, "moderator": moderator, "member": member, "guest": guest}
        return cast(RoomType, self.request("PUT", f"/v1/server/room-types/{quote(name, safe='')}", body, retry=True))

    def room_types(self) -> list[RoomType]:
        """Return the tenant's own types, or without a tenant the server's."""
        return cast(list[RoomType], self.request("GET", "/v1/server/room-types", retry=True)["room_types"])

    def delete_room_type(self, name: str) -> None:
        """Delete a type. Its rooms are no longer limited by it."""
        self.request("DELETE", f"/v1/server/room-types/{quote(name, safe='')}")

    def access(self, room: str) -> RoomAccess:
        return cast(RoomAccess, self.request("GET", f"/v1/server/rooms/{room}/access", retry=True))

    def set_access(
        self,
        room: str,
        viewers: ViewerPolicy,
        *,
        post: bool = False,
        react: bool = False,
        budget: ViewerBudget | None = None,
        show_custom: bool = False,
        show_attachments: bool = False,
    ) -> RoomAccess:
        """Replace the room's policy for viewers; omitted settings are reset. `post` and `react` need "signed_in" or "anyone"."""
        settings = {"budget": budget, "show_custom": show_custom, "show_attachments": show_attachments}
        body = {"viewers": viewers, "post": post, "react": react, **settings}
        return cast(RoomAccess, self.request("PUT", f"/v1/server/rooms/{room}/access", body, retry=True))

    def viewer_count(self, room: str) -> int:
        """Return the number of subscribed connections on all nodes. It lags by up to 8 s."""
        return cast(int, self.request("GET", f"/v1/server/rooms/{room}/viewers", retry=True)["count"])

    def send_floating_reactions(self, room: str, counts: Mapping[str, int]) -> None:
        """Show reactions, as counts of up to 16 emoji, without storing them."""
        self.request("POST", f"/v1/server/rooms/{room}/floating-reactions", {"counts": dict(counts)})

    def create_viewer_token(self, room: str, *, seconds: int | None = None) -> ViewerToken:
        """Return a token that only reads this room. It lasts an hour by default and a day at most; `expires_at` is in Unix ms."""
        return cast(ViewerToken, self.request("POST", f"/v1/server/rooms/{room}/viewer-tokens", {"seconds": seconds}, retry=True))

    def change_members(self, room: str, *, add: Sequence[str] = (), remove: Sequence[str] = (), role: Role | None = None) -> BatchResults:
        """`role` applies to the users in `add`. Each change succeeds or fails on its own: check `failed`."""
        body = {"add": [{"user": user, "role": role} for user in add], "remove": list(remove)}
        return cast(BatchResults, self.request("POST", f"/v1/server/rooms/{room}/members", body, retry=True))

    def post(
        self,
        room: str,
        user: str,
        text: str = "",
        *,
        reply: int | None = None,
        thread: int | None = None,
        custom: Json | None = None,
        key: str | None = None,
        silent: bool = False,
    ) -> Position:
        """Post as a user or bot. Calls with the same `key` post once. `thread` is the seq of a thread's first message.

        A `silent` message is not unread and notifies nobody.
        """
        message = {"room": room, "user": user, "text": text, "reply": reply, "thread": {"root": thread} if thread else None}
        body = {**message, "custom": custom, "silent": silent or None, "key": key or uuid4().hex}
        return cast(Position, self.request("POST", "/v1/server/messages", body, retry=True))

    def upload(self, room: str, user: str, name: str, content: bytes) -> UploadedFile:
        """Store a file for a message of `post_batch` by this user, who need not be a member. Post its `attachment`, or it expires."""
        path = with_query(f"/v1/server/rooms/{room}/users/{user}/files", name=name)
        return cast(UploadedFile, self.request("POST", path, file=content, retry=True))

    def post_batch(self, messages: Sequence[Message], *, key: str | None = None, ordered: bool | None = None) -> BatchResults:
        """Post up to 1,000 messages, and import those with `origin`; check `failed`.

        With `ordered`, each room stops at its first refused message, so that a corrected repeat keeps the order. It is the default
        if any message has an `origin`.
        The request is retried only if it has a `key`, or every message has one.
        """
        retry = bool(key) or all(message.get("key") for message in messages)
        body = {"messages": list(messages), "ordered": ordered}
        return cast(BatchResults, self.request("POST", "/v1/server/messages/batch", body, key=key, retry=retry))

    def history(self, room: str, *, after: int = 0, limit: int = 200) -> Page:
        """Return the events after a seq, oldest first."""
        return cast(Page, self.request("GET", f"/v1/server/rooms/{room}/messages?after={after}&limit={limit}", retry=True))

    def transcript(self, room: str, *, before: int | None = None, after: int | None = None, limit: int = 50) -> Transcript:
        """Return messages with their edits and reactions applied, oldest first. Without `before` and `after`, the newest ones."""
        path = with_query(f"/v1/server/rooms/{room}/transcript", before=before, after=after, limit=limit)
        return cast(Transcript, self.request("GET", path, retry=True))

    def post_system_message(
        self, room: str, text: str = "", *, custom: Json | None = None, key: str | None = None, silent: bool = False
    ) -> Position:
        """Post a message without a member as its author. `key` and `silent` are as in `post`."""
        body = {"text": text, "custom": custom, "silent": silent or None}
        return cast(Position, self.request("POST", f"/v1/server/rooms/{room}/messages", body, key=key or uuid4().hex, retry=True))

    def edit_message(self, room: str, seq: int, *, text: str | None = None, custom: Json | None = None) -> Position:
        """Replace any message's text, its custom data, or both."""
        body = {"text": text, "custom": custom}
        return cast(Position, self.request("PATCH", f"/v1/server/rooms/{room}/messages/{seq}", body, key=uuid4().hex, retry=True))

    def delete_message(self, room: str, seq: int) -> Position:
        return cast(Position, self.request("DELETE", f"/v1/server/rooms/{room}/messages/{seq}", key=uuid4().hex, retry=True))

    def retention(self, room: str) -> RetentionPolicy:
        """The key needs the `privacy` scope."""
        return cast(RetentionPolicy, self.request("GET", f"/v1/rooms/{room}/retention", retry=True))

    def update_retention(self, room: str, *, max_age_s: int | None = None, disappear_after_s: int | None = None) -> RetentionPolicy:
        """`max_age_s` also deletes existing messages, and on a workspace it covers the whole tenant. 0 turns a setting off."""
        body = {"max_age_s": max_age_s, "disappear_after_s": disappear_after_s}
        return cast(RetentionPolicy, self.request("PATCH", f"/v1/rooms/{room}/retention", body, retry=True))

    def tenant(self, workspace: str) -> TenantStatus:
        """Return whether the tenant is suspended, and the progress of its erasure."""
        return cast(TenantStatus, self.request("GET", f"/v1/server/tenants/{workspace}", retry=True))

    def suspend_tenant(self, workspace: str) -> TenantStatus:
        """Sign the tenant's users out, and refuse its tokens, new rooms and posts. The client must not be limited to a workspace."""
        return cast(TenantStatus, self.request("PATCH", f"/v1/server/tenants/{workspace}", {"suspended": True}, retry=True))

    def resume_tenant(self, workspace: str) -> TenantStatus:
        return cast(TenantStatus, self.request("PATCH", f"/v1/server/tenants/{workspace}", {"suspended": False}, retry=True))

    def erase_tenant(self, workspace: str) -> TenantStatus:
        """Start to erase the tenant's keys, rooms and users for good. Poll `tenant` until its `erasure` has `finished_at`."""
        return cast(TenantStatus, self.request("DELETE", f"/v1/server/tenants/{workspace}", retry=True))

    def create_bot(self, name: str, *, display: str = "") -> Bot:
        return cast(Bot, self.request("POST", "/v1/bots", {"name": name, "display": display}))

    def create_webhook(self, url: str, *, events: Sequence[str] = (), rooms: Sequence[str] = (), batch: bool = False) -> CreatedWebhook:
        """Store the returned secret: it cannot be retrieved later. With `batch`, a request can carry several events of one room."""
        body = {"url": url, "events": list(events), "rooms": list(rooms), **({"batch": True} if batch else {})}
        return cast(CreatedWebhook, self.request("POST", "/v1/webhooks", body))

    def set_dead_letter_policy(self, webhook: str, *, after_attempts: int | None) -> None:
        """Set an event aside after this many refusals, so that its room continues. With `None`, retries never stop."""
        self.request("PUT", f"/v1/webhooks/{webhook}/dead-letters/policy", {"after_attempts": after_attempts}, retry=True)

    def dead_letters(self, webhook: str) -> list[DeadLetter]:
        return cast(list[DeadLetter], self.request("GET", f"/v1/webhooks/{webhook}/dead-letters", retry=True)["dead_letters"])

    def replay_dead_letters(self, webhook: str) -> None:
        """Send them in the background. Each leaves the list when the endpoint accepts it."""
        self.request("POST", f"/v1/webhooks/{webhook}/dead-letters/replay")

    def discard_dead_letters(self, webhook: str) -> None:
        self.request("DELETE", f"/v1/webhooks/{webhook}/dead-letters")

    def _entries(self, name: str, **filters: str | bool | None) -> Iterator[Any]:
        cursor = None
        while True:
            page = self.request("GET", with_query(f"/v1/server/{name}", **filters, cursor=cursor, limit=200), retry=True)
            yield from page[name]
            if not (cursor := page.get("cursor")):
                return
