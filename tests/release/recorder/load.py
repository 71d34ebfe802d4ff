"""Records the report of a short load test."""

import gzip
import subprocess
from pathlib import Path

from .data import require_anonymous

SCENARIO = """
name = "release"
description = "a few users post, and lose their connections once"
seed = 1
population = { users = 8 }
rooms = [{ count = 4, members = 4 }]
persona.chatter = { per_minute = 60, actions = { post = 6, edit = 1, react = 1, read = 1, page = 1 } }
phase = [{ name = "warm-up", duration = "2s", measured = false }, { name = "steady", duration = "10s" }]
fault = [{ do = "disconnect", at = "6s" }]
"""


def record(binary: Path, bench: Path, output: Path, work: Path) -> None:
    (work / "release.toml").write_text(SCENARIO)
    (work / "hubbub").symlink_to(binary)
    subprocess.run([bench, "run", "release.toml", "--start", "--server", "./hubbub", "--json", "report.json"], cwd=work, check=True)
    report = (work / "report.json").read_bytes()
    require_anonymous("the load report", report, work)
    (output / "load-report.json.gz").write_bytes(gzip.compress(report, mtime=0))
