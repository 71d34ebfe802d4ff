"""Records the stored data of a release, for the tests in this directory. See README.md."""

import argparse
import tempfile
from pathlib import Path

from recorder import cluster, data, halt, jobs, ledger, load, restored

SCENARIOS = {"ledger": ledger.record, "jobs": jobs.record, "restored": restored.record, "halted": halt.record, "cluster": cluster.record}
PARTS = ["embedded", "encrypted", "cql", *SCENARIOS, "load"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", type=Path, help="a checkout of the release")
    parser.add_argument("output", type=Path, help="the directory for the fixtures")
    parser.add_argument("--binaries", type=Path, help="the directory of hubbub and hubbub-bench (default: target/debug in the checkout)")
    parser.add_argument("--cassandra", default="127.0.0.1:9042", metavar="HOST:PORT", help="a disposable, empty Cassandra")
    parser.add_argument("--only", action="append", choices=PARTS, help="record only this part; may be repeated")
    arguments = parser.parse_args()
    source, output = arguments.source.resolve(), arguments.output.resolve()
    binaries = (arguments.binaries or source / "target/debug").resolve()
    binary, bench = binaries / "hubbub", binaries / "hubbub-bench"
    output.mkdir(parents=True, exist_ok=True)
    for part in arguments.only or PARTS:
        with tempfile.TemporaryDirectory() as work:
            if part in SCENARIOS:
                SCENARIOS[part](binary, output, Path(work))
            elif part == "load":
                load.record(binary, bench, output, Path(work))
            else:
                data.record(binary, source, output, Path(work), part, arguments.cassandra)


if __name__ == "__main__":
    main()
