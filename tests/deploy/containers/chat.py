"""A conversation with an attachment, which the tests expect to find whole after each operation."""

import json
import urllib.request
import uuid
from collections.abc import Callable
from contextlib import AbstractContextManager

from machines import eventually

ATTACHMENT = "the minutes of the launch meeting"
# Enough that each of three nodes almost always owns one.
ROOMS = 6
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def request(url: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> str:
    with DIRECT.open(urllib.request.Request(url, body, headers or {}), timeout=60) as response:
        return str(response.read().decode())


class Chat:
    def __init__(self, hubbub: Callable[[str], str], connect: Callable[[], AbstractContextManager[str]]) -> None:
        """`hubbub` runs a command on a node, and `connect` gives the URL for clients."""
        self.hubbub = hubbub
        self.connect = connect
        for name in ("ada", "leaver"):
            hubbub(f"user add {name}")
        self.rooms = [json.loads(hubbub(f"--json room create room{number} --owner ada"))["room"] for number in range(ROOMS)]
        self.texts: list[str] = []
        with connect() as url:
            upload = f"{url}/v1/rooms/{self.rooms[0]}/files?name=minutes.txt"
            self.attachment = json.loads(request(upload, ATTACHMENT.encode(), self.sign_in()))["attachment"]
        self.post("first", attachments=[self.attachment])

    def sign_in(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {json.loads(self.hubbub('--json token ada'))['access']}"}

    def post(self, text: str, **fields: object) -> None:
        """Posts to every room, and adds the fields in the first. Retries use the same key."""
        headers = eventually(self.sign_in) | {"Content-Type": "application/json"}
        keys = {room: str(uuid.uuid4()) for room in self.rooms}

        def send() -> None:
            with self.connect() as url:
                for room, key in keys.items():
                    body = json.dumps({"text": text} | (fields if room == self.rooms[0] else {}))
                    request(f"{url}/v1/rooms/{room}/messages", body.encode(), headers | {"Idempotency-Key": key})

        eventually(send)
        self.texts.append(text)

    def expect_whole(self) -> None:
        def read() -> tuple[list[list[str]], str]:
            headers = self.sign_in()
            with self.connect() as url:
                pages = [json.loads(request(f"{url}/v1/rooms/{room}/messages?after=0", None, headers)) for room in self.rooms]
                link = json.loads(request(f"{url}/v1/files/{self.attachment['id']}", None, headers))["url"]
                bodies = [[event["body"] for event in page["events"]] for page in pages]
                return [[body["message"]["text"] for body in room if "message" in body] for room in bodies], request(url + link)

        found = eventually(read)
        assert found == ([self.texts] * ROOMS, ATTACHMENT), f"expected {self.texts} in each room, and found {found}"

    def change_after_backup(self) -> None:
        self.post("after the backup")
        self.hubbub("user delete leaver --yes")

    def expect_restored(self) -> None:
        """The restore has undone the post of `change_after_backup`, but not its erasure."""
        self.texts.remove("after the backup")
        self.expect_whole()
        assert "leaver" not in self.hubbub("user list"), "an erased account is back"

    def expect_members(self, count: int) -> None:
        def check() -> None:
            status = json.loads(self.hubbub("--json cluster status"))["status"]
            members = status["nodes"]
            assert len(members) == count and all(member["slots"] for member in members), status

        eventually(check, 300)
