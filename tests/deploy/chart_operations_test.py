"""Checks the Helm chart's support for scaling, offline commands and other platforms."""

import json
import pathlib
import re
import shutil
import tempfile
import unittest

import helm_python
import kubernetes_validate
import yaml
from chart_settings_test import CLUSTER, pod
from chart_test import CHART, KUBERNETES, one, rendered
from settings import complaints

RELEASE = {"maintenance": {"enabled": True, "args": ["store", "release"]}}


def variables(values: dict) -> dict[str, str]:
    entries = pod(values)["spec"]["containers"][0]["env"]
    found = {each["name"]: each.get("value", "") for each in entries}
    assert len(found) == len(entries), "server-side apply rejects a repeated variable"
    return found


def kinds(values: dict) -> set[str]:
    return {each["kind"] for each in rendered(values)}


def upgrade(installed: dict, values: dict, *, has_job_succeeded: bool = False) -> dict:
    """Returns the next StatefulSet, from a copy of the chart whose `lookup` finds the installed one and its job."""
    found = {"StatefulSet": installed, "Job": {"status": {"succeeded": int(has_job_succeeded)}}}

    def lookup(call: re.Match[str]) -> str:
        return f"fromJson {json.dumps(json.dumps(found[call[1]]))}"

    with tempfile.TemporaryDirectory() as folder:
        nodes = pathlib.Path(shutil.copytree(CHART, folder, dirs_exist_ok=True), "templates/nodes.yaml")
        nodes.write_text(re.sub(r'lookup "\S+" "(\w+)" \S+ (\$name|\.|\(.*?\))', lookup, nodes.read_text()))
        with helm_python.Chart.load(folder) as chart:
            files = chart.render(values, name="chat", namespace="talk")
    return yaml.safe_load(files["hubbub/templates/nodes.yaml"])


class Scaling(unittest.TestCase):
    def test_pods_may_read_only_their_own_replica_count(self) -> None:
        for account, name in (({}, "default"), ({"create": True}, "chat")):
            objects = rendered(CLUSTER | {"serviceAccount": account})
            role = one("Role", objects)
            binding = one("RoleBinding", objects)
            rule = {"apiGroups": ["apps"], "resources": ["statefulsets/scale"], "resourceNames": ["chat"], "verbs": ["get"]}
            self.assertEqual(role["rules"], [rule])
            self.assertEqual(binding["roleRef"]["name"], role["metadata"]["name"])
            self.assertEqual(binding["subjects"], [{"kind": "ServiceAccount", "name": name, "namespace": "talk"}])

    def test_nodes_are_told_their_stateful_set_and_credentials(self) -> None:
        env = variables(CLUSTER)
        self.assertEqual(
            env["HUBBUB_CLUSTER_SCALE_URL"], "https://kubernetes.default.svc/apis/apps/v1/namespaces/talk/statefulsets/chat/scale"
        )
        self.assertEqual(env["HUBBUB_CLUSTER_SCALE_HOSTS"] + ":7000", env["HUBBUB_CLUSTER_ADVERTISE"].replace("$(POD_NAME)", "chat-*"))
        spec = pod(CLUSTER)["spec"]
        [mount] = [each for each in spec["containers"][0]["volumeMounts"] if each["mountPath"] == env["HUBBUB_CLUSTER_SCALE_CREDENTIALS"]]
        [sources] = [each["projected"]["sources"] for each in spec["volumes"] if each["name"] == mount["name"]]
        self.assertEqual(sources, [{"serviceAccountToken": {"path": "token"}}, {"configMap": {"name": "kube-root-ca.crt"}}])

    def test_a_node_refuses_incomplete_settings(self) -> None:
        env = {name: value for name, value in variables(CLUSTER).items() if "_SCALE_" in name}
        self.assertEqual(complaints(env), "")
        for key, value in (("url", "http://localhost"), ("hosts", "chat"), ("credentials", "")):
            self.assertIn(f"cluster.scale_{key}", complaints(env | {f"HUBBUB_CLUSTER_SCALE_{key.upper()}": value}))

    def test_scaling_does_not_restart_the_remaining_pods(self) -> None:
        self.assertEqual(pod(CLUSTER), pod(CLUSTER | {"replicaCount": 1}))

    def test_api_access_is_optional_and_only_for_clusters(self) -> None:
        for values in ({}, CLUSTER | {"retireOnScaleIn": False}):
            self.assertFalse(kinds(values) & {"Role", "RoleBinding"})
            self.assertNotIn("HUBBUB_CLUSTER_SCALE_URL", variables(values))
            self.assertNotIn("serviceAccountToken", str(pod(values)))


class Maintenance(unittest.TestCase):
    def test_it_stops_nodes_backups_and_migrations(self) -> None:
        values = CLUSTER | {"maintenance": {"enabled": True}, "backup": {"to": "s3://a"}, "autoscaling": {"enabled": True}}
        self.assertEqual(one("StatefulSet", rendered(values))["spec"]["replicas"], 0)
        self.assertFalse(kinds(values) & {"Job", "CronJob", "PersistentVolumeClaim"})

    def test_the_job_runs_the_command_with_the_settings_of_a_node(self) -> None:
        job = one("Job", rendered(CLUSTER | RELEASE))
        kubernetes_validate.validate(job, KUBERNETES, strict=True)
        [container] = job["spec"]["template"]["spec"]["containers"]
        self.assertEqual(container["args"], ["store", "release"])
        self.assertEqual(container["env"], pod(CLUSTER)["spec"]["containers"][0]["env"])

    def test_only_the_embedded_store_needs_a_claim(self) -> None:
        chosen = {"maintenance": RELEASE["maintenance"] | {"claim": "data-chat-2"}}
        for values, claim in ((RELEASE, "data-chat-0"), (CLUSTER | RELEASE, None), (CLUSTER | chosen, "data-chat-2")):
            source = {"persistentVolumeClaim": {"claimName": claim}} if claim else {"emptyDir": {}}
            self.assertIn({"name": "data", **source}, pod(values, "Job")["spec"]["volumes"])

    def test_the_store_changes_only_after_a_job_has_moved_the_data(self) -> None:
        for before, after, command in (({}, CLUSTER, ["store", "copy", "--to", "cql"]), (CLUSTER, {}, ["store", "forget"])):
            serving = upgrade(one("StatefulSet", rendered(before)), before)
            stopped = upgrade(serving, after | {"maintenance": {"enabled": True}})
            moving = upgrade(stopped, after | {"maintenance": {"enabled": True, "args": command}})
            for installed in (serving, stopped, moving):
                self.assertRaisesRegex(helm_python.HelmError, "would hide it", upgrade, installed, after)
                upgrade(installed, before)
            moved = upgrade(moving, after | {"maintenance": {"enabled": True}}, has_job_succeeded=True)
            upgrade(moved, after)
            self.assertRaisesRegex(helm_python.HelmError, "would hide it", upgrade, moved, before)

    def test_a_copy_reads_the_first_claim(self) -> None:
        values = CLUSTER | {"maintenance": {"enabled": True, "args": ["store", "copy", "--to", "cql"]}}
        self.assertIn({"name": "data", "persistentVolumeClaim": {"claimName": "data-chat-0"}}, pod(values, "Job")["spec"]["volumes"])

    def test_forgetting_a_store_needs_a_claim(self) -> None:
        values = CLUSTER | {"maintenance": {"enabled": True, "args": ["store", "forget"]}}
        self.assertRaisesRegex(helm_python.HelmError, "maintenance.claim", rendered, values)

    def test_a_command_cannot_run_beside_nodes_or_a_restore(self) -> None:
        for values in ({"maintenance": {"args": ["store", "repair"]}}, RELEASE | {"restore": {"from": "s3://a/b"}}):
            self.assertRaisesRegex(helm_python.HelmError, "maintenance", rendered, values)


class Platforms(unittest.TestCase):
    def test_extra_variables_replace_the_listeners(self) -> None:
        listeners = {"HUBBUB_LISTEN_HTTP": "[::]:8080", "HUBBUB_LISTEN_ADMIN": "[::]:9090", "HUBBUB_CLUSTER_LISTEN": "[::]:7000"}
        env = variables(CLUSTER | {"extraEnv": [{"name": name, "value": value} for name, value in listeners.items()]})
        self.assertEqual(env, variables(CLUSTER) | listeners)

    def test_every_pod_gets_the_security_contexts_and_the_priority(self) -> None:
        values = {"podSecurityContext": {"runAsNonRoot": True}, "securityContext": {"privileged": False}, "priorityClassName": "high"}
        for kind, more in (("StatefulSet", {}), ("Job", CLUSTER), ("Job", RELEASE)):
            spec = pod(values | more, kind)["spec"]
            found = [spec["securityContext"], spec["containers"][0]["securityContext"], spec["priorityClassName"]]
            self.assertEqual(found, list(values.values()))

    def test_a_load_test_can_listen_on_ipv6(self) -> None:
        objects = rendered({"loadTest": {"enabled": True, "secret": "keys", "args": ["--listen=[::]:7100"]}})
        args = one("Job", objects)["spec"]["template"]["spec"]["containers"][0]["args"]
        self.assertEqual([each for each in args if each.startswith("--listen")], ["--listen=[::]:7100"])


if __name__ == "__main__":
    unittest.main()
