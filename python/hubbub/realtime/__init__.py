"""An asyncio client that receives and sends messages as one user or bot. It needs the `realtime` extra."""

from importlib.util import find_spec

if find_spec("websockets") is None:
    raise ModuleNotFoundError('hubbub.realtime needs the websockets library: install "hubbub-chat[realtime]"', name="websockets")

from .client import RealtimeClient
from .credentials import BotKey, Credentials, Password, TokenCallback
from .errors import RealtimeError
from .inbox import InboxPage, InboxRoom, LastMessage, Participant
from .models import (
    Authors,
    ButtonClick,
    Deletion,
    Edit,
    HistoryDropped,
    HistoryPage,
    InstallationChanged,
    MemberSignal,
    Message,
    Notice,
    PositionChanges,
    Positions,
    Reaction,
    ReactionTotal,
    Reactor,
    ReactorPage,
    ReadMarker,
    Refused,
    Retrying,
    RoomClosed,
    RoomEvent,
    RoomSignal,
    RoomView,
    Sent,
    Subscription,
    Typing,
)
from .stream import StreamWriter

__all__ = [
    "Authors",
    "BotKey",
    "ButtonClick",
    "Credentials",
    "Deletion",
    "Edit",
    "HistoryDropped",
    "HistoryPage",
    "InboxPage",
    "InboxRoom",
    "InstallationChanged",
    "LastMessage",
    "MemberSignal",
    "Message",
    "Notice",
    "Participant",
    "Password",
    "PositionChanges",
    "Positions",
    "Reaction",
    "ReactionTotal",
    "Reactor",
    "ReactorPage",
    "ReadMarker",
    "RealtimeClient",
    "RealtimeError",
    "Refused",
    "Retrying",
    "RoomClosed",
    "RoomEvent",
    "RoomSignal",
    "RoomView",
    "Sent",
    "StreamWriter",
    "Subscription",
    "TokenCallback",
    "Typing",
]
