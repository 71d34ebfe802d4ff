"""Finds the programs that the tests need, and installs pinned versions into the user's cache directory."""

import os
import shutil
import subprocess
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hubbub")


def conda_package(spec: str) -> Path:
    """Returns the prefix of a conda-forge package, such as `etcd=3.4`. web/e2e/services/conda.ts uses the same directories."""
    prefix = CACHE / spec.replace("=", "-")
    if not (prefix / "bin").exists():
        create = ["create", "--yes", "--quiet", "--prefix", str(prefix), "--override-channels", "--channel", "conda-forge"]
        subprocess.run([shutil.which("micromamba") or "conda", *create, spec], check=True)
    return prefix


def maven_archive(folder: str, artifact: str) -> Path:
    """`artifact` is `group:name:version:extension`. web/e2e/src/maven.ts uses the same directories."""
    _, name, version, extension = artifact.split(":")
    file = CACHE / folder / f"{name}-{version}.{extension}"
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        command = ["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={file.parent}"]
        subprocess.run(command, cwd=file.parent, check=True)
    return file


def installed(program: str) -> Path:
    path = shutil.which(program)
    if not path:
        raise FileNotFoundError(f"{program} is missing; run `.ci/install --all`")
    return Path(path)


def cassandra_java() -> Path:
    """Cassandra 5 needs the security manager, which Java 24 removed. xtask/src/doctor.rs chooses the same JDK."""
    if configured := os.environ.get("CASSANDRA_JAVA_HOME"):
        return Path(configured, "bin/java")
    for version in (21, 17):
        if found := sorted(Path("/usr/lib/jvm").glob(f"java-{version}-*/bin/java")):
            return found[0]
    raise FileNotFoundError("Cassandra 5 needs JDK 17 or 21; run `.ci/install --all`, or set CASSANDRA_JAVA_HOME")


def prepend_to_path(directory: Path) -> None:
    os.environ["PATH"] = f"{directory}:{os.environ['PATH']}"


def run(*command: str | Path, stdin: str = "") -> str:
    """Returns the standard output."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}"
    return done.stdout
