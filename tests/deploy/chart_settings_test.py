"""Checks that the Helm chart carries every setting to the node, and its optional Kubernetes objects."""

import os
import pathlib
import subprocess
import tempfile
import tomllib
import unittest

import helm_python
import kubernetes_validate
from chart_test import CHART, DATABASE, KUBERNETES, one, rendered
from settings import complaints

CLUSTER = {"replicaCount": 3, "store": DATABASE}
SHARED_VOLUME = {
    "extraVolumes": [{"name": "files", "persistentVolumeClaim": {"claimName": "shared"}}],
    "extraVolumeMounts": [{"name": "files", "mountPath": "/srv/files/"}],
}


def config_file(config):
    return one("ConfigMap", rendered({"config": config}))["data"]["hubbub.toml"]


def pod(values, kind="StatefulSet"):
    return one(kind, rendered(values))["spec"]["template"]


def notes(values):
    with helm_python.Chart.load(CHART) as chart:
        return chart.render(values, name="chat", namespace="talk")["hubbub/templates/NOTES.txt"]


class Config(unittest.TestCase):
    def test_every_key_arrives_unchanged(self):
        printed = subprocess.check_output([os.environ["HUBBUB_BIN"], "config", "print"], env={}, text=True, timeout=30)
        config = tomllib.loads(printed)
        config["trace"]["ratio"] = 0.25
        config["assistant"]["instructions"] = 'Say "hi" <b> & \\n\n\n  [auth]\t# {{ .Values }} é 🙂 \x7f \x85 \u2028'
        config["jwt"]["issuers"] = [{"issuer": "a", "secret": "s" * 32, "deny": []}, {"issuer": "b", "jwks_url": "https://b.example/keys"}]
        text = config_file(config)
        self.assertEqual(tomllib.loads(text), config)
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "hubbub.toml")
            file.write_text(text, encoding="utf-8")
            self.assertEqual(complaints({}, file), "")

    def test_null_leaves_a_key_at_its_default(self):
        text = config_file({"auth": {"signup": None}, "jwt": {"issuers": [{"issuer": "a", "audience": None}]}})
        self.assertEqual(tomllib.loads(text), {"auth": {}, "jwt": {"issuers": [{"issuer": "a"}]}})

    def test_replicas_can_keep_files_only_on_an_extra_volume(self):
        for directory in ("/srv/files", "/srv/files/hubbub"):
            spec = pod({**CLUSTER, **SHARED_VOLUME, "config": {"files": {"dir": directory}}})["spec"]
            self.assertIn(SHARED_VOLUME["extraVolumes"][0], spec["volumes"])
            self.assertIn(SHARED_VOLUME["extraVolumeMounts"][0], spec["containers"][0]["volumeMounts"])
        unshared = [("/srv/files", {"extraVolumes": [{"name": "files", **source}]}) for source in ({"emptyDir": {}}, {})]
        for directory, changes in (("/data/files", {}), ("/srv/files2", {}), *unshared):
            with self.assertRaisesRegex(helm_python.HelmError, "its own files"):
                rendered({**CLUSTER, **SHARED_VOLUME, **changes, "config": {"files": {"dir": directory}}})

    def test_an_extra_variable_cannot_replace_a_store_setting(self):
        with self.assertRaisesRegex(helm_python.HelmError, "HUBBUB_CQL_USER is already set"):
            rendered({**CLUSTER, "extraEnv": [{"name": "HUBBUB_CQL_USER", "value": "a"}]})


class Notes(unittest.TestCase):
    def test_they_name_keys_that_a_variable_overrides(self):
        config = {"node": {"drain_ms": 1, "public_url": "https://a.example"}, "cql": {"password": "a"}, "listen": {"http": "[::]:1"}}
        text = notes({**CLUSTER, "config": config})
        for key in ("node.drain_ms", "cql.password", "listen.http"):
            self.assertIn(f"config.{key} is ignored", text)
        self.assertNotIn("public_url", text)

    def test_they_name_what_a_cluster_lacks(self):
        values = {**CLUSTER, "ingress": {"enabled": True, "host": "chat.example.org"}}
        complete = {"files": {"s3_bucket": "a"}, "search": {"opensearch_url": "http://a"}, "edge": {"trusted_proxies": ["10.0.0.0/8"]}}
        for key in ("s3_bucket", "opensearch_url", "trusted_proxies"):
            self.assertIn(key, notes(values))
            self.assertNotIn(key, notes({**values, "config": complete}))


class Objects(unittest.TestCase):
    def test_the_ingress_routes_to_the_client_service(self):
        objects = rendered({"ingress": {"enabled": True, "host": "*.example.org", "className": "a", "tlsSecret": "1"}})
        ingress = one("Ingress", objects)
        kubernetes_validate.validate(ingress, KUBERNETES, strict=True)
        self.assertEqual(ingress["spec"]["tls"], [{"hosts": ["*.example.org"], "secretName": "1"}])
        self.assertEqual(ingress["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"], {"name": "chat", "port": {"name": "http"}})
        with self.assertRaisesRegex(helm_python.HelmError, "host"):
            rendered({"ingress": {"enabled": True}})

    def test_pods_use_the_default_an_existing_or_a_new_service_account(self):
        for account, used, created in (({}, None, []), ({"name": "a"}, "a", []), ({"create": True}, "chat", ["chat"])):
            values = {"serviceAccount": account}
            self.assertEqual(pod(values)["spec"].get("serviceAccountName"), used)
            self.assertEqual([each["metadata"]["name"] for each in rendered(values) if each["kind"] == "ServiceAccount"], created)

    def test_pod_labels_cannot_replace_the_selector(self):
        labels = pod({"podLabels": {"team": "1", "app.kubernetes.io/name": "other"}})["metadata"]["labels"]
        self.assertEqual((labels["team"], labels["app.kubernetes.io/name"]), ("1", "hubbub"))

    def test_the_migration_runs_on_the_same_machines_without_waiting_for_a_free_one(self):
        node_affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}}
        affinity = {**node_affinity, "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": []}}
        placement = {"nodeSelector": {"a": "b"}, "tolerations": [{"operator": "Exists"}], "affinity": affinity}
        for kind, expected in (("StatefulSet", placement), ("Job", {**placement, "affinity": node_affinity})):
            spec = pod({**CLUSTER, **placement}, kind)["spec"]
            self.assertEqual({key: spec.get(key) for key in placement}, expected)


if __name__ == "__main__":
    unittest.main()
