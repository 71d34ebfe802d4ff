"""Records a backup, and the erasure ledger after a user in it was erased.

The backup predates every erasure. Otherwise the erasure queue would have a cursor, and a restored node would have to work through the
time since the recording before it serves, which would slow the test down more every year.
"""

from pathlib import Path

from . import privacy
from .checks import Checks
from .data import RECORDING, pack, write_manifest
from .node import Node
from .session import Session


def record(binary: Path, output: Path, work: Path) -> None:
    node, s = Node(binary, work, RECORDING), Session()
    checks = Checks(s)
    with node.serve({}, crash=False) as s.url:
        s.sign_up("ada")
        node.run("user", "promote", "ada")
        s.saved["refresh"] = s.sign_up("ben")["refresh"]
        privacy.add_users_to_erase(s)
        node.run("backup", "backup")
        privacy.erase(s, "eve")
        privacy.check_erased(s, checks, "eve")
        privacy.check_not_erased(s, checks, "zed")
    write_manifest(work, s, {"ledger": checks}, {})
    (work / "data/erasures.jsonl").rename(work / "erasures.jsonl")
    pack(work, output / "ledger.tar.gz", "backup", "erasures.jsonl")
