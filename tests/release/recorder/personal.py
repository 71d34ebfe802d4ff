"""Scheduled messages, reminders, sidebar sections, forwards, message requests and the server's settings."""

import time
import uuid

from .checks import Checks
from .privacy import PENDING_S
from .session import Session, wait_for

SCHEDULED_TEXT = "scheduled before the crash"


def in_seconds(seconds: int) -> int:
    return int((time.time() + seconds) * 1_000)


def schedule(s: Session, room: str, text: str, seconds: int) -> None:
    s.call("ben", "PUT", f"/v1/me/scheduled/{uuid.uuid4()}", {"room": s.rooms[room], "text": text, "at": in_seconds(seconds)})


def populate(s: Session) -> None:
    """Must come after every sign-up, because it restricts them."""
    room = s.create("ada", "channel", "later", ["ben"])
    forward = {"room": s.rooms["general"], "seq": s.saved["thread"], "text": "Please read this"}
    s.saved["forward"] = s.call("ben", "POST", f"{room}/forwards", forward)["seq"]
    # A content rule refuses this message, so it stays in the list for good.
    schedule(s, "later", "please block this", 0)
    wait_for("the scheduled message to fail", lambda: "failure" in str(s.get("ben", "/v1/me/scheduled")))
    s.call("ben", "PUT", f"/v1/me/reminders/{s.rooms['general']}/{s.saved['thread']}", {"at": in_seconds(0)})
    section = {"id": str(uuid.uuid4()), "name": "Projects", "workspace": s.rooms["acme"], "rooms": [s.rooms["later"]], "collapsed": True}
    s.call("ben", "PUT", "/v1/me/sections", {"version": 0, "sections": [section]})
    s.saved["unnamed group"] = s.call("ada", "POST", "/v1/groups", {"members": [s.users["cleo"], s.users["olga"]]})["room"]
    s.sign_up("stranger")
    s.call("ada", "PATCH", "/v1/admin/settings", {"message_requests": True, "signup": "invite"})
    s.saved["request"] = s.call("stranger", "POST", "/v1/rooms", {"kind": "direct", "members": [s.users["olga"]]})["room"]
    unwanted = s.call("stranger", "POST", "/v1/rooms", {"kind": "direct", "members": [s.users["cleo"]]})["room"]
    s.post("stranger", f"/v1/rooms/{unwanted}", "an unwanted offer")
    s.saved["request report"] = s.call("cleo", "POST", f"/v1/me/requests/{unwanted}/report", {"category": "spam"})["id"]


def leave_pending_jobs(s: Session) -> None:
    """The next start must send a message, fire a reminder and clear a status."""
    schedule(s, "later", SCHEDULED_TEXT, PENDING_S)
    s.call("ben", "PUT", f"/v1/me/reminders/{s.rooms['later']}/{s.saved['forward']}", {"at": in_seconds(PENDING_S)})
    s.call("stranger", "PATCH", "/v1/me", {"status_text": "Back soon", "status_until": in_seconds(PENDING_S)})


def check(s: Session, c: Checks) -> None:
    room = s.room("later")
    c.get("ben", f"{room}/transcript", SCHEDULED_TEXT, omit=("at",))
    c.get("ben", "/v1/me/scheduled", "please block this", lacks=SCHEDULED_TEXT, omit=("detail",))
    c.get("ben", "/v1/me/reminders", "Please read this", lacks='"due": false')
    c.get("ben", f"/v1/users?ids={s.users['stranger']}", "Stranger", lacks="Back soon")
    c.get("ben", "/v1/me/sections", "Projects")
    c.get("ben", f"{room}/forwards/{s.saved['forward']}", "thread root")
    c.request("olga", "POST", "/v1/groups", {"members": [s.users["ada"], s.users["cleo"]]}, s.saved["unnamed group"])
    c.get("ada", "/v1/admin/settings", '"message_requests": true')
    c.get("ada", f"/v1/reports/{s.saved['request report']}", s.users["stranger"])
    c.get("olga", "/v1/me/requests", s.saved["request"])
