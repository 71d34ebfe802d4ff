"""A Kubernetes cluster of one machine: kind where Docker has it, and otherwise Kubernetes' own programs and containerd in the sandbox.

The tests never use a cluster that the user's kubeconfig names.
"""

import contextlib
import json
import os
import secrets
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from machines import eventually

from . import images, sandbox
from .tools import conda_package, installed, prepend_to_path, run

SERVER = "kubernetes-server=1.34"
CLIENTS = ("kubernetes-client=1.34", "kubernetes-helm=4.2")
ETCD = "etcd=3.4"
DNS = "coredns=1.8"
NODE = "machine"
PAUSE = "hubbub-test-pause:local"
RUNTIME = "/run/containerd/containerd.sock"
VOLUMES = 24
# The kubelet would write these values to the machine's kernel, which has no namespace for them.
KERNEL_SETTINGS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}
KIND_CLUSTER = f"hubbub-test-{os.getpid()}"


def fetch() -> None:
    for spec in (SERVER, *CLIENTS, ETCD, DNS):
        conda_package(spec)


@contextlib.contextmanager
def cluster() -> Iterator[None]:
    """Points `kubectl` and `helm` at a new cluster that has the server's image."""
    for spec in CLIENTS:
        prepend_to_path(conda_package(spec) / "bin")
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for name in [name for name in os.environ if name.startswith("HELM_")]:
            del os.environ[name]
        os.environ |= {"KUBECONFIG": str(home / "kubeconfig"), "KUBECACHEDIR": str(home), "HELM_CACHE_HOME": str(home)}
        images.build_server()
        if sandbox.is_inside():
            try:
                start_control_plane(home)
                start_node(home)
            except AssertionError as error:
                error.add_note(sandbox.daemon_logs())
                raise
            load_image(images.SERVER)
        else:
            stack.callback(run, "kind", "delete", "cluster", "--name", KIND_CLUSTER)
            run("kind", "create", "cluster", "--name", KIND_CLUSTER, "--wait", "5m")
            run("kind", "load", "docker-image", "--name", KIND_CLUSTER, images.SERVER)
        yield


def service_image(service: str) -> str:
    image = images.provide(service)
    if sandbox.is_inside():
        load_image(image)
    return image


def load_image(image: str) -> None:
    with subprocess.Popen(["podman", "save", "--quiet", images.qualified(image)], stdout=subprocess.PIPE) as archive:
        command = ["ctr", "--address", RUNTIME, "--namespace", "k8s.io", "images", "import", "-"]
        subprocess.run(command, stdin=archive.stdout, stdout=subprocess.DEVNULL, check=True)


def apply(*objects: dict[str, object]) -> None:
    run("kubectl", "apply", "--filename=-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))


def start_component(name: str, flags: dict[str, object]) -> None:
    sandbox.start(conda_package(SERVER) / "bin" / name, *(f"--{flag}={value}" for flag, value in flags.items()))


def write(file: Path, content: object) -> Path:
    file.write_text(content if isinstance(content, str) else json.dumps(content))
    return file


def start_control_plane(home: Path) -> None:
    token = secrets.token_hex()
    # The API server signs its own certificate, for its address and its service's names.
    certificate = home / "apiserver.crt"
    config = {
        "clusters": [{"name": "test", "cluster": {"server": f"https://{sandbox.ADDRESS}:6443", "certificate-authority": str(certificate)}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    kubeconfig = write(home / "kubeconfig", config)
    key = write(home / "accounts.key", run("openssl", "genrsa", "2048"))
    sandbox.start(conda_package(ETCD) / "bin/etcd", "--data-dir=/run/etcd")
    api_server: dict[str, object] = {
        "etcd-servers": "http://127.0.0.1:2379",
        "advertise-address": sandbox.ADDRESS,
        "cert-dir": home,
        "token-auth-file": write(home / "tokens.csv", f"{token},test,test,system:masters\n"),
        "authorization-mode": "RBAC",
        # This etcd is too old to keep the cache consistent.
        "watch-cache": "false",
        "service-cluster-ip-range": "10.96.0.0/24",
        "service-account-issuer": "test",
        "service-account-key-file": key,
        "service-account-signing-key-file": key,
        "kubelet-preferred-address-types": "InternalIP",
    }
    start_component("kube-apiserver", api_server)
    eventually(lambda: run("kubectl", "get", "--raw=/readyz"), 300)
    common: dict[str, object] = {"kubeconfig": kubeconfig, "leader-elect": "false", "secure-port": 0}
    # On a busy machine, a late heartbeat would otherwise make every pod unready.
    start_component("kube-controller-manager", common | {"root-ca-file": certificate, "node-monitor-grace-period": "10m"})
    start_component("kube-scheduler", common)


def start_node(home: Path) -> None:
    kubeconfig = home / "kubeconfig"
    start_containerd(home)
    for name, value in KERNEL_SETTINGS.items():
        sandbox.replace_file(Path("/proc/sys", name), f"{value}\n")
    kubelet = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": f"unix://{RUNTIME}",
        # Only the sandbox can reach its port.
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
        "authorization": {"mode": "AlwaysAllow"},
        "clusterDNS": [sandbox.ADDRESS],
        "clusterDomain": "cluster.local",
        "protectKernelDefaults": True,
        "failSwapOn": False,
        "oomScoreAdj": int(Path("/proc/self/oom_score_adj").read_text()),
        # The images cannot be pulled again, and the disk is not the cluster's own.
        "imageGCHighThresholdPercent": 100,
        "evictionHard": {"memory.available": "100Mi"},
        "localStorageCapacityIsolation": False,
    }
    node: dict[str, object] = {"kubeconfig": kubeconfig, "hostname-override": NODE}
    start_component("kubelet", node | {"config": write(home / "kubelet.json", kubelet), "node-ip": sandbox.ADDRESS})
    # A zero leaves the machine's connection tracking as it is.
    conntrack = dict.fromkeys(["conntrack-max-per-core", "conntrack-tcp-timeout-established", "conntrack-tcp-timeout-close-wait"], 0)
    start_component("kube-proxy", node | conntrack | {"proxy-mode": "nftables"})
    zone = f".:53 {{\n bind {sandbox.ADDRESS}\n kubernetes cluster.local {{\n kubeconfig {kubeconfig} test\n }}\n cache 30\n}}\n"
    sandbox.start(conda_package(DNS) / "bin/coredns", "-conf", str(write(home / "Corefile", zone)))
    create_volumes()
    eventually(lambda: run("kubectl", "wait", "--for=condition=Ready", f"node/{NODE}"), 300)


def start_containerd(home: Path) -> None:
    addresses = {"type": "host-local", "subnet": "10.244.0.0/16", "routes": [{"dst": "0.0.0.0/0"}]}
    write(
        sandbox.scratch("cni") / "pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]}
    )
    settings = f"""
        version = 2
        disabled_plugins = ["io.containerd.internal.v1.opt"]
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{images.qualified(PAUSE)}"
        restrict_oom_score_adj = true
        disable_apparmor = true
        cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{sandbox.scratch("cni")}"}}
    """
    sandbox.start(installed("containerd"), "--config", str(write(home / "containerd.toml", settings)))
    images.create(PAUSE, images.pause)
    eventually(lambda: run("ctr", "--address", RUNTIME, "version"))
    load_image(PAUSE)


def create_volumes() -> None:
    """Directories stand in for a storage provisioner. None is used twice."""
    default = {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": default, "provisioner": "kubernetes.io/no-provisioner"})
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
    common = {
        "storageClassName": "local",
        "capacity": {"storage": "100Gi"},
        "accessModes": ["ReadWriteOnce"],
        "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}},
    }
    volumes: list[dict[str, object]] = []
    for number in range(VOLUMES):
        directory = sandbox.scratch(f"volumes/{number}")
        (directory / "lost+found").mkdir()
        spec = common | {"local": {"path": str(directory)}}
        volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"volume-{number}"}, "spec": spec})
    apply(*volumes)
