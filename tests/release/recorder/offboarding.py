"""A suspended tenant and an erased one."""

from dataclasses import dataclass

from .checks import Checks
from .session import Session, wait_for


@dataclass
class Tenant:
    path: str
    key: str
    user: str
    room: str


def create(s: Session, name: str) -> Tenant:
    workspace = s.call("api-key", "POST", "/v1/server/rooms", {"external_id": name, "kind": "workspace", "settings": {"name": name}})["id"]
    key = f"{name}-key"
    request = {"name": key, "scopes": ["users", "tokens", "rooms", "messages"], "workspace": workspace}
    s.bearers[key] = s.call("ada", "POST", "/v1/admin/api-keys", request)["secret"]
    user = s.call(key, "POST", "/v1/server/users", {"external_id": "employee"})["id"]
    room = s.call(key, "POST", "/v1/server/rooms", {"external_id": "office", "members": [user]})["id"]
    s.call(key, "POST", "/v1/server/messages", {"room": room, "user": user, "text": "business as usual"})
    return Tenant(f"/v1/server/tenants/{workspace}", key, user, room)


def populate(s: Session) -> None:
    suspended = s.saved["suspended tenant"] = create(s, "suspended")
    s.call("api-key", "PATCH", suspended.path, {"suspended": True})
    erased = s.saved["erased tenant"] = create(s, "erased")
    s.call("api-key", "DELETE", erased.path)
    wait_for("the tenant's erasure", lambda: "finished_at" in s.get("api-key", erased.path)["erasure"])


def check_suspended(c: Checks, tenant: Tenant) -> None:
    c.get("api-key", tenant.path, '"suspended": true')
    c.get(tenant.key, f"/v1/server/rooms/{tenant.room}/messages", "business as usual")
    c.forbidden(tenant.key, "POST", "/v1/server/users", {"external_id": "newcomer"}, "suspended")
    c.forbidden("api-key", "POST", f"/v1/server/users/{tenant.user}/tokens", {})
    for key in [tenant.key, "api-key"]:
        c.forbidden(key, "POST", "/v1/server/messages", {"room": tenant.room, "user": tenant.user, "text": "refused"})


def check_erased(c: Checks, tenant: Tenant) -> None:
    c.get("api-key", tenant.path, '"users": 1', omit=("finished_at",))
    c.get("ada", f"/v1/users?ids={tenant.user}", "Deleted user")
    c.request(tenant.key, "GET", "/v1/server/users", None, "", status=401)
    c.get("api-key", f"/v1/server/rooms/{tenant.room}/transcript", '"messages": []', omit=("head",))


def check(s: Session, c: Checks) -> None:
    check_erased(c, s.saved["erased tenant"])
    tenant = s.saved["suspended tenant"]
    check_suspended(c, tenant)
    c.request("api-key", "PATCH", tenant.path, {"suspended": False}, '"suspended": false')
    post = {"room": tenant.room, "user": tenant.user, "text": "resumed"}
    c.request(tenant.key, "POST", "/v1/server/messages", post, "seq", omit=("at", "cmid"))
