"""Skips the requests on which the document's schemas and the server differ.

The server treats an unknown field that is null as omitted, and reads unsigned 64-bit integers where the document says `int64`.
It refuses `push_days` together with `refresh`, which the document says only in words.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import schemathesis  # type: ignore[import-not-found]

DOCUMENT = Path(__file__).parents[3] / "docs/api/openapi.json"


def fields(value: object) -> Iterator[tuple[str, Any]]:
    """Yields the name and value of every field, at any depth."""
    if isinstance(value, dict):
        yield from value.items()
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from fields(item)


KNOWN = {name for key, value in fields(json.loads(DOCUMENT.read_text())) if key == "properties" for name in value}


def needs_unsigned_64_bits(value: object) -> bool:
    return re.fullmatch("[0-9]{19,20}", str(value)) is not None and 2**63 <= int(str(value)) < 2**64


def combines_push_days_and_refresh(body: object) -> bool:
    return isinstance(body, dict) and body.get("push_days") is not None and body.get("refresh") is True


def filter_case(context: object, case: schemathesis.Case) -> bool:
    parts = [case.path_parameters, case.query, case.body]
    values = [item for _, value in fields(parts) for item in (value if isinstance(value, list) else [value])]
    if any(map(needs_unsigned_64_bits, values)) or combines_push_days_and_refresh(case.body):
        return False
    return all(value is not None or name in KNOWN for name, value in fields(case.body))


schemathesis.hook(filter_case)
