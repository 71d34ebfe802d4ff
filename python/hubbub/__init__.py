"""Server API client and webhook verification for the Hubbub chat server."""

from .client import Client
from .transport import ApiError
from .webhooks import WebhookVerificationError, verify_webhook

__all__ = ["ApiError", "Client", "WebhookVerificationError", "verify_webhook"]
