//! Generates the Grafana dashboards, the Prometheus rules and a test for each alert from `monitoring/*.toml`. The `observe` test stage
//! checks them against a running Prometheus.

mod console;
mod dashboard;
mod grafana;
mod rules;
mod rules_tests;
mod yaml;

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
}

impl Monitoring {
    pub fn read(root: &Path) -> Result<Self> {
        let folder = root.join(FOLDER);
        let mut dashboards = Vec::new();
        for entry in std::fs::read_dir(folder.join("dashboards"))? {
            let path = entry?.path();
            let name = path.file_stem().and_then(|name| name.to_str()).context("invalid dashboard file name")?.to_owned();
            dashboards.push((name, read::<Dashboard>(&path)?));
        }
        dashboards.sort_by_key(|(_, dashboard)| dashboard.place);
        let mut rules: Rules = read(&folder.join("objectives.toml"))?;
        rules.add(read(&folder.join("alerts.toml"))?);
        Ok(Self { dashboards, rules })
    }

    /// Returns every generated file with its path from the root.
    pub fn outputs(&self) -> Result<Vec<(String, String)>> {
        let names: Vec<&str> = self.dashboards.iter().map(|(name, _)| name.as_str()).collect();
        let mut outputs = Vec::new();
        for (name, dashboard) in &self.dashboards {
            let mut page = serde_json::to_string_pretty(&grafana::render(name, dashboard, &names)?)?;
            page.push('\n');
            outputs.push((format!("grafana/dashboards/{name}.json"), page));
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
        Ok(outputs)
    }
}

fn read<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    toml::from_str(&text).with_context(|| path.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load() -> Monitoring {
        Monitoring::read(&crate::repo::root().unwrap()).unwrap()
    }

    #[test]
    fn every_alert_has_a_complete_runbook() {
        let root = crate::repo::root().unwrap();
        for rule in load().rules.alerting() {
            let path = root.join(rules::runbook(&rule.name));
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            for section in ["## What it means", "## Look here", "## Do this"] {
                assert!(text.contains(section), "{} has no section \"{section}\"", path.display());
            }
        }
    }

    #[test]
    fn every_panel_has_a_description_unit_and_query() {
        for (name, dashboard) in load().dashboards {
            for panel in dashboard.panels() {
                assert!(!panel.about.is_empty() && !panel.unit.is_empty() && !panel.lines.is_empty(), "{name}: {}", panel.title);
            }
        }
    }
}
