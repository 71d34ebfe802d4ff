"""Identities, an address, a scheduled message and an export that an account's recovery has suspended."""

import json
import uuid

from .accounts import jwt, verify_address
from .checks import Checks
from .mocks import Mocks
from .personal import in_seconds
from .privacy import PENDING_S
from .session import PASSWORD, Session, wait_for

REDIRECT = "https://chat.example.org/oidc"


def populate(s: Session, mocks: Mocks) -> None:
    s.sign_up("vera")
    flow = s.call("vera", "POST", "/v1/me/oidc/start", {"redirect_uri": REDIRECT, "proof": {"password": PASSWORD}})
    s.call("vera", "POST", "/v1/me/oidc/finish", {"code": "fixture", "redirect_uri": REDIRECT, "verifier": flow["verifier"]})
    verify_address(s, mocks, "vera")
    s.create("vera", "group", "recovered", ["ben"])
    # It becomes due after the crash, and before the jobs that the checks wait for.
    s.call(
        "vera", "PUT", f"/v1/me/scheduled/{uuid.uuid4()}", {"room": s.rooms["recovered"], "text": "planted", "at": in_seconds(PENDING_S)}
    )
    reset(s, "vera")
    # An export expires, so it belongs to a user whose credentials no check lists.
    s.sign_up("xavier")
    s.call("xavier", "POST", "/v1/me/export")
    wait_for("the data export", lambda: s.get("xavier", "/v1/me/export")["state"] == "ready")
    reset(s, "xavier")
    add_claimed_account(s)


def reset_code(s: Session, name: str) -> str:
    return str(s.call("ada", "POST", f"/v1/admin/users/{s.users[name]}/password-reset")["code"])


def reset(s: Session, name: str) -> None:
    s.call(None, "POST", "/v1/auth/password/reset", {"code": reset_code(s, name), "password": PASSWORD})


def add_claimed_account(s: Session) -> None:
    """A JWT claims the account, so that the tests can try its suspended identity without a provider."""
    line = json.dumps({"ts": 1_700_000_000, "user": "quentin", "text": "before the move"})
    s.call("ada", "POST", "/v1/admin/imports?workspace=moved&room=history&owner=ada", f"{line}\n".encode())
    invitations = s.call("ada", "POST", "/v1/admin/import-invitations", {})["invitations"]
    code = next(invitation["code"] for invitation in invitations if "quentin" in invitation["username"])
    claim = {"code": code, "token": jwt("claimant"), "device": str(uuid.uuid4())}
    s.users["claimant"] = s.call(None, "POST", "/v1/auth/claim", claim)["user"]
    for disabled in [True, False]:
        s.call("ada", "PATCH", f"/v1/admin/users/{s.users['claimant']}", {"disabled": disabled})


def check(s: Session, c: Checks) -> None:
    c.get("vera", "/v1/me/credentials", '"kind": "identity"', lacks='"suspended": false')
    c.get("vera", "/v1/me/scheduled", "failed", omit=("detail",))
    c.get("ben", f"{s.room('recovered')}/messages", "created", lacks="planted")
    c.get("xavier", "/v1/me/export", "none")
    c.get("ada", "/v1/me/credentials", "api_key_created")
    credentials = f"/v1/admin/users/{s.users['claimant']}/credentials"
    exchange = {"token": jwt("claimant")}
    c.get("ada", credentials, '"suspended": true')
    c.forbidden(None, "POST", "/v1/auth/exchange", exchange)
    c.request("ada", "POST", f"{credentials}/{s.get('ada', credentials)['credentials'][0]['id']}/confirm", None, "", status=204)
    c.request(None, "POST", "/v1/auth/exchange", exchange, s.users["claimant"])
