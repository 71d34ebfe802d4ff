"""Records requests with the release's responses. `checks.rs` replays them in order."""

import hashlib
import json
from typing import Any

from .session import Session, decode, wait_for

# These fields depend on the time or on the request, and not only on stored data.
VOLATILE = {"access", "expires_in_s", "login", "refresh", "last_seen", "last_used", "recent_sign_in", "links_expire_at"}


def stable(value: Any, omit: set[str]) -> Any:
    """Removes the fields in `omit`, and signed links, which expire."""
    if isinstance(value, list):
        return [stable(item, omit) for item in value]
    if isinstance(value, dict):
        return {key: stable(item, omit) for key, item in value.items() if key not in omit and not str(item).startswith("/v1/files/")}
    return value


class Checks:
    """Every check names text that its response must contain, so that an empty response cannot become the expected one."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.recorded: list[dict[str, Any]] = []

    def get(self, caller: str | None, path: str, contains: str, *, lacks: str | None = None, omit: tuple[str, ...] = ()) -> None:
        """Waits for the response, because indexes and jobs catch up after a start."""

        def matches() -> bool:
            text = json.dumps(self.session.get(caller, path), ensure_ascii=False)
            return contains in text and not (lacks and lacks in text)

        try:
            wait_for(f"{contains!r} in {path}", matches, 60)
        except TimeoutError as error:
            raise TimeoutError(f"{error}: {self.session.get(caller, path)}") from None
        self.request(caller, "GET", path, None, contains, omit=omit)

    def request(
        self, caller: str | None, method: str, path: str, body: object, contains: str, *, status: int = 200, omit: tuple[str, ...] = ()
    ) -> None:
        actual, raw = self.session.send(caller, method, path, body)
        response = stable(decode(raw), VOLATILE.union(omit))
        if status >= 400:
            response = {key: value for key, value in response.items() if key in ("code", "reason")}
        if actual != status or contains not in json.dumps(response, ensure_ascii=False):
            raise AssertionError(f"{method} {path}: expected {status} with {contains!r}, got {actual} {raw!r}")
        self.recorded.append({"caller": caller, "method": method, "path": path, "body": body, "status": status, "response": response})

    def forbidden(self, caller: str | None, method: str, path: str, body: object, reason: str = "forbidden") -> None:
        self.request(caller, method, path, body, reason, status=403)

    def download(self, caller: str, path: str, pointer: str, starts_with: bytes) -> None:
        """Follows the signed link at the JSON pointer in the response, and records the hash of the file."""
        link = self.session.get(caller, path)
        for part in pointer.split("/")[1:]:
            link = link[int(part) if part.isdigit() else part]
        status, content = self.session.send(None, "GET", link)
        if status != 200 or not content.startswith(starts_with):
            raise AssertionError(f"{path} {pointer}: unexpected download: {status} {content[:40]!r}")
        self.request(caller, "GET", path, None, "")
        self.recorded[-1]["download"] = {"pointer": pointer, "sha256": hashlib.sha256(content).hexdigest()}
