"""What deploy/ has for one machine: the service and its configuration, and Compose. Starts no service and no container."""

import pathlib
import re
import subprocess
import tempfile
import tomllib
import unittest

import compose_spec
import yaml

from settings import ROOT, complaints

COMPOSE = ROOT / "deploy/compose/compose.yaml"
# The grace period that docs/operate/deploying.md advises.
STOP_TIMEOUT_S = 90


def interpolated(text):
    """With the defaults of all variables, as where none is set."""
    inner = re.sub(r"\$\{\w+(?::?-([^$}]*)|:\+[^}]*)\}", r"\1", text)
    return text if inner == text else interpolated(inner)


class Service(unittest.TestCase):
    def test_systemd_has_nothing_to_say_against_the_unit(self):
        text = (ROOT / "deploy/systemd/hubbub.service").read_text(encoding="utf-8")
        with tempfile.TemporaryDirectory() as folder:
            unit = pathlib.Path(folder, "hubbub.service")
            # systemd looks whether the program is there, which it is only where the package is.
            unit.write_text(text.replace("/usr/bin/hubbub ", "/bin/true "), encoding="utf-8")
            ran = subprocess.run(["systemd-analyze", "verify", unit], capture_output=True, text=True, timeout=30)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))

    def test_a_node_has_time_to_stop(self):
        lines = (ROOT / "deploy/systemd/hubbub.service").read_text(encoding="utf-8").splitlines()
        self.assertIn(f"TimeoutStopSec={STOP_TIMEOUT_S}", lines)

    def test_the_configuration_of_the_package_is_good_for_this_node(self):
        self.assertEqual(complaints({}, ROOT / "deploy/systemd/hubbub.toml"), "")


class Fly(unittest.TestCase):
    def test_every_setting_in_its_file_is_one_that_the_node_knows(self):
        file = tomllib.loads((ROOT / "deploy/fly.toml").read_text(encoding="utf-8"))
        self.assertEqual(complaints(file["env"]), "")

    def test_a_node_has_time_to_stop(self):
        file = tomllib.loads((ROOT / "deploy/fly.toml").read_text(encoding="utf-8"))
        self.assertEqual(file["kill_timeout"], STOP_TIMEOUT_S)

    def test_it_trusts_the_proxy_and_sizes_the_volume(self):
        file = tomllib.loads((ROOT / "deploy/fly.toml").read_text(encoding="utf-8"))
        self.assertIn("HUBBUB_EDGE_TRUSTED_PROXIES", file["env"])
        self.assertEqual(file["env"]["HUBBUB_EDGE_CLIENT_ADDRESS_HEADER"], "Fly-Client-IP")
        self.assertGreater(int(file["mounts"][0]["initial_size"].removesuffix("gb")), 1)


class Image(unittest.TestCase):
    def test_the_health_check_is_the_readiness_probe(self) -> None:
        self.assertRegex((ROOT / "deploy/Dockerfile").read_text(encoding="utf-8"), r'HEALTHCHECK .* CMD \["hubbub", "health"\]')

    def test_the_build_context_has_every_workspace_crate(self):
        crates = tomllib.loads((ROOT / "Cargo.toml").read_text(encoding="utf-8"))["workspace"]["members"]
        allowed = (ROOT / "deploy/Dockerfile.dockerignore").read_text(encoding="utf-8").splitlines()
        self.assertEqual([crate for crate in crates if f"!{crate}" not in allowed], [])


class Compose(unittest.TestCase):
    def setUp(self):
        self.file = yaml.safe_load(interpolated(COMPOSE.read_text(encoding="utf-8")))

    def test_the_file_is_one_as_compose_has_them(self):
        # The specification has no default profile. compose.test.ts checks that Docker Compose takes the empty name for one.
        self.file["services"]["node"]["profiles"].remove("")
        compose = compose_spec.PyCompose.from_yaml(yaml.safe_dump(self.file))
        compose.validate()
        compose.to_spec()

    def test_every_setting_of_a_node_in_it_is_one_that_the_node_knows(self):
        nodes = [service for service in self.file["services"].values() if service["image"].startswith("hubbub:")]
        self.assertGreater(len(nodes), 1)
        for node in nodes:
            self.assertEqual(complaints(node["environment"]), "")

    def test_a_node_has_time_to_stop(self):
        nodes = [service for service in self.file["services"].values() if service["image"].startswith("hubbub:")]
        self.assertEqual({node["stop_grace_period"] for node in nodes}, {f"{STOP_TIMEOUT_S}s"})

    def test_other_images_without_capabilities_do_not_start_as_root(self):
        for service in self.file["services"].values():
            if "cap_drop" in service and not service["image"].startswith("hubbub:"):
                self.assertIn("user", service)

    def test_each_storage_profile_builds_the_image_once_and_accepts_the_file_limit(self) -> None:
        builders = [service for service in self.file["services"].values() if "build" in service]
        self.assertEqual(sorted(service["profiles"] for service in builders), [["cassandra"], ["core", ""], ["scylla"]])
        self.assertEqual([service for service in builders if "ulimits" in service], [])

    def test_prometheus_retains_the_error_budget_window(self):
        flags = dict(flag.split("=") for flag in self.file["services"]["prometheus"]["command"])
        self.assertGreaterEqual(int(flags["--storage.tsdb.retention.time"].removesuffix("d")), 30)

    def test_every_file_of_its_folder_that_it_mounts_is_there(self):
        sources = [volume.split(":")[0] for service in self.file["services"].values() for volume in service.get("volumes", [])]
        self.assertEqual([source for source in sources if source.startswith(".") and not (COMPOSE.parent / source).exists()], [])

    def test_no_mount_is_inside_another(self) -> None:
        for service in self.file["services"].values():
            targets = [volume.split(":")[1] for volume in service.get("volumes", [])]
            self.assertEqual([inner for inner in targets for outer in targets if inner.startswith(f"{outer}/")], [])

    def test_prometheus_has_every_file_that_its_configuration_names(self) -> None:
        config = yaml.safe_load((ROOT / "monitoring/prometheus/prometheus.yml").read_text(encoding="utf-8"))
        names = ["prometheus.yml", *config["rule_files"], *config["scrape_configs"][0]["file_sd_configs"][0]["files"]]
        targets = [volume.split(":")[1] for volume in self.file["services"]["prometheus"]["volumes"]]
        self.assertEqual([name for name in names if f"/etc/prometheus/{name}" not in targets], [])


if __name__ == "__main__":
    unittest.main()
