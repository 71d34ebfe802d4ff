"""A tenant with its key, users and rooms, and a ban that outlasts the erasure of its user."""

from . import privacy
from .checks import Checks
from .session import Session

KEY = "tenant-key"


def populate(s: Session) -> None:
    workspace = s.call(
        "api-key", "POST", "/v1/server/rooms", {"external_id": "globex", "kind": "workspace", "settings": {"name": "Globex"}}
    )
    s.saved["tenant"] = workspace["id"]
    key = {"name": KEY, "scopes": ["users", "rooms", "messages", "moderation"], "workspace": workspace["id"]}
    s.bearers[KEY] = s.call("ada", "POST", "/v1/admin/api-keys", key)["secret"]
    # The first external ID also exists outside the tenant.
    for name, external_id in [("tenant user", "customer-1"), ("troll", "troll")]:
        s.users[name] = s.call(KEY, "POST", "/v1/server/users", {"external_id": external_id, "display": name.title()})["id"]
    room = s.call(KEY, "POST", "/v1/server/rooms", {"external_id": "order-1", "members": [s.users["tenant user"]]})["id"]
    s.call(KEY, "POST", "/v1/server/messages", {"room": room, "user": s.users["tenant user"], "text": "inside the tenant"})
    s.saved["tenant room"] = room
    s.users["outsider"] = s.call(KEY, "POST", "/v1/server/users", {"external_id": "outsider", "workspace_member": False})["id"]
    s.call("api-key", "PATCH", f"/v1/rooms/{workspace['id']}/retention", {"max_age_s": privacy.CENTURY_S})
    s.call(KEY, "PUT", f"/v1/moderation/{workspace['id']}/sanctions/{s.users['troll']}", {"kind": "ban", "reason": "Trolling"})
    privacy.erase(s, "troll")


def check(s: Session, c: Checks) -> None:
    c.get(KEY, "/v1/server/users", s.users["tenant user"], lacks=s.users["customer"])
    c.get(KEY, "/v1/server/rooms", s.saved["tenant room"], lacks=s.rooms["order"])
    c.get(KEY, f"/v1/server/rooms/{s.saved['tenant room']}/messages", "inside the tenant")
    c.request(KEY, "POST", "/v1/server/users", {"external_id": "customer-1"}, s.users["tenant user"])
    c.request(KEY, "GET", f"/v1/server/users/{s.users['customer']}", None, "not_found", status=404)
    c.request(KEY, "GET", f"/v1/server/rooms/{s.rooms['order']}", None, "not_found", status=404)
    # The identity returns as a new account, which is banned and so does not join the workspace.
    c.request(KEY, "POST", "/v1/server/users", {"external_id": "troll"}, '"created": true', omit=("id", "name", "display"))
    # An upsert keeps a customer outside the workspace.
    c.request(KEY, "POST", "/v1/server/users", {"external_id": "outsider"}, s.users["outsider"])
    c.get(KEY, f"/v1/server/rooms/{s.saved['tenant']}/members", s.users["tenant user"], lacks=s.users["outsider"])
    c.get("api-key", f"/v1/rooms/{s.saved['tenant room']}/retention", str(privacy.CENTURY_S))
