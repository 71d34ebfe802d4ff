"""The values that the realtime client returns. Rooms and users are UUID strings, and times are Unix milliseconds."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from ..models import Json
from .errors import RealtimeError


@dataclass(frozen=True, slots=True)
class ReactionTotal:
    """The reactions to a message with one emoji.

    Attributes:
        count: How many users have reacted with it.
        users: The ids of the earliest of them, and the user's own if they are one. `RealtimeClient.reactors` lists all.
    """

    count: int
    users: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Reactor:
    """A `user` who has reacted to a message with `emoji`."""

    emoji: str
    user: str


@dataclass(frozen=True, slots=True)
class ReactorPage:
    """The `reactors` of a message by emoji and then by user id, and the `cursor` of the next page, which is None on the last one."""

    reactors: tuple[Reactor, ...]
    cursor: str | None


@dataclass(frozen=True, slots=True)
class Message:
    """A message in a room.

    Attributes:
        room: The room's id.
        seq: The position among the room's events. Other events, such as reactions, take numbers too.
        ordinal: The number of messages in the room up to this one.
        at: When it was sent, in Unix milliseconds. For an `imported` message, that is its original time.
        user: The author's id.
        cmid: The sender's idempotency key.
        text: Markdown, or a placeholder if `encrypted`. It can be empty if there are attachments or custom data.
        reply: The `seq` of the message that this one answers.
        thread: The `seq` of the first message of its thread.
        custom: The application's own data.
        attachments: The attached files, as the protocol describes them.
        encrypted: Whether it is end-to-end encrypted. This client cannot decrypt it.
        imported: Whether it comes from another system's history. A bot should not answer it.
        silent: Whether the backend sent it without an unread count or a notification.
        stored_at: When the server stored it, in Unix milliseconds. It differs from `at` only for an `imported` message.
        edited: In history and pins, whether the text was edited.
        reactions: In a member's history, the totals by emoji, the oldest first.
    """

    room: str
    seq: int
    ordinal: int
    at: int
    user: str
    cmid: str
    text: str
    reply: int | None = None
    thread: int | None = None
    custom: Json | None = field(default=None, hash=False)
    attachments: tuple[Json, ...] = field(default=(), hash=False)
    encrypted: bool = False
    imported: bool = False
    silent: bool = False
    stored_at: int = 0
    edited: bool = False
    reactions: Mapping[str, ReactionTotal] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, slots=True)
class Edit:
    """`user` replaced the `text` or the `custom` data of the message at `target`. What did not change is None.

    After an `encrypted` edit both are None, because this client cannot read the new text.
    """

    room: str
    seq: int
    at: int
    user: str
    target: int
    text: str | None = None
    custom: Json | None = field(default=None, hash=False)
    encrypted: bool = False


@dataclass(frozen=True, slots=True)
class Deletion:
    """`user` deleted the message at `target`. Only a moderator or the server gives a `reason`."""

    room: str
    seq: int
    at: int
    user: str
    target: int
    reason: str | None = None


@dataclass(frozen=True, slots=True)
class Reaction:
    """`user` added (`on`) or removed the reaction `emoji` on the message at `target`."""

    room: str
    seq: int
    at: int
    user: str
    target: int
    emoji: str
    on: bool


@dataclass(frozen=True, slots=True)
class HistoryDropped:
    """Retention removed all messages up to the seq `through`, without a `Deletion` for each."""

    room: str
    seq: int
    at: int
    user: str
    through: int


RoomEvent = Message | Edit | Deletion | Reaction | HistoryDropped
"""What `RealtimeClient.events` yields. Each has its own `seq` and time `at`. Later versions may add types."""


@dataclass(frozen=True, slots=True)
class Sent:
    """Where and when a message was stored, with the same meanings as in `Message`."""

    room: str
    seq: int
    ordinal: int
    at: int


@dataclass(frozen=True, slots=True)
class HistoryPage:
    """Messages with their edits applied, without deleted ones.

    Attributes:
        messages: Oldest first.
        before: Pass it to `history` for the next older page. It is None at the start of the room.
        authors: Display names by user id.
    """

    messages: tuple[Message, ...]
    before: int | None
    authors: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Subscription:
    """An open room's id, and its `recent` messages. Later ones arrive through `messages`."""

    room: str
    recent: HistoryPage


@dataclass(frozen=True, slots=True)
class RoomView:
    """The current state of a subscribed room.

    Attributes:
        room: The room's id.
        pins: Up to 50 pinned messages, oldest first, with their edits applied.
        reactions: By a message's `seq`, the number of users for each of its 20 most used emoji, the most used first.
        viewers: The number of subscribed connections, which lags by up to 8 s.
        custom: The room's custom data, if the room shows it to viewers.
        denied: Which of `post`, `edit`, `delete` and `react` the room's type or moderation denies every viewer.
    """

    room: str
    pins: tuple[Message, ...]
    reactions: Mapping[int, Mapping[str, int]] = field(hash=False)
    viewers: int
    custom: Json | None = field(hash=False)
    denied: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class RoomSignal:
    """A signal of the backend, whose `kind` starts with `app.`, or `floating_reactions` with their `counts` by emoji."""

    room: str
    kind: str
    data: str
    counts: Mapping[str, int] = field(hash=False)


@dataclass(frozen=True, slots=True)
class MemberSignal:
    """A signal that the member `user` sent with `signal`. The sender chooses `kind` and `data` freely, so validate both."""

    room: str
    user: str
    kind: str
    data: str


@dataclass(frozen=True, slots=True)
class Positions:
    """Where a later client can continue. Store `dataclasses.asdict(positions)` as JSON.

    Attributes:
        installation: Identifies the server's data set. Positions from another one are discarded.
        rooms: For each room, the `seq` up to which the application has taken all messages.
    """

    installation: str
    rooms: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class PositionChanges:
    """What to change in saved `Positions`.

    Attributes:
        installation: Replaces the saved one.
        rooms: The new position by room, or None to delete the room's.
    """

    installation: str
    rooms: Mapping[str, int | None]


@dataclass(frozen=True, slots=True)
class Typing:
    """Up to three other `users` who are typing in `room`, and the `count` of all others. It expires after 6 s unless repeated."""

    room: str
    users: tuple[str, ...]
    count: int


@dataclass(frozen=True, slots=True)
class ReadMarker:
    """Another `user` has read `room` up to `seq`."""

    room: str
    user: str
    seq: int


@dataclass(frozen=True, slots=True)
class Authors:
    """Display `names` by user id, for new authors in a subscribed `room`."""

    room: str
    names: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class RoomClosed:
    """A membership or subscription has ended, and the room's messages after `seq` are not delivered.

    `reason` is `removed` for a membership. For a subscription it is `banned`, `closed` or the error code that refused its renewal.
    """

    room: str
    seq: int
    reason: str


@dataclass(frozen=True, slots=True)
class InstallationChanged:
    """The server holds another data set, for example after a restore. Delivery restarts at the newest messages."""

    installation: str


@dataclass(frozen=True, slots=True)
class Retrying:
    """The connection or a token callback failed with `error`, and the client will try again."""

    error: RealtimeError


@dataclass(frozen=True, slots=True)
class Refused:
    """The server refused a frame that has no response, such as a signal. The client does not send it again."""

    error: RealtimeError


@dataclass(frozen=True, slots=True)
class ButtonClick:
    """`user` clicked the `button` of this bot's message at `seq`. A repeated request has the same `id`."""

    id: str
    room: str
    seq: int
    button: str
    user: str


Notice = ButtonClick | Typing | ReadMarker | Authors | RoomClosed | InstallationChanged | Retrying | Refused
"""What `RealtimeClient.notices` yields. Later versions may add types."""
