//! What operators see and are woken by: `monitoring/*.toml`, written for people, becomes Grafana's dashboards and Prometheus's
//! rules, with a test of each alert. Asks no Prometheus: that is the proof's.

mod board;
mod console;
mod grafana;
mod rules;
mod rules_tests;
mod yaml;

use std::path::Path;

use anyhow::{Context, Result};
use serde::de::DeserializeOwned;

pub use board::Board;
pub use rules::Rules;

const FOLDER: &str = "monitoring";
/// A chart cannot read what is outside of it.
const CHART: &str = "deploy/helm/hubbub";

pub struct Monitoring {
    /// With the names of their files, in their places.
    pub boards: Vec<(String, Board)>,
    pub rules: Rules,
}

impl Monitoring {
    pub fn read(root: &Path) -> Result<Self> {
        let folder = root.join(FOLDER);
        let mut boards = Vec::new();
        for entry in std::fs::read_dir(folder.join("dashboards"))? {
            let path = entry?.path();
            let name = path.file_stem().and_then(|name| name.to_str()).context("invalid dashboard file name")?.to_owned();
            boards.push((name, read::<Board>(&path)?));
        }
        boards.sort_by_key(|(_, board)| board.place);
        let mut rules: Rules = read(&folder.join("objectives.toml"))?;
        rules.add(read(&folder.join("alerts.toml"))?);
        Ok(Self { boards, rules })
    }

    /// Every file that follows from what was read, by its path from the root.
    pub fn outputs(&self) -> Result<Vec<(String, String)>> {
        let names: Vec<&str> = self.boards.iter().map(|(name, _)| name.as_str()).collect();
        let mut outputs = Vec::new();
        for (name, board) in &self.boards {
            let mut page = serde_json::to_string_pretty(&grafana::render(name, board, &names)?)?;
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
        outputs.push(file("consoles/hubbub.html", console::render(&self.boards)?));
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

    fn ours() -> Monitoring {
        Monitoring::read(&crate::house::root().unwrap()).unwrap()
    }

    #[test]
    fn every_alert_has_a_runbook_that_says_what_to_do() {
        let root = crate::house::root().unwrap();
        for rule in ours().rules.alerting() {
            let path = root.join(rules::runbook(&rule.name));
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            for part in ["## What it means", "## Look here", "## Do this"] {
                assert!(text.contains(part), "{} has no part \"{part}\"", path.display());
            }
        }
    }

    #[test]
    fn every_panel_says_in_words_what_it_shows() {
        for (name, board) in ours().boards {
            for panel in board.panels() {
                assert!(!panel.about.is_empty() && !panel.unit.is_empty() && !panel.lines.is_empty(), "{name}: {}", panel.title);
            }
        }
    }
}
