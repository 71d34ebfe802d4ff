"""Verifies requests from the server, as Standard Webhooks 1.0 specifies."""

import base64
import hmac
import json
import re
import time
from collections.abc import Iterable
from typing import Protocol, cast

from .models import WebhookPayload

TOLERANCE_S = 300


class Headers(Protocol):
    def items(self) -> Iterable[tuple[str, str]]: ...


class WebhookVerificationError(Exception):
    """The request was not signed with this secret, or not within the last five minutes."""


def verify_webhook(secret: str, body: bytes | str, headers: Headers) -> WebhookPayload:
    """Return the payload. `body` must be the raw request body, not parsed JSON.

    A payload of the type `batch` has its events in `data["events"]`, each a `WebhookBatchItem`.
    """
    found = {name.lower(): value for name, value in headers.items()}
    message_id, timestamp = found.get("webhook-id", ""), found.get("webhook-timestamp", "")
    if not message_id or not message_id.isascii() or not re.fullmatch(r"[0-9]{1,12}", timestamp):
        raise WebhookVerificationError("the webhook headers are missing or malformed")
    if abs(time.time() - int(timestamp)) > TOLERANCE_S:
        raise WebhookVerificationError("the timestamp is more than 5 minutes off")
    key = base64.b64decode(secret.removeprefix("whsec_"))
    if not key:
        raise ValueError("the webhook secret is empty")
    content = f"{message_id}.{timestamp}.".encode() + (body.encode() if isinstance(body, str) else body)
    expected = "v1," + base64.b64encode(hmac.digest(key, content, "sha256")).decode()
    if not any(given.isascii() and hmac.compare_digest(given, expected) for given in found.get("webhook-signature", "").split()):
        raise WebhookVerificationError("no signature matches")
    return cast(WebhookPayload, json.loads(body))
