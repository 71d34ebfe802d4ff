"""Silent messages, and messages that hold only custom data."""

from .checks import Checks
from .session import LEVEL, Session


def populate(s: Session) -> None:
    sam = s.sign_up("sam")["user"]
    s.create("ada", "group", "silent", ["ben", "sam"])
    messages = f"/v1/server/rooms/{s.rooms['silent']}/messages"
    s.call("api-key", "POST", messages, {"text": f"<@{sam}> a silent mention", "silent": True})
    s.call("api-key", "POST", messages, {"custom": {"reward": "gold"}, "silent": True})
    edited = s.call("api-key", "POST", messages, {"text": "a silent score", "custom": {"score": "first"}, "silent": True})
    s.call("api-key", "PATCH", f"{messages}/{edited['seq']}", {"custom": {"score": "final"}})
    s.post("ben", s.create("ada", "group", "custom only", ["ben", "sam"]), "", custom={"move": "e4"})


def check(s: Session, c: Checks) -> None:
    room = s.room("silent")
    c.get("sam", f"{room}/messages?level={LEVEL}", '"silent": true')
    c.get("sam", f"{room}/transcript", "final", lacks="first")
    c.get("sam", f"{room}/state_hash?from=1&to={s.get('sam', f'{room}/messages')['head']}", "hash")
    c.get("sam", f"{s.room('custom only')}/messages?level={LEVEL}", "e4")
    c.get("sam", "/v1/me/unread", '"unread": 0', omit=("uncounted",))
    c.get("sam", "/v1/inbox", "a silent score", omit=("online",))
