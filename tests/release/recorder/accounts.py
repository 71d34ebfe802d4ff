"""Profiles, sign-in methods, invitations and notification settings."""

import base64
import hmac
import json
import re
import time

from .checks import Checks
from .mocks import Mocks
from .session import PASSWORD, Session, login, wait_for

JWT_ISSUER = "fixture-issuer"
JWT_SECRET = "a shared secret for the release fixtures"
YEAR_2200 = 7_258_118_400
# The example subscription of RFC 8291, section 5.
PUSH_KEYS = {
    "auth": "BTBZMqHH6r4Tts7J_aSIgg",
    "p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
}


def totp(secret: str) -> str:
    """RFC 6238."""
    digest = hmac.digest(base64.b32decode(secret), (int(time.time()) // 30).to_bytes(8), "sha1")
    offset = digest[-1] & 15
    return f"{(int.from_bytes(digest[offset : offset + 4]) & 0x7FFFFFFF) % 1_000_000:06}"


def jwt(subject: str) -> str:
    def encode(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    parts = [{"alg": "HS256", "typ": "JWT"}, {"iss": JWT_ISSUER, "sub": subject, "exp": YEAR_2200}]
    signed = ".".join(encode(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{encode(hmac.digest(JWT_SECRET.encode(), signed.encode(), 'sha256'))}"


def populate(s: Session, mocks: Mocks) -> None:
    for name in ["tess", "dora", "former"]:
        s.sign_up(name)
    s.call("former", "PATCH", "/v1/me", {"name": "renamed", "status_text": "On holiday", "hide_last_seen": True})
    s.users["renamed"], s.bearers["renamed"] = s.users.pop("former"), s.bearers.pop("former")
    s.call("ada", "PATCH", f"/v1/admin/users/{s.users['dora']}", {"disabled": True})
    s.call("ada", "POST", f"/v1/admin/users/{s.users['renamed']}/password-reset")
    s.saved["totp"] = s.call("tess", "POST", "/v1/me/totp", {"password": PASSWORD})["secret"]
    s.saved["recovery"] = s.call("tess", "POST", "/v1/me/totp/confirm", {"code": totp(s.saved["totp"])})["codes"][0]
    s.users["external"] = s.call(None, "POST", "/v1/auth/exchange", {"token": jwt("external")})["user"]
    signed_out = s.call(None, "POST", "/v1/auth/login", login("olga"))
    s.call("olga", "DELETE", f"/v1/devices/{signed_out['login']}")
    s.saved["revoked"] = signed_out["refresh"]
    s.call("ada", "POST", "/v1/invites", {"days": 365, "note": "sign-up"})
    s.call("ada", "POST", f"/v1/workspaces/{s.rooms['acme']}/invites", {"channels": [s.rooms["general"]], "note": "workspace"})
    add_notifications(s, mocks)


def add_notifications(s: Session, mocks: Mocks) -> None:
    quiet_hours = {"enabled": False, "start": "22:00", "end": "07:00", "time_zone": "Europe/Berlin"}
    s.call("ben", "PATCH", "/v1/notifications/preferences", {"keywords": ["launch"], "quiet_hours": quiet_hours})
    general = f"/v1/notifications/rooms/{s.rooms['general']}"
    s.call("ben", "PATCH", general, {"level": "all", "favourite": True})
    s.call("ben", "PUT", f"{general}/threads/{s.saved['thread']}", {"level": "nothing"})
    # The mock has no TLS, so the subscriber is a user who is never notified.
    s.call("renamed", "POST", "/v1/push/subscriptions", {"endpoint": f"{mocks.url.replace('http', 'https')}/push", "keys": PUSH_KEYS})
    s.create("renamed", "group", "watched", ["ben"])
    s.call("renamed", "PATCH", f"/v1/notifications/rooms/{s.rooms['watched']}", {"level": "all"})
    s.call("ada", "PUT", "/v1/push/attention", {"active": True})
    verify_address(s, mocks, "ben")
    s.post("ada", s.room("general"), f"<@{s.users['ben']}> the launch is near")


def request_address(s: Session, name: str) -> None:
    s.call(name, "PUT", "/v1/email", {"address": f"{name}@example.org", "proof": {"password": PASSWORD}})


def verify_address(s: Session, mocks: Mocks, name: str) -> None:
    mocks.smtp.texts.clear()
    request_address(s, name)
    code = wait_for("the verification e-mail", lambda: re.findall(r"verify#(\S+)", "".join(mocks.smtp.texts)))[0]
    s.call(None, "POST", "/v1/email/verify", {"code": code})


def check(s: Session, c: Checks) -> None:
    c.get("ada", "/v1/admin/users", '"disabled": true')
    c.get("ben", "/v1/users?q=renamed", "On holiday")
    c.request(None, "POST", "/v1/auth/login", login("renamed"), s.users["renamed"])
    c.request(None, "POST", "/v1/auth/login", login("dora"), "forbidden", status=403)
    c.request(None, "POST", "/v1/auth/login", login("tess"), "required", status=401)
    c.request(None, "POST", "/v1/auth/login", login("tess", code=s.saved["recovery"]), s.users["tess"])
    c.request(None, "POST", "/v1/auth/exchange", {"token": jwt("external")}, s.users["external"])
    # The error code changes when the revocation expires.
    c.request(None, "POST", "/v1/auth/refresh", {"refresh": s.saved["revoked"]}, "", status=401, omit=("code",))
    c.get("ben", "/v1/notifications/preferences", "Europe/Berlin")
    c.get("ben", "/v1/notifications/capabilities", "vapid_key")
    c.get("renamed", "/v1/push/subscriptions", '"id"')
    c.get("ben", "/v1/email", '"verified": "ben@example.org"')
