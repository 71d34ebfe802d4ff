"""A room type of the server, and a tenant's type that overrides it."""

from .checks import Checks
from .session import Session
from .tenants import KEY

TYPES = "/v1/server/room-types"


def populate(s: Session) -> None:
    s.call("api-key", "PUT", f"{TYPES}/ticket", {"member": {"deny": ["edit", "delete"]}, "guest": {"allow": ["react"]}})
    s.call(KEY, "PUT", f"{TYPES}/ticket", {"member": {"allow": ["react"]}})
    ticket = {"external_id": "ticket-1", "room_type": "ticket"}
    s.rooms["ticket"] = s.call("api-key", "POST", "/v1/server/rooms", {**ticket, "members": [s.users["ben"]]})["id"]
    s.saved["tenant ticket"] = s.call(KEY, "POST", "/v1/server/rooms", {**ticket, "members": [s.users["tenant user"]]})["id"]
    s.saved["ticket message"] = s.post("ben", s.room("ticket"), "on the record")["seq"]


def check(s: Session, c: Checks) -> None:
    room = s.room("ticket")
    message = f"{room}/messages/{s.saved['ticket message']}"
    c.get("api-key", TYPES, "delete")
    c.get(KEY, TYPES, "react", lacks="delete")
    # A later release may add rights.
    c.get("ben", room, '"room_type": "ticket"', omit=("rights", "online"))
    c.forbidden("ben", "PATCH", message, {"text": "off the record"}, "not_permitted")
    c.forbidden("ben", "DELETE", message, None, "not_permitted")
    c.request("ben", "POST", f"{room}/messages", {"text": "still allowed"}, "seq", omit=("at", "cmid"))
    post = {"room": s.saved["tenant ticket"], "user": s.users["tenant user"], "text": "denied by the tenant"}
    c.forbidden(KEY, "POST", "/v1/server/messages", post, "not_permitted")
