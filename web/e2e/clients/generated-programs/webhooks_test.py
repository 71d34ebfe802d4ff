"""Parses the webhook bodies on standard input with the generated Python models, and prints them as the models write them."""

import json
import sys

import attrs
from hubbub_rest import models

MODELS = {
    "batch": models.WebhookBatchPayload,
    "message.before_send": models.BeforeSendPayload,
    "command.invoked": models.SlashCommandPayload,
    "user.created": models.AccountEventPayload,
    "button.clicked": models.ButtonClickPayload,
}


def assert_described(value: object) -> None:
    """Fails if the document lacks a field that the server sent."""
    if isinstance(value, models.WebhookEventExternalIds):
        for entry in value.additional_properties.values():
            assert_described(entry)
    elif isinstance(value, models.WebhookBatch):
        assert not value.additional_properties, f"WebhookBatch lacks {value.additional_keys}"
        for item in value.events:
            assert_described(item)
    elif attrs.has(type(value)) and not isinstance(value, models.Custom):
        assert not value.additional_properties, f"{type(value).__name__} lacks {value.additional_keys}"
        for field in attrs.astuple(value, recurse=False):
            assert_described(field)


payloads = [MODELS.get(body["type"], models.WebhookPayload).from_dict(body) for body in json.load(sys.stdin)]
for payload in payloads:
    assert_described(payload)
json.dump([payload.to_dict() for payload in payloads], sys.stdout)
