"""Open rooms, streamed messages, buttons, custom data, system messages, dead letters and the inbox."""

from .checks import Checks
from .mocks import REFUSING_PATH, Mocks
from .session import LEVEL, Session, wait_for

BUTTONS = {"hubbub:buttons": [{"id": "refund", "label": "Refund me", "style": "primary"}]}


def populate(s: Session, mocks: Mocks) -> None:
    s.sign_up("nina")
    room = s.create("ada", "group", "live", ["ben", "nina", "bot"])
    server = f"/v1/server/rooms/{s.rooms['live']}"
    settings = {"show_attachments": True, "show_custom": True, "budget": {"messages_per_second": 7, "bytes_per_second": 70_000}}
    s.call("ada", "PUT", f"{room}/access", {"viewers": "anyone", "post": True, "react": True, **settings})
    leak = s.post("nina", room, "a card number")
    s.call("api-key", "PATCH", f"{server}/messages/{leak['seq']}", {"text": "redacted"})
    s.call("api-key", "PUT", f"{server}/labels", {"labels": ["open", "team:billing"]})
    hidden = s.post("ada", s.create("ada", "group", "hidden", ["ben", "nina"]), "out of sight")
    s.call("nina", "PUT", f"/v1/me/hidden/{s.rooms['hidden']}?ordinal={hidden['ordinal']}")
    notice = s.call("api-key", "POST", f"{server}/messages", {"text": "The show starts", "custom": {"stage": "planned"}})
    s.call("api-key", "PATCH", f"{server}/messages/{notice['seq']}", {"custom": {"stage": "running"}})
    add_stream(s, room)
    add_dead_letter(s, mocks)


def add_stream(s: Session, room: str) -> None:
    s.bearers["bot"] = s.call("ada", "POST", f"/v1/bots/{s.users['bot']}/tokens", {})["access"]
    stream = f"{room}/streams/{s.call('bot', 'POST', f'{room}/streams', {'key': 'answer', 'text': 'A streamed'})['id']}"
    s.call("bot", "POST", f"{stream}/append", {"text": " answer"})
    s.saved["streamed"] = s.call("bot", "POST", f"{stream}/finish", {"custom": BUTTONS})["seq"]


def add_dead_letter(s: Session, mocks: Mocks) -> None:
    room = s.create("ada", "group", "refused", ["ben", "nina"])
    request = {"url": mocks.url + REFUSING_PATH, "rooms": [s.rooms["refused"]], "events": ["message.created"]}
    letters = f"/v1/webhooks/{s.call('api-key', 'POST', '/v1/webhooks', request)['webhook']['id']}/dead-letters"
    s.call("api-key", "PUT", f"{letters}/policy", {"after_attempts": 1})
    s.post("ada", room, "the endpoint refuses this")
    wait_for("the dead letter", lambda: s.get("api-key", letters)["dead_letters"])
    s.saved["dead letters"] = letters


def check(s: Session, c: Checks) -> None:
    room = s.room("live")
    c.get("ben", f"{room}/access", '"messages_per_second": 7')
    c.get("ben", f"{room}/messages?limit=200", "redacted", lacks="a card number")
    c.get("ben", f"{room}/messages?level={LEVEL}", "access_changed")
    c.get("ben", f"{room}/messages", '"erased"')
    c.get("ben", f"{room}/transcript", "A streamed answer")
    c.get("api-key", f"/v1/server/rooms/{s.rooms['live']}/transcript", "running", lacks="planned")
    c.request("ben", "POST", f"{room}/messages/{s.saved['streamed']}/clicks", {"button": "refund"}, s.users["bot"], omit=("at", "id"))
    c.get("api-key", s.saved["dead letters"], s.rooms["refused"])
    c.get("nina", "/v1/inbox", "the endpoint refuses this", lacks="out of sight", omit=("online",))
    c.get("nina", "/v1/inbox?hidden=true", "out of sight", omit=("online",))
    c.get("nina", "/v1/inbox?labels=open", "team:billing", lacks=s.rooms["refused"], omit=("online",))
    c.get("nina", "/v1/me/unread", s.rooms["live"])
