"""Checks that the Helm chart works as a dependency of another chart."""

import pathlib
import shutil
import tempfile
import unittest

import helm_python
import kubernetes_validate
import yaml
from chart_settings_test import CLUSTER
from chart_test import CHART, EVERYTHING, FOREIGN, KUBERNETES, one, rendered

HUBBUB = {"name": "hubbub", "version": "*", "condition": "hubbub.enabled"}
WITHOUT_HOOK = {"store": {"backend": "cql", "cql": {"contactPoints": ["db:9042"], "migrateInHook": False}}}


def in_parent(values: dict, dependencies: tuple[dict, ...] = (HUBBUB,), helpers: str = "") -> list[dict]:
    """The objects of the release `shop`, whose chart has dependencies and named templates."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(CHART, f"{folder}/charts/hubbub")
        parent = {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": list(dependencies)}
        pathlib.Path(folder, "Chart.yaml").write_text(yaml.safe_dump(parent), encoding="utf-8")
        pathlib.Path(folder, "templates").mkdir()
        pathlib.Path(folder, "templates/_helpers.tpl").write_text(helpers, encoding="utf-8")
        with helm_python.Chart.load(folder) as chart:
            files = chart.render(values, name="shop")
    return [each for path, text in files.items() if path.endswith(".yaml") for each in yaml.safe_load_all(text) if each]


class Dependency(unittest.TestCase):
    def test_its_objects_take_another_name(self) -> None:
        for override, name in (({"nameOverride": "chat"}, "shop-chat"), ({"fullnameOverride": "talk"}, "talk")):
            objects = in_parent({"hubbub": CLUSTER | override | {"enabled": True}})
            self.assertEqual([each for each in objects if not each["metadata"]["name"].startswith(name)], [])
            self.assertEqual(one("StatefulSet", objects)["spec"]["selector"]["matchLabels"]["app.kubernetes.io/instance"], name)

    def test_the_condition_turns_it_off(self) -> None:
        self.assertEqual(in_parent({"hubbub": {"enabled": False}}), [])

    def test_global_values_are_accepted_and_change_nothing(self) -> None:
        values = {"global": {"imageRegistry": "registry.example", "storageClass": "fast", "a": {"b": 1}}}
        self.assertEqual(one("StatefulSet", in_parent(values)), one("StatefulSet", in_parent({})))

    def test_two_aliases_are_separate_installations(self) -> None:
        aliases = ("support", "market")
        dependencies = tuple(HUBBUB | {"alias": alias, "condition": f"{alias}.enabled"} for alias in aliases)
        objects = in_parent({alias: EVERYTHING | {"nameOverride": alias} for alias in aliases}, dependencies)
        names = [(each["kind"], each["metadata"]["name"]) for each in objects]
        self.assertEqual(len(set(names)), 2 * len(rendered(EVERYTHING)))
        selectors = [each["spec"]["selector"]["matchLabels"] for each in objects if each["kind"] == "StatefulSet"]
        self.assertNotEqual(*selectors)
        for each in objects:
            if each["kind"] not in FOREIGN:
                kubernetes_validate.validate(each, KUBERNETES, strict=True)

    def test_the_helpers_of_a_parent_called_hubbub_replace_none_of_its_own(self) -> None:
        usual = ("name", "fullname", "chart", "labels", "selectorLabels", "serviceAccountName", "image", "env")
        helpers = "".join('{{- define "hubbub.' + name + '" }}parent{{ end }}' for name in usual)
        values = {"hubbub": EVERYTHING | {"nameOverride": "chat"}}
        self.assertCountEqual(in_parent(values, helpers=helpers), in_parent(values))

    def test_objects_keep_the_name_that_a_parent_defined_for_an_earlier_release(self) -> None:
        objects = in_parent({}, helpers='{{- define "hubbub.name" }}talk{{ end }}')
        self.assertEqual(one("StatefulSet", objects)["metadata"]["name"], "talk")

    def test_the_migration_can_wait_for_a_database_of_the_parent(self) -> None:
        self.assertIn("helm.sh/hook", one("Job", in_parent({"hubbub": CLUSTER}))["metadata"]["annotations"])
        job = one("Job", in_parent({"hubbub": WITHOUT_HOOK}))
        kubernetes_validate.validate(job, KUBERNETES, strict=True)
        self.assertNotIn("annotations", job["metadata"])
        self.assertEqual(job["metadata"]["name"], "shop-tables-1")
        restoring = {"hubbub": WITHOUT_HOOK | {"restore": {"from": "s3://a/b"}}}
        self.assertRaisesRegex(helm_python.HelmError, "migrateInHook", in_parent, restoring)


if __name__ == "__main__":
    unittest.main()
