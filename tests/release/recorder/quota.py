"""A user with so many files that their storage quota needs pages."""

from .checks import Checks
from .session import Session

# One more than fit in the rows of the 16 shards.
FILES = 16 * 16 + 1
ATTACHMENTS_MAX = 10
CONTENT = b"a small file"


def populate(s: Session) -> None:
    s.sign_up("quinn")
    room = s.create("ada", "group", "many files", ["ben", "quinn"])
    files = [s.call("quinn", "POST", f"{room}/files?name={number}.txt", CONTENT)["attachment"] for number in range(FILES)]
    groups = [files[start : start + ATTACHMENTS_MAX] for start in range(0, FILES, ATTACHMENTS_MAX)]
    s.saved["file messages"] = [s.post("quinn", room, "", attachments=group)["seq"] for group in groups]


def check(s: Session, c: Checks) -> None:
    # The total comes from the shards, but releasing a file needs its page.
    c.get("quinn", "/v1/me/storage", f'"used_bytes": {FILES * len(CONTENT)},')
    for seq in s.saved["file messages"]:
        c.request("quinn", "DELETE", f"{s.room('many files')}/messages/{seq}", None, "seq", omit=("at", "cmid"))
    c.get("quinn", "/v1/me/storage", '"used_bytes": 0,')
