"""The Python package still has every released export, and accepts every released call."""

import copy
import json
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from python_api import Api, describe

HERE = Path(__file__).resolve().parent
CURRENT = describe(HERE.parents[1] / "python")


def differences(old: Any, new: Any, path: str) -> Iterator[str]:
    """Objects may gain keys. Everything else must be equal."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            yield from differences(value, new.get(key), f"{path}.{key}")
    elif old != new:
        yield f"{path} was {old}, is {new}"


def breaking_changes(old: Api, new: Api) -> list[str]:
    changes = list(differences(old, new, "hubbub"))
    for name in old.keys() & new.keys():
        for parameter, details in new[name].get("parameters", {}).items():
            is_optional = "default" in details or details["kind"].startswith("VAR_")
            if parameter not in old[name].get("parameters", {}) and not is_optional:
                changes.append(f"hubbub.{name} now requires {parameter}")
    return changes


class ReleasedApiTest(unittest.TestCase):
    def test_no_release_is_broken(self) -> None:
        recordings = sorted(HERE.glob("*/python.json"))
        self.assertTrue(recordings)
        for recording in recordings:
            with self.subTest(release=recording.parent.name):
                self.assertEqual(breaking_changes(json.loads(recording.read_text()), CURRENT), [])

    def test_breaking_changes_are_detected(self) -> None:
        changed = copy.deepcopy(CURRENT)
        del changed["verify_webhook"]
        changed["Client.history"]["parameters"]["limit"]["default"] = "1"
        changed["Client.user"]["parameters"] |= {"a": {"kind": "KEYWORD_ONLY"}, "b": {"kind": "KEYWORD_ONLY", "default": "None"}}
        names = [change.split()[0] for change in breaking_changes(CURRENT, changed)]
        self.assertCountEqual(names, ["hubbub.verify_webhook", "hubbub.Client.history.parameters.limit.default", "hubbub.Client.user"])

    def test_breaking_changes_of_the_realtime_client_are_detected(self) -> None:
        changed = copy.deepcopy(CURRENT)
        del changed["realtime.RealtimeClient.__aenter__"]
        del changed["realtime.RealtimeError"]["attributes"]["retry_after"]
        del changed["realtime.Notice"]["arguments"]["Typing"]
        changed["realtime.RealtimeClient.send"]["async"] = False
        changed["realtime.Message.__init__"]["parameters"]["seq"]["type"] = "str"
        names = [change.split()[0].removeprefix("hubbub.realtime.") for change in breaking_changes(CURRENT, changed)]
        removed = ["RealtimeClient.__aenter__", "RealtimeError.attributes.retry_after", "Notice.arguments.Typing"]
        self.assertCountEqual(names, [*removed, "RealtimeClient.send.async", "Message.__init__.parameters.seq.type"])


if __name__ == "__main__":
    unittest.main()
