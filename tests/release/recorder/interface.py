"""Records the names that programs and operators depend on."""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from . import sdk_exports

PYTHON_API = Path(__file__).resolve().parents[1] / "python_api.py"


def run(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True)


def record(binary: Path, bench: Path, source: Path, output: Path) -> None:
    (output / "cli.txt").write_text("".join(list_commands(binary)))
    (output / "bench-cli.txt").write_text("".join(list_commands(bench)))
    (output / "config.toml").write_text(run(binary, "config", "print"))
    (output / "metrics.txt").write_text("".join(list_metrics(source)))
    (output / "python.json").write_text(run(sys.executable, "-B", PYTHON_API, source / "python"))
    (output / "kotlin.txt").write_text("".join(list_kotlin_declarations(source)))
    (output / "npm.txt").write_text("".join(list_npm_packages(source)))
    sdk_exports.record(source)


def list_commands(binary: Path, *command: str) -> Iterator[str]:
    """Yields one line per command: its words, a colon, and its flags."""
    text = run(binary, *command, "-h")
    flags = [flag for pair in re.findall(r"^ {2,6}(?:(-\w), )?(--[\w-]+)", text, re.MULTILINE) for flag in pair if flag]
    yield f"{' '.join(command)}: {' '.join(flags)}\n"
    sections = re.findall(r"^(?:Commands|Benchmarks).*:\n((?:.+\n)+)", text, re.MULTILINE)
    for name in re.findall(r"^  ([\w-]+)", "".join(sections), re.MULTILINE):
        if name != "help":
            yield from list_commands(binary, *command, name)


def list_metrics(source: Path) -> Iterator[str]:
    """Yields one line per metric: its name, its type and its labels."""
    for row in re.findall(r"^\| `(hubbub_\w+)` \| (\w+) \|([^|]*)\|", (source / "docs/reference/metrics.md").read_text(), re.MULTILINE):
        yield " ".join(re.findall(r"\w+", " ".join(row))) + "\n"


def list_kotlin_declarations(source: Path) -> Iterator[str]:
    """Yields the lines of the public declarations, without comments, from the reference that is generated from the source."""
    for block in re.findall(r"^```kotlin\n(.*?)^```", (source / "docs/reference/sdk/kotlin.md").read_text(), re.MULTILINE | re.DOTALL):
        yield from (f"{line}\n" for line in re.sub(r"/\*\*.*?\*/", "", block, flags=re.DOTALL).splitlines() if line.strip())


def list_npm_packages(source: Path) -> Iterator[str]:
    """Packs the packages, and yields one line per entry point, as a program imports it."""
    with tempfile.TemporaryDirectory() as packages:
        for archive in run("node", source / "web/sdk/pack.mjs", packages).splitlines():
            manifest = json.loads(run("tar", "-xzOf", archive, "package/package.json"))
            yield from (f"{manifest['name']}{entry[1:]}\n" for entry in manifest["exports"])
