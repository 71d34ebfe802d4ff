"""Builds the server's image from the Dockerfile, and stand-ins for a registry's images from this machine's programs."""

import os
import re
import shutil
import subprocess
import tempfile
import zipfile
from collections.abc import Callable
from functools import cache
from pathlib import Path

from machines import ROOT

from . import sandbox
from .tools import CACHE, cassandra_java, conda_package, installed, maven_archive, run

# Not `hubbub`, which may be an image of the developer's.
REPOSITORY = "hubbub-test"
TAG = "local"
SERVER = f"{REPOSITORY}:{TAG}"
SEAWEEDFS = "seaweedfs=4.18"
OPENSEARCH = "org.opensearch.distribution.integ-test-zip:opensearch:3.6.0:zip"
ENTRY_POINTS = Path(__file__).with_name("entry-points")
USERS = {"root": 0, "valkey": 999, "opensearch": 1000, "nonroot": 65532, "nobody": 65534}


def fetch() -> None:
    conda_package(SEAWEEDFS)
    maven_archive("opensearch", OPENSEARCH)


def service_image(service: str) -> str:
    """The image that compose.yaml names for a service."""
    text = (ROOT / "deploy/compose/compose.yaml").read_text()
    [image] = re.findall(rf"^  {service}:\n(?:    .*\n)*?    image: (\S+)", text, re.MULTILINE)
    return str(image)


@cache
def build_server() -> None:
    """Skips the Dockerfile's compile stages, as its comment describes. HUBBUB_BIN names the server, with hubbub-bench beside it."""
    server = Path(os.environ["HUBBUB_BIN"]).resolve()
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "data").mkdir()
        for program in (server, server.with_name("hubbub-bench")):
            run("strip", "-o", Path(directory, program.name), program)
        arguments = [f"--file={ROOT}/deploy/Dockerfile", f"--build-context=server={directory}"]
        if sandbox.is_inside():
            [base] = re.findall(r"^FROM (\S+) AS runtime-distroless", (ROOT / "deploy/Dockerfile").read_text(), re.MULTILINE)
            create(base, lambda root: distroless(root, server))
            arguments += ["--format=docker", "--pull=never", f"--ignorefile={ROOT}/deploy/Dockerfile.dockerignore"]
            run("podman", "build", *arguments, f"--tag={qualified(SERVER)}", ROOT)
        else:
            run("docker", "build", *arguments, f"--tag={SERVER}", ROOT)


@cache
def provide(service: str) -> str:
    """Returns the name of a service's image. Docker pulls it, and the sandbox gets a stand-in."""
    image = service_image(service)
    if sandbox.is_inside():
        create(image, STAND_INS[service])
    return image


def qualified(image: str) -> str:
    if "/" not in image:
        return f"docker.io/library/{image}"
    return image if "." in image.partition("/")[0] else f"docker.io/{image}"


def create(image: str, fill: Callable[[Path], list[str]]) -> None:
    """`fill` adds files to a root directory, and returns Dockerfile instructions."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        root.chmod(0o755)
        for name in ("etc", "bin", "tmp"):
            (root / name).mkdir()
        (root / "tmp").chmod(0o1777)
        (root / "etc/passwd").write_text("".join(f"{name}:x:{number}:{number}::/:/bin/false\n" for name, number in USERS.items()))
        (root / "etc/group").write_text("".join(f"{name}:x:{number}:\n" for name, number in USERS.items()))
        changes = [f"--change={instruction}" for instruction in ["ENV PATH=/usr/local/bin:/bin:/java/bin", *fill(root)]]
        with subprocess.Popen(["tar", "-C", root, "-c", "."], stdout=subprocess.PIPE) as tar:
            subprocess.run(
                ["podman", "import", "--quiet", *changes, "-", qualified(image)], stdin=tar.stdout, stdout=subprocess.DEVNULL, check=True
            )


def add_libraries(root: Path, *binaries: Path) -> None:
    listing = subprocess.run(["ldd", *binaries], capture_output=True, text=True).stdout
    for library in set(re.findall(r"(/\S+) \(0x", listing)):
        target = root / os.path.normpath(library).lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, target)
    # The loader finds libraries outside its default directories, such as those of a newer GCC, only through its cache.
    run("cp", "--parents", "/etc/ld.so.cache", root)


def add_programs(root: Path, *names: str) -> None:
    for name in names:
        shutil.copy(installed(name), root / "bin" / name)
    add_libraries(root, *map(installed, names))


def add_directory(root: Path, path: str, owner: str) -> None:
    (root / path).mkdir(parents=True, exist_ok=True)
    run("chown", "-R", f"{USERS[owner]}:{USERS[owner]}", root / path)


def add_java(root: Path, java: Path) -> None:
    home = java.resolve().parents[1]
    # A distribution links some of the files into /etc, and some links lead nowhere.
    for source in [home / "bin/java", *home.glob("conf/**/*"), *home.glob("lib/**/*")]:
        if source.is_file() and source.name != "src.zip":
            target = root / "java" / source.relative_to(home)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target)
    add_libraries(root, *home.glob("lib/**/*.so"))


def distroless(root: Path, server: Path) -> list[str]:
    add_libraries(root, server, server.with_name("hubbub-bench"))
    run("cp", "--parents", "--dereference", "/etc/ssl/certs/ca-certificates.crt", root)
    return ["USER 65532"]


def pause(root: Path) -> list[str]:
    add_programs(root, "catatonit")
    return ['ENTRYPOINT ["catatonit", "-P"]']


def cassandra(root: Path) -> list[str]:
    jars = sorted(CACHE.glob("cassandra-5.0.*/jamm-*.jar"))
    assert jars, "Cassandra's JARs are missing; run `cargo xtask cassandra` once"
    shutil.copytree(jars[-1].parent, root / "cassandra")
    launcher = ROOT / "xtask/src/cassandra"
    shutil.copy(launcher / "logback.xml", root / "cassandra")
    packages = re.findall(r'"((?:java|jdk)\.[\w.]+/[\w.]+)"', (launcher / "settings.rs").read_text())
    options = [f"-javaagent:/cassandra/{jars[-1].name}", *(f"--add-opens={package}=ALL-UNNAMED" for package in packages)]
    (root / "cassandra/options").write_text("\n".join(options))
    add_java(root, cassandra_java())
    add_programs(root, "bash")
    for script in ("cassandra", "cqlsh"):
        shutil.copy(ENTRY_POINTS / script, root / "bin")
    return ['ENTRYPOINT ["cassandra"]']


def scylla(root: Path) -> list[str]:
    """Cassandra under ScyllaDB's name, which shows only that the profile's services find each other."""
    settings = (ROOT / "deploy/compose/cassandra.yaml").read_text()
    (root / "etc/scylla.yaml").write_text(settings.replace("seeds: cassandra", "seeds: scylla"))
    return [*cassandra(root), "ENV JVM_EXTRA_OPTS=-Dcassandra.config=file:///etc/scylla.yaml"]


def seaweedfs(root: Path) -> list[str]:
    weed = conda_package(SEAWEEDFS) / "bin/weed"
    shutil.copy(weed, root / "bin")
    add_libraries(root, weed)
    add_programs(root, "sh", "grep", "sleep")
    add_directory(root, "data", "root")
    return []


def opensearch(root: Path) -> list[str]:
    with zipfile.ZipFile(maven_archive("opensearch", OPENSEARCH)) as archive:
        archive.extractall(root / "usr/share")
    [home] = (root / "usr/share").iterdir()
    (home.rename(home.with_name("opensearch")) / "data").mkdir()
    add_directory(root, "usr/share/opensearch", "opensearch")
    add_java(root, installed("java"))
    add_programs(root, "bash")
    shutil.copy(ENTRY_POINTS / "opensearch", root / "bin")
    return ["USER opensearch", 'ENTRYPOINT ["opensearch"]']


def valkey(root: Path) -> list[str]:
    add_programs(root, "sh", "redis-server")
    # Like the published image, it accepts clients from other addresses.
    (root / "bin/valkey-server").write_text('#!/bin/sh\nexec redis-server "$@" --protected-mode no\n')
    (root / "bin/valkey-server").chmod(0o755)
    return []


def coturn(root: Path) -> list[str]:
    add_programs(root, "sh", "turnserver")
    return []


def prometheus(root: Path) -> list[str]:
    add_programs(root, "prometheus")
    add_directory(root, "prometheus", "nobody")
    return ["USER nobody", 'ENTRYPOINT ["prometheus"]']


STAND_INS: dict[str, Callable[[Path], list[str]]] = {
    "cassandra": cassandra,
    "scylla": scylla,
    "s3": seaweedfs,
    "opensearch": opensearch,
    "redis": valkey,
    "turn": coturn,
    "prometheus": prometheus,
}
