"""The Helm chart's load test: a coordinator and its workers."""

import unittest

import helm_python
import kubernetes_validate
from chart_test import KUBERNETES, one, rendered

ENABLED = {"enabled": True, "secret": "load", "workers": 3}


class LoadTest(unittest.TestCase):
    def test_it_is_off_by_default_and_needs_a_secret(self) -> None:
        self.assertNotIn("hubbub-load", str(rendered({})))
        with self.assertRaisesRegex(helm_python.HelmError, "secret is required"):
            rendered({"loadTest": {"enabled": True}})

    def test_objects_are_valid(self) -> None:
        custom = {"scenarioToml": 'name = "mine"\n', "reportClaim": "reports", "args": ["--users=5"], "url": "https://a.example"}
        for values in (ENABLED, ENABLED | custom):
            for each in rendered({"loadTest": values, "nodeSelector": {"a": "b"}}):
                kubernetes_validate.validate(each, KUBERNETES, strict=True)

    def test_workers_reach_the_coordinator_and_it_reaches_the_nodes(self) -> None:
        objects = rendered({"loadTest": ENABLED})
        coordinator, workers = (each["spec"] for each in objects if each["kind"] == "Job")
        labels = coordinator["template"]["metadata"]["labels"]
        services = [each for each in objects if each["kind"] == "Service" and each["spec"]["selector"].items() <= labels.items()]
        self.assertEqual([each["metadata"]["name"] for each in services], ["chat-load"])
        self.assertIn("--coordinator=chat-load:7100", workers["template"]["spec"]["containers"][0]["args"])
        expected = {"--node=http://chat:80", "--admin=chat-nodes:9090", "--listen=0.0.0.0:7100", f"--join={workers['parallelism']}"}
        self.assertLessEqual(expected, set(coordinator["template"]["spec"]["containers"][0]["args"]))
        rule = {"ports": [{"port": "admin"}], "from": [{"podSelector": {"matchLabels": labels}}]}
        self.assertIn(rule, one("NetworkPolicy", objects)["spec"]["ingress"])


if __name__ == "__main__":
    unittest.main()
