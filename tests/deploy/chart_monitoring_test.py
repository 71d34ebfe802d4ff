"""The Helm chart's scrape target, rules and dashboards."""

import json
import unittest
from typing import Any

import helm_python
import kubernetes_validate
from chart_test import KUBERNETES, one, rendered
from settings import ROOT


def rules(objects: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [rule for group in one("PrometheusRule", objects)["spec"]["groups"] for rule in group["rules"]]


def expected_installations(objects: list[dict[str, Any]]) -> list[str]:
    return [rule["labels"]["installation"] for rule in rules(objects) if rule.get("record") == "hubbub:installation:expected"]


def dashboards(values: dict[str, Any]) -> list[dict[str, Any]]:
    return [each for each in rendered({"grafanaDashboards": values}) if "-dashboard-" in each["metadata"]["name"]]


class Monitoring(unittest.TestCase):
    def test_rules_expect_the_installation_that_is_scraped(self) -> None:
        for given, name in (("", "talk/chat"), ("production", "production")):
            objects = rendered({"serviceMonitor": {"enabled": True, "installation": given}, "prometheusRule": {"enabled": True}})
            relabeling = one("ServiceMonitor", objects)["spec"]["endpoints"][0]["relabelings"][0]
            self.assertEqual((relabeling["targetLabel"], relabeling["replacement"]), ("installation", name))
            self.assertEqual(expected_installations(objects), [name])

    def test_a_node_keeps_its_instance_across_restarts(self) -> None:
        (endpoint,) = one("ServiceMonitor", rendered({"serviceMonitor": {"enabled": True}}))["spec"]["endpoints"]
        sources = {each["targetLabel"]: each.get("sourceLabels") for each in endpoint["relabelings"]}
        self.assertEqual(sources["instance"], ["__meta_kubernetes_pod_name"])

    def test_load_test_is_scraped_under_its_own_job(self) -> None:
        objects = rendered({"serviceMonitor": {"enabled": True}, "loadTest": {"enabled": True, "secret": "load"}})
        _, monitor = (each["spec"] for each in objects if each["kind"] == "ServiceMonitor")
        wanted = monitor["selector"]["matchLabels"].items()
        (service,) = (each for each in objects if each["kind"] == "Service" and wanted <= each["metadata"]["labels"].items())
        (endpoint,) = monitor["endpoints"]
        (port,) = (each["port"] for each in service["spec"]["ports"] if each["name"] == endpoint["port"])
        coordinator = next(each for each in objects if each["kind"] == "Job")["spec"]["template"]["spec"]["containers"][0]
        self.assertIn(f"--metrics=0.0.0.0:{port}", coordinator["args"])
        labels = {each["targetLabel"]: each["replacement"] for each in endpoint["relabelings"]}
        self.assertEqual(labels, {"installation": "talk/chat", "instance": "load", "job": "hubbub-bench"})

    def test_rules_expect_no_label_from_another_scrape_configuration(self) -> None:
        self.assertEqual(expected_installations(rendered({"prometheusRule": {"enabled": True}})), [])

    def test_name_that_would_break_a_query_is_rejected(self) -> None:
        for name in ('a"b', "a\\b", "$1"):
            with self.assertRaisesRegex(helm_python.HelmError, "installation"):
                rendered({"serviceMonitor": {"installation": name}})

    def test_every_alert_links_its_runbook(self) -> None:
        objects = rendered({"prometheusRule": {"enabled": True, "runbookUrl": "https://git.example/docs/runbooks/"}})
        links = {rule["annotations"]["runbook_url"] for rule in rules(objects) if "alert" in rule}
        self.assertEqual(links, {f"https://git.example/docs/runbooks/{path.name}" for path in ROOT.glob("docs/runbooks/Hubbub*.md")})

    def test_the_overview_links_to_the_same_runbooks(self) -> None:
        objects = rendered({"grafanaDashboards": {"enabled": True}, "prometheusRule": {"runbookUrl": "https://git.example/runbooks/"}})
        (overview,) = (each["data"]["hubbub-overview.json"] for each in objects if each["metadata"]["name"].endswith("-overview"))
        self.assertIn('"url":"https://git.example/runbooks/${__data.fields.alertname}.md"', overview)

    def test_dashboards_arrive_unchanged(self) -> None:
        self.assertEqual(dashboards({}), [])
        found = {}
        for each in dashboards({"enabled": True}):
            kubernetes_validate.validate(each, KUBERNETES, strict=True)
            self.assertEqual((each["metadata"]["namespace"], each["metadata"]["labels"]["grafana_dashboard"]), ("talk", "1"))
            found |= {name: json.loads(text) for name, text in each["data"].items()}
        self.assertEqual(found, {f"hubbub-{path.name}": json.loads(path.read_bytes()) for path in ROOT.glob("grafana/dashboards/*.json")})

    def test_dashboards_go_where_the_sidecar_looks(self) -> None:
        metadata = dashboards({"enabled": True, "namespace": "grafana", "labels": {"a": "b"}, "annotations": {"c": "d"}})[0]["metadata"]
        self.assertEqual((metadata["namespace"], metadata["labels"]["a"], metadata["annotations"]), ("grafana", "b", {"c": "d"}))


if __name__ == "__main__":
    unittest.main()
