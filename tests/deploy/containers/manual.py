"""Runs the manual's commands in a working directory, as an operator would."""

import os
import re
import subprocess
import sys
import time
from pathlib import Path

from machines import ROOT

TIMEOUT_S = 1200


def manual(page: str, marker: str, changes: dict[str, str] | None = None) -> str:
    """The first shell block of docs/operate/PAGE.md that contains `marker`, with a user's own names in place of the examples."""
    text = (ROOT / f"docs/operate/{page}.md").read_text()
    blocks: list[str] = [block for block in re.findall(r"^```sh\n(.*?)^```$", text, re.MULTILINE | re.DOTALL) if marker in block]
    assert blocks, f"{page}.md has no block with `{marker}`"
    block = blocks[0]
    for example, own in (changes or {}).items():
        assert example in block, f"the block with `{marker}` in {page}.md no longer has `{example}`"
        block = block.replace(example, own)
    return block


class Shell:
    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        if "\n" in script:
            print(time.strftime("%T"), script.partition("\n")[0], file=sys.stderr)
        # Compose would pass this machine's settings on, and could act on another project.
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("HUBBUB_", "COMPOSE_"))}
        command = ["bash", "--norc", "-eo", "pipefail", "-c", script]
        return subprocess.run(command, cwd=self.directory, env=variables, input="", capture_output=True, text=True, timeout=TIMEOUT_S)

    def run(self, script: str) -> str:
        """Returns the standard output."""
        done = self.attempt(script)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def refusal(self, script: str) -> str:
        """Returns the output of a script that must fail."""
        done = self.attempt(script)
        assert done.returncode != 0, f"this succeeded: {script}\n{done.stdout}"
        return done.stdout + done.stderr
