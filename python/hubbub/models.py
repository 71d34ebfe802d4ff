"""The JSON objects of the server API."""

from typing import Any, Literal, NotRequired, TypedDict

SYSTEM_USER = "ffffffff-ffff-ffff-ffff-ffffffffffff"
"""The author of system messages."""

Json = dict[str, Any]
Role = Literal["guest", "member", "moderator", "owner"]
RoomRight = Literal[
    "post",
    "mention_all",
    "edit",
    "delete",
    "delete_others",
    "react",
    "pin",
    "upload",
    "run_command",
    "click_button",
    "edit_documents",
    "call",
    "summarize",
    "leave",
    "invite",
    "remove_members",
    "change_roles",
    "change_settings",
    "archive",
    "delete_room",
]
ViewerPolicy = Literal["closed", "token", "signed_in", "anyone"]


class User(TypedDict):
    id: str
    external_id: NotRequired[str]
    name: str
    display: str
    disabled: bool
    custom: Json
    created: bool


class Tokens(TypedDict):
    user: str
    login: str
    access: str
    expires_in_s: int
    refresh: NotRequired[str]


class Room(TypedDict):
    id: str
    external_id: NotRequired[str]
    kind: str
    settings: Json
    members: int
    head: int
    custom: Json
    labels: NotRequired[list[str]]
    created: bool
    room_type: NotRequired[str]


class RoleRights(TypedDict):
    """The limits of one role. If `allow` is present, every other right is denied."""

    allow: NotRequired[list[RoomRight]]
    deny: NotRequired[list[RoomRight]]


class RoomType(TypedDict):
    name: str
    owner: NotRequired[RoleRights]
    moderator: NotRequired[RoleRights]
    member: NotRequired[RoleRights]
    guest: NotRequired[RoleRights]


class ViewerBudget(TypedDict):
    """What all viewers of a room may send together."""

    messages_per_second: int
    bytes_per_second: int


class RoomAccess(TypedDict):
    viewers: ViewerPolicy
    post: bool
    react: bool
    budget: NotRequired[ViewerBudget]
    show_custom: NotRequired[bool]
    show_attachments: NotRequired[bool]


class ViewerToken(TypedDict):
    token: str
    expires_at: int


class Origin(TypedDict):
    """An imported message's time in Unix milliseconds. `thread` and `reply` are the keys of earlier imported messages."""

    at: int
    thread: NotRequired[str]
    broadcast: NotRequired[bool]
    reply: NotRequired[str]


class Message(TypedDict):
    room: str
    user: str
    text: str
    reply: NotRequired[int]
    thread: NotRequired[Json]
    custom: NotRequired[Json]
    silent: NotRequired[bool]
    key: NotRequired[str]
    attachments: NotRequired[list[Json]]
    origin: NotRequired[Origin]


class Position(TypedDict):
    room: str
    cmid: str
    seq: int
    ordinal: int
    at: int


class Event(Position):
    user: str
    body: Any


class Page(TypedDict):
    to: int
    head: int
    events: list[Event]
    marks: list[Event]


class Transcript(TypedDict):
    messages: list[Json]
    head: int
    before: NotRequired[int]
    after: NotRequired[int]


class InboxPage(TypedDict):
    rooms: list[Json]
    cursor: NotRequired[str]


class UnreadCount(TypedDict):
    room: str
    head: int
    unread: int


class UnreadCounts(TypedDict):
    rooms: list[UnreadCount]
    cursor: NotRequired[str]


class UploadedFile(TypedDict):
    attachment: Json


class BatchError(TypedDict):
    code: str
    detail: str
    temporary: bool
    reason: NotRequired[str]


class BatchResult(TypedDict, total=False):
    seq: int
    error: BatchError


class BatchResults(TypedDict):
    results: list[BatchResult]
    failed: int


class RetentionPolicy(TypedDict):
    max_age_s: int
    workspace_max_age_s: int
    disappear_after_s: int


class TenantErasure(TypedDict):
    requested_at: int
    finished_at: NotRequired[int]
    rooms: int
    users: int


class TenantStatus(TypedDict):
    workspace: str
    suspended: bool
    erasure: NotRequired[TenantErasure]


class Bot(TypedDict):
    id: str
    name: str
    display: str


class CreatedWebhook(TypedDict):
    webhook: Json
    secret: str


class DeadLetter(TypedDict):
    room: str
    seq: int
    target: NotRequired[int]
    event: str
    status: int
    at: int


class WebhookPayload(TypedDict):
    type: str
    timestamp: str
    data: Json


class WebhookBatchItem(WebhookPayload):
    """One event of a batch. Drop duplicates by `id`, because a retry may be packed differently."""

    id: str
