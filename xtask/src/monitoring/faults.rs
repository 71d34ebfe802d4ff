//! Pure. The format of `faults.toml`, and the tests that it yields: the overview's colours and tables during each fault, beside a
//! healthy installation that stays green.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde::Deserialize;

use super::dashboard::{Dashboard, Kind, Panel};
use super::promql;
use super::promtool::{self, Test};

/// The instance and ID of each node.
const NODES: [(&str, u8); 3] = [("a", 1), ("b", 2), ("c", 3)];

/// `promtool` values by series, without the target's labels.
type Series = BTreeMap<String, String>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Faults {
    healthy: Series,
    #[serde(rename = "fault")]
    faults: Vec<Fault>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Fault {
    name: String,
    /// The targets that cannot be scraped.
    unreachable: Vec<String>,
    /// The nodes that service discovery no longer lists.
    vanished: Vec<String>,
    /// By node, the series that differ from a healthy node's.
    node: BTreeMap<String, Series>,
    /// Panel titles. All other stats are green.
    red: Vec<String>,
    no_data: Vec<String>,
    /// By table title, the labels of the rows that report a problem.
    rows: BTreeMap<String, Vec<String>>,
}

impl Faults {
    pub fn render(&self, overview: &Dashboard) -> Result<String> {
        let mut tests = Vec::new();
        for fault in &self.faults {
            let mut first_row = overview.rows.iter().take(1).flat_map(|row| &row.panels);
            ensure!(first_row.any(|panel| fault.red.contains(&panel.title)), "{}: no panel of the first row is red", fault.name);
            let mut titles = fault.red.iter().chain(&fault.no_data).chain(fault.rows.keys());
            ensure!(titles.all(|title| overview.panels().any(|panel| panel.title == *title)), "{}: unknown panel title", fault.name);
            let mut test = Test::new(&fault.name);
            for (installation, fault) in [("production", fault), ("staging", &Fault::default())] {
                self.add_series(&mut test, installation, fault);
                for panel in overview.panels() {
                    match panel.kind {
                        Kind::Table => expect_rows(&mut test, installation, fault, panel),
                        Kind::Stat | Kind::Graph => expect_colour(&mut test, installation, fault, panel),
                    }
                }
            }
            tests.push(test);
        }
        Ok(promtool::render("../prometheus", "1m", &tests))
    }

    fn add_series(&self, test: &mut Test, installation: &str, fault: &Fault) {
        let target = |series: &str, node: &str| promql::with_matcher(series, &format!(r#"job="hubbub", instance="{node}""#));
        for node in &fault.unreachable {
            test.add_series(installation, &target("up", node), "0x10");
        }
        for (node, id) in NODES {
            let is_gone = fault.unreachable.iter().chain(&fault.vanished).any(|other| other == node);
            let id_values = if is_gone { format!("{id} stale") } else { format!("{id}x10") };
            test.add_series(installation, &target("hubbub_cluster_node_id", node), &id_values);
            if is_gone {
                continue;
            }
            let series: BTreeMap<_, _> = self.healthy.iter().chain(fault.node.get(node).into_iter().flatten()).collect();
            series.into_iter().for_each(|(series, values)| test.add_series(installation, &target(series, node), values));
        }
    }
}

fn expect_rows(test: &mut Test, installation: &str, fault: &Fault, panel: &Panel) {
    let Some((_, query)) = panel.lines.first() else { return };
    let rows: Vec<(&str, u8)> = fault.rows.get(&panel.title).into_iter().flatten().map(|labels| (labels.as_str(), 1)).collect();
    let query = promql::expand(query, installation, "5m");
    test.expect(&format!("group by (alertname, name, state) (({query}) > 0)"), "10m", &rows);
}

fn expect_colour(test: &mut Test, installation: &str, fault: &Fault, panel: &Panel) {
    let is_red = match (panel.bad_above, panel.bad_below) {
        (Some(above), _) => format!(">= bool {above}"),
        (None, Some(below)) => format!("< bool {below}"),
        (None, None) => return,
    };
    let sample = [("{}", u8::from(fault.red.contains(&panel.title)))];
    let samples: &[_] = if fault.no_data.contains(&panel.title) { &[] } else { &sample };
    for (_, query) in &panel.lines {
        test.expect(&format!("sum(({}) {is_red})", promql::expand(query, installation, "5m")), "10m", samples);
    }
}
