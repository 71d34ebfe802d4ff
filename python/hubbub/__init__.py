"""Server API client and webhook verification for the Hubbub chat server."""

from .acting import ActingUser, ext
from .client import Client
from .models import SYSTEM_USER
from .transport import ApiError
from .webhooks import WebhookVerificationError, verify_webhook

__all__ = ["SYSTEM_USER", "ActingUser", "ApiError", "Client", "WebhookVerificationError", "ext", "verify_webhook"]
