"""What the production guide takes as given: a database that requires passwords, and S3 over TLS."""

import json
import shutil
import socket
import struct
import subprocess
from pathlib import Path

from containers.tools import conda_package
from machines import ROOT, Machine, eventually

HOSTS = """127.0.0.1 localhost
10.0.0.1 chat.example.org
10.0.0.2 chat.example.org
10.0.0.3 chat.example.org
10.0.1.1 cassandra
10.0.2.1 s3.example.org
"""
CASSANDRA_SETTINGS = """
listen_address: 10.0.1.1
rpc_address: 0.0.0.0
broadcast_rpc_address: 10.0.1.1
authenticator: PasswordAuthenticator
authorizer: CassandraAuthorizer
auto_snapshot: false
read_request_timeout: 10s
write_request_timeout: 10s
cas_contention_timeout: 10s
"""
ERROR, STARTUP, QUERY, AUTH_RESPONSE = 0, 1, 7, 15


def find_weed() -> str:
    return shutil.which("weed") or str(conda_package("seaweedfs=4.18") / "bin/weed")


class Services:
    def __init__(self, scratch: Path, xtask: str, weed: str) -> None:
        self.weed = weed
        self.certificates = scratch
        self.create_certificates()

        self.database = Machine("database", "10.0.1.1", scratch)
        self.provision(self.database)
        self.database.write("/etc/cassandra.yaml", (ROOT / "deploy/compose/cassandra.yaml").read_text() + CASSANDRA_SETTINGS)
        options = "-Dcassandra.config=file:///etc/cassandra.yaml -Dcassandra.superuser_setup_delay_ms=0"
        launcher = [xtask, "cassandra", "--quick-tables", "--home", "/var/lib/cassandra"]
        self.database.spawn("cassandra", ["env", "-C", str(ROOT), *launcher], {"JAVA_TOOL_OPTIONS": options})

        self.storage = Machine("storage", "10.0.2.1", scratch)
        identity = {"name": "hubbub", "credentials": [{"accessKey": "S3_ACCESS_KEY", "secretKey": "S3_SECRET"}], "actions": ["Admin"]}
        self.storage.write("/var/lib/s3/s3.json", json.dumps({"identities": [identity]}))
        flags = "-dir=/var/lib/s3 -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=50"
        flags += " -s3 -s3.ip.bind=10.0.2.1 -s3.port=443 -s3.port.iceberg=0 -s3.config=/var/lib/s3/s3.json"
        flags += f" -s3.cert.file={scratch}/fullchain.pem -s3.key.file={scratch}/privkey.pem"
        self.storage.spawn("s3", [weed, "server", *flags.split()], {})

        eventually(lambda: socket.create_connection((self.storage.address, 443), 5).close())
        eventually(lambda: self.cql("SELECT release_version FROM system.local"), 300)

    def create_certificates(self) -> None:
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        authority = "-subj /CN=authority -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign"
        server = "-subj /CN=example.org -keyout privkey.pem -out fullchain.pem -CA ca.pem -CAkey ca.key"
        server += " -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:chat.example.org,DNS:s3.example.org"
        for arguments in (authority, server):
            subprocess.run(f"{new} {arguments}".split(), cwd=self.certificates, check=True, capture_output=True)

    def provision(self, machine: Machine) -> None:
        """Gives a machine the host names, the certificate and trust in its issuer."""
        machine.write("/etc/hosts", HOSTS)
        machine.write("/etc/ssl/certs/ca-certificates.crt", (self.certificates / "ca.pem").read_text())
        both = "".join((self.certificates / name).read_text() for name in ("fullchain.pem", "privkey.pem"))
        machine.write("/etc/ssl/hubbub/both.pem", both, 0o600)

    def bucket(self, action: str, name: str) -> None:
        self.storage.run(f"echo s3.bucket.{action} -name {name} | {self.weed} shell -master=127.0.0.1:9333")

    def cql(self, statement: str) -> None:
        """Executes a statement as the superuser, in version 4 of the native protocol."""
        login = b"\0cassandra\0cassandra"
        query = statement.encode()
        requests = [
            (STARTUP, b"\0\x01\0\x0bCQL_VERSION\0\x053.0.0"),
            (AUTH_RESPONSE, struct.pack(">I", len(login)) + login),
            (QUERY, struct.pack(">I", len(query)) + query + b"\0\x01\0"),
        ]
        with socket.create_connection((self.database.address, 9042), 120) as connection, connection.makefile("rb") as responses:
            for opcode, body in requests:
                connection.sendall(struct.pack(">BBHBI", 4, 0, 0, opcode, len(body)) + body)
                result, length = struct.unpack(">4xBI", responses.read(9))
                response = responses.read(length)
                assert result != ERROR, f"{statement}: {response[6:]!r}"
