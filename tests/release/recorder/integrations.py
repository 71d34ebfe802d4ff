"""API keys, the server API, webhooks, bots, slash commands and the assistant."""

from .checks import Checks
from .mocks import ANSWER, Mocks
from .session import Session, wait_for

SCOPES = ["users", "tokens", "rooms", "messages", "webhooks", "bots", "moderation", "privacy"]


def populate(s: Session, mocks: Mocks) -> None:
    for name, scopes in [("api-key", SCOPES), ("narrow-key", ["rooms"]), ("revoked-key", SCOPES)]:
        created = s.call("ada", "POST", "/v1/admin/api-keys", {"name": name, "scopes": scopes})
        s.bearers[name] = created["secret"]
    s.call("ada", "DELETE", f"/v1/admin/api-keys/{created['key']['id']}")

    customer = {"external_id": "customer-1", "display": "Customer", "custom": {"plan": "gold"}}
    s.users["customer"] = s.call("api-key", "POST", "/v1/server/users", customer)["id"]
    order = {"external_id": "order-1", "members": [s.users["customer"], s.users["ben"]], "custom": {"state": "shipped"}}
    s.rooms["order"] = s.call("api-key", "POST", "/v1/server/rooms", order)["id"]
    created = s.call("api-key", "POST", "/v1/webhooks", {"url": f"{mocks.url}/webhook", "rooms": [s.rooms["order"]]})
    s.saved["webhook"] = {"id": created["webhook"]["id"], "secret": created["secret"]}
    s.call("api-key", "PUT", "/v1/webhooks/before-send", {"url": f"{mocks.url}/before-send", "on_failure": "allow"})
    s.call("api-key", "POST", "/v1/server/messages", {"room": s.rooms["order"], "user": s.users["customer"], "text": "Where is my parcel?"})
    wait_for("a webhook delivery", lambda: s.get("api-key", deliveries(s))["deliveries"])
    add_batch_webhook(s, mocks)

    room = s.create("ada", "channel", "bots", ["ben"])
    bot = s.users["bot"] = s.call("ada", "POST", "/v1/bots", {"name": "builder", "display": "Builder"})["id"]
    s.saved["bot refresh"] = s.call("ada", "POST", f"/v1/bots/{bot}/tokens", {"refresh": True})["refresh"]
    s.saved["hook"] = s.call("ada", "POST", "/v1/incoming-webhooks", {"bot": bot, "room": s.rooms["bots"]})["path"]
    s.call(None, "POST", s.saved["hook"], {"text": "*Build 1042* is live"})
    s.call("ada", "PUT", "/v1/admin/commands/weather", {"url": f"{mocks.url}/command", "description": "Show the forecast", "bot": bot})
    s.call("ada", "PATCH", f"{room}/assistant", {"enabled": True, "instructions": "Answer briefly."})
    s.post("ben", room, f"<@{s.get('ben', '/v1/assistant')['user']}> are you there?")
    wait_for("the assistant's answer", lambda: ANSWER in str(s.get("ben", f"{room}/messages")))


def add_batch_webhook(s: Session, mocks: Mocks) -> None:
    room = s.create("ada", "group", "batched", ["ben", "customer"])
    created = s.call("api-key", "POST", "/v1/webhooks", {"url": f"{mocks.url}/batches", "rooms": [s.rooms["batched"]], "batch": True})
    s.saved["batch webhook"] = {"id": created["webhook"]["id"], "secret": created["secret"]}
    s.post("ada", room, "sent in a batch")
    wait_for("a batch's delivery", lambda: "message.created" in str(s.get("api-key", deliveries(s, "batch webhook"))))


def deliveries(s: Session, webhook: str = "webhook") -> str:
    return f"/v1/webhooks/{s.saved[webhook]['id']}/deliveries"


def check(s: Session, c: Checks) -> None:
    customer, order = f"/v1/server/users/{s.users['customer']}", f"/v1/server/rooms/{s.rooms['order']}"
    c.get("ada", "/v1/admin/api-keys", "revoked_at")
    c.get("api-key", customer, "gold")
    c.get("narrow-key", order, "shipped")
    c.request("narrow-key", "GET", customer, None, "", status=403)
    c.request("revoked-key", "GET", customer, None, "", status=401)
    c.request("api-key", "POST", "/v1/server/users", {"external_id": "customer-1"}, s.users["customer"])
    c.get("api-key", f"{order}/messages", "Where is my parcel?")
    c.get("api-key", "/v1/webhooks", "before-send", omit=("lag_ms", "failing_rooms"))
    c.get("api-key", "/v1/webhooks", '"batch": true', omit=("lag_ms", "failing_rooms"))
    c.get("api-key", deliveries(s), "message.created")
    c.get("ada", "/v1/bots", s.users["bot"])
    c.get("ada", "/v1/admin/commands", "Show the forecast")
    c.get("ada", "/v1/incoming-webhooks", s.rooms["bots"])
    c.get("ben", f"{s.room('bots')}/assistant", "Answer briefly.")
    c.get("ben", f"{s.room('bots')}/messages", ANSWER)
    c.request(None, "POST", "/v1/auth/refresh", {"refresh": s.saved["bot refresh"]}, s.users["bot"])
    c.request(None, "POST", s.saved["hook"], {"text": "Build 1043 is live"}, "ok")
    c.get("ben", "/v1/search?type=messages&q=1043", "Build 1043", omit=("at", "cmid", "indexed_percent"))
