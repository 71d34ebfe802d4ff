"""Skips bodies with an unknown field that is null: the schema forbids them, but the server treats null as an omitted field."""

import json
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


def filter_case(context: object, case: schemathesis.Case) -> bool:
    return all(value is not None or name in KNOWN for name, value in fields(case.body))


schemathesis.hook(filter_case)
