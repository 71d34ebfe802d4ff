"""A REST client that remembers the users, rooms and secrets that it creates."""

import json
import time
import urllib.error
import urllib.request
import uuid
from collections.abc import Callable
from typing import Any

PASSWORD = "release fixture password"
# The protocol level of the release. Below it, history shows newer event kinds as erased.
LEVEL = 6


def wait_for[T](what: str, condition: Callable[[], T], seconds: float = 120) -> T:
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(0.1)
    return result


def decode(body: bytes) -> Any:
    """Returns JSON, or the text of a body that is not JSON."""
    try:
        return json.loads(body)
    except ValueError:
        return body.decode()


class Session:
    def __init__(self) -> None:
        self.url = ""
        self.users: dict[str, str] = {}
        self.rooms: dict[str, str] = {}
        # Access tokens and API keys, by the caller's name.
        self.bearers: dict[str, str] = {}
        # IDs, paths and secrets that the checks need later.
        self.saved: dict[str, Any] = {}

    def send(self, caller: str | None, method: str, path: str, body: object = None, **headers: str) -> tuple[int, bytes]:
        """Returns the status and the body. A `bytes` body is sent as it is, and any other as JSON."""
        content_type = "application/octet-stream" if isinstance(body, bytes) else "application/json"
        fields = {"content-type": content_type, "hubbub-client": "native", "idempotency-key": str(uuid.uuid4())}
        fields |= {name.replace("_", "-"): value for name, value in headers.items()}
        if caller:
            fields["authorization"] = f"Bearer {self.bearers[caller]}"
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        try:
            with urllib.request.urlopen(urllib.request.Request(self.url + path, data, fields, method=method), timeout=60) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as error:
            if error.code != 401 or caller not in self.users:
                return error.code, error.read()
        # On a slow machine, a recording outlasts an access token.
        self.bearers[caller] = self.call(None, "POST", "/v1/auth/login", login(caller))["access"]
        return self.send(caller, method, path, body, **headers)

    def call(self, caller: str | None, method: str, path: str, body: object = None, **headers: str) -> Any:
        status, response = self.send(caller, method, path, body, **headers)
        if status >= 300:
            raise RuntimeError(f"{method} {path}: {status} {response!r}")
        return decode(response)

    def get(self, caller: str | None, path: str) -> Any:
        return self.call(caller, "GET", path)

    def sign_up(self, name: str) -> Any:
        account = {"name": name, "display": f"{name.title()} Müller", "password": PASSWORD, "device": str(uuid.uuid4())}
        tokens = self.call(None, "POST", "/v1/auth/signup", account)
        self.users[name], self.bearers[name] = tokens["user"], tokens["access"]
        return tokens

    def room(self, name: str) -> str:
        """Returns the room's REST path."""
        return f"/v1/rooms/{self.rooms[name]}"

    def create(self, owner: str, kind: str, name: str, members: list[str], **settings: object) -> str:
        """Creates a room and returns its REST path. Channels are in the workspace `acme`."""
        body: dict[str, object] = {"kind": kind, "members": [self.users[member] for member in members]}
        if kind == "channel":
            settings["workspace"] = self.rooms["acme"]
        if kind != "direct":
            body |= {"room": f"01900000-0000-7000-8000-{len(self.rooms):012}", "settings": {"name": name, **settings}}
        self.rooms[name] = self.call(owner, "POST", "/v1/rooms", body)["room"]
        return self.room(name)

    def post(self, user: str, room: str, text: str, **fields: object) -> Any:
        return self.call(user, "POST", f"{room}/messages", {"text": text, **fields})


def login(name: str, **fields: str) -> dict[str, str]:
    """Returns the body of a sign-in request."""
    return {"name": name, "password": PASSWORD, "device": str(uuid.uuid4()), **fields}
