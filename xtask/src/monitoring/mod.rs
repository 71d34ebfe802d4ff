//! Generates the Grafana dashboards, the Prometheus rules and their tests from `monitoring/*.toml`. The `observe` test stage runs
//! those tests, and checks the queries against a running Prometheus.

mod console;
mod dashboard;
mod faults;
mod grafana;
mod graph;
mod markers;
mod names;
mod panel_tests;
pub mod promql;
mod promtool;
mod resample;
mod rules;
mod rules_tests;
mod table;
mod yaml;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use serde::de::DeserializeOwned;

pub use dashboard::Dashboard;
pub use rules::Rules;

const FOLDER: &str = "monitoring";
/// A Helm chart cannot read files outside its directory.
const CHART: &str = "deploy/helm/hubbub";

pub struct Monitoring {
    /// The dashboards with their file names, in display order.
    pub dashboards: Vec<(String, Dashboard)>,
    pub rules: Rules,
    faults: faults::Faults,
    /// The Markdown of each alert's runbook.
    runbooks: BTreeMap<String, String>,
}

impl Monitoring {
    pub fn read(root: &Path) -> Result<Self> {
        let folder = root.join(FOLDER);
        let mut dashboards = Vec::new();
        for entry in std::fs::read_dir(folder.join("dashboards"))? {
            let path = entry?.path();
            let name = path.file_stem().and_then(|name| name.to_str()).context("invalid dashboard file name")?.to_owned();
            let mut dashboard: Dashboard = read(&path)?;
            dashboard.markers.insert(0, markers::Marker::restarts());
            dashboard.name_nodes();
            dashboard.limit_to_installation();
            dashboards.push((name, dashboard));
        }
        dashboards.sort_by_key(|(_, dashboard)| dashboard.place);
        let mut rules: Rules = read(&folder.join("objectives.toml"))?;
        rules.add(read(&folder.join("alerts.toml"))?);
        let mut runbooks = BTreeMap::new();
        for alert in rules.alerting() {
            let text = read_text(&root.join(rules::runbook(&alert.name)))?;
            runbooks.insert(alert.name, text);
        }
        Ok(Self { dashboards, rules, faults: read(&folder.join("faults.toml"))?, runbooks })
    }

    /// The alert tests at several scrape intervals, as a `promtool` file. `rules` is the directory of the rule files.
    pub fn scrape_interval_tests(&self, rules: &str) -> Result<String> {
        rules_tests::render_at_intervals(&self.rules, rules)
    }

    /// Returns every generated file with its path from the root.
    pub fn outputs(&self) -> Result<Vec<(String, String)>> {
        let names: Vec<&str> = self.dashboards.iter().map(|(name, _)| name.as_str()).collect();
        let mut outputs = Vec::new();
        for (name, dashboard) in &self.dashboards {
            let page = grafana::render(name, dashboard, &names)?;
            outputs.push((format!("grafana/dashboards/{name}.json"), format!("{page:#}\n")));
            outputs.push((format!("{CHART}/dashboards/{name}.json"), format!("{page}\n")));
        }
        let file = |name: &str, content| (format!("{FOLDER}/prometheus/{name}"), content);
        let rules = yaml::groups(&self.rules.recording(), "recording rules for shared queries and objectives");
        let alerts = yaml::groups(&self.rules.alerting(), "each alert has its runbook in docs/runbooks");
        for (name, text) in [("rules.yml", rules), ("alerts.yml", alerts)] {
            outputs.push((format!("{CHART}/rules/{name}"), text.clone()));
            outputs.push(file(name, text));
        }
        outputs.push(file("alerts_test.yml", rules_tests::render(&self.rules)));
        outputs.push(file("consoles/hubbub.html", console::render(&self.dashboards)?));
        outputs.push(file("consoles/runbooks.html", console::runbooks(&self.runbooks)));
        let (_, overview) = self.dashboards.first().context("there is no dashboard")?;
        outputs.push((format!("{FOLDER}/tests/faults.yml"), self.faults.render(overview)?));
        outputs.push((format!("{FOLDER}/tests/panels.yml"), panel_tests::render(&self.dashboards, &self.rules)));
        Ok(outputs)
    }
}

fn read_text(path: &Path) -> Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T> {
    toml::from_str(&read_text(path)?).with_context(|| path.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load() -> Monitoring {
        Monitoring::read(&crate::repo::root().unwrap()).unwrap()
    }

    #[test]
    fn every_alert_has_a_complete_runbook() {
        for (alert, text) in load().runbooks {
            for section in ["## What it means", "## Look here", "## Do this"] {
                assert!(text.contains(section), "the runbook of {alert} has no section \"{section}\"");
            }
        }
    }

    #[test]
    fn every_panel_has_a_description_unit_and_query() {
        for (name, dashboard) in load().dashboards {
            for panel in dashboard.panels() {
                assert!(!panel.description.is_empty() && !panel.unit.is_empty() && !panel.lines.is_empty(), "{name}: {}", panel.title);
            }
        }
    }
}
