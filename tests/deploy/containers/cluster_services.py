"""What the chart takes as given: a database that requires a password, and S3. Each starts in the test cluster when it is first needed."""

import secrets
from functools import cache

from machines import ROOT, eventually

from . import kubernetes
from .tools import run

NAMESPACE = "default"
# Cassandra's initial account, which has this password too.
SUPERUSER = "cassandra"
S3_KEY = "hubbub"
S3_SECRET = secrets.token_hex()
CASSANDRA_SETTINGS = """
authenticator: PasswordAuthenticator
auto_snapshot: false
read_request_timeout: 10s
write_request_timeout: 10s
cas_contention_timeout: 10s
"""


def start(name: str, port: int, container: dict[str, object], variables: dict[str, str], volumes: list[object]) -> str:
    """Returns the address of the service."""
    metadata = {"name": name, "namespace": NAMESPACE, "labels": {"service": name}}
    container = container | {
        "name": name,
        "image": kubernetes.service_image(name),
        "env": [{"name": key, "value": value} for key, value in variables.items()],
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 3},
    }
    pod = {"containers": [container], "volumes": volumes, "enableServiceLinks": False}
    service = {"selector": {"service": name}, "ports": [{"port": port}], "clusterIP": "None"}
    kubernetes.apply(
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod},
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": service},
    )
    run("kubectl", "wait", f"--namespace={NAMESPACE}", "--for=condition=Ready", "--timeout=10m", f"pod/{name}")
    return f"{name}.{NAMESPACE}.svc:{port}"


@cache
def database() -> str:
    """Its seed, `cassandra`, is the pod's host name."""
    settings = (ROOT / "deploy/compose/cassandra.yaml").read_text() + CASSANDRA_SETTINGS
    metadata = {"name": "cassandra", "namespace": NAMESPACE}
    kubernetes.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"cassandra.yaml": settings}})
    options = "-Dcassandra.config=file:///settings/cassandra.yaml -Dcassandra.superuser_setup_delay_ms=0"
    options += " -Dcassandra.auth_bcrypt_gensalt_log2_rounds=4"
    variables = {"MAX_HEAP_SIZE": "2G", "HEAP_NEWSIZE": "256M", "JVM_EXTRA_OPTS": options}
    # Without a request, the nodes would get all of a busy machine's CPU time.
    container: dict[str, object] = {
        "resources": {"requests": {"cpu": "500m"}},
        "volumeMounts": [{"name": "settings", "mountPath": "/settings"}],
    }
    return start("cassandra", 9042, container, variables, [{"name": "settings", "configMap": {"name": "cassandra"}}])


@cache
def object_storage() -> str:
    flags = "-dir=/data -ip=127.0.0.1 -volume.max=100 -master.volumeSizeLimitMB=64 -master.telemetry=false -s3 -s3.ip.bind=0.0.0.0"
    variables = {"AWS_ACCESS_KEY_ID": S3_KEY, "AWS_SECRET_ACCESS_KEY": S3_SECRET}
    return start("s3", 8333, {"command": ["weed", "server", *flags.split()]}, variables, [])


def bucket(name: str) -> str:
    """Creates a bucket, and returns its endpoint."""
    address = object_storage()
    shell = ["kubectl", "exec", f"--namespace={NAMESPACE}", "--stdin", "s3", "--", "weed", "shell", "-master=127.0.0.1:9333"]
    eventually(lambda: run(*shell, stdin=f"s3.bucket.create -name {name}\n"))
    return f"http://{address}"
