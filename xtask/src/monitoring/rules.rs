//! Pure. The TOML format of objectives and alerts, and the Prometheus rules derived from them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::names::named_summary;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Rules {
    #[serde(rename = "objective")]
    pub objectives: Vec<Objective>,
    #[serde(rename = "record")]
    pub records: Vec<Record>,
    #[serde(rename = "alert")]
    pub alerts: Vec<Alert>,
}

/// A service level objective over 30 days.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Objective {
    pub name: String,
    pub target: f64,
    pub alert: String,
    /// The alert's summary.
    #[serde(rename = "says")]
    pub summary: String,
    /// The terms whose sum is the rate of bad events. Here and in `all`, `$window` stands for the range.
    pub bad: Vec<String>,
    pub all: Vec<String>,
    /// Test cases: a fast burn that pages, a slow burn that opens a ticket, and one that does not fire.
    pub page: Case,
    pub ticket: Case,
    pub quiet: Case,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Record {
    pub name: String,
    pub expr: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    pub name: String,
    pub severity: String,
    /// The alert's summary.
    #[serde(rename = "says")]
    pub summary: String,
    /// An expression that always has a value, so that missing data can be told from health.
    pub value: String,
    #[serde(rename = "when")]
    pub condition: String,
    #[serde(rename = "for")]
    pub duration: Option<String>,
    pub fires: Case,
    pub quiet: Case,
}

/// A test case: `promtool` series with one sample per minute, and the evaluation time.
#[derive(Debug, Deserialize)]
pub struct Case {
    #[serde(default = "ten_minutes")]
    pub at: String,
    #[serde(flatten)]
    pub series: BTreeMap<String, String>,
}

fn ten_minutes() -> String {
    "10m".to_owned()
}

/// A Prometheus rule.
#[derive(Debug, Default)]
pub struct Rule {
    pub name: String,
    pub expr: String,
    /// For an alert, its expressions without thresholds. Each must have a value.
    pub values: Vec<String>,
    pub duration: Option<String>,
    pub severity: String,
    pub summary: String,
}

/// The windows that are summed from the five-minute rates.
const WINDOWS: [&str; 6] = ["30m", "1h", "2h", "6h", "3d", "30d"];

/// A burn rate with its long window and a short one that lets the alert resolve quickly. See table 5-8 of the SRE workbook.
type BurnRate = (f64, &'static str, &'static str);
const PAGE: &[BurnRate] = &[(14.4, "1h", "5m"), (6.0, "6h", "30m")];
const TICKET: &[BurnRate] = &[(1.0, "3d", "6h")];

/// Returns the runbook's path from the root.
pub fn runbook(alert: &str) -> String {
    format!("docs/runbooks/{alert}.md")
}

impl Rules {
    pub fn add(&mut self, more: Self) {
        self.objectives.extend(more.objectives);
        self.records.extend(more.records);
        self.alerts.extend(more.alerts);
    }

    pub fn recording(&self) -> Vec<Rule> {
        let records = self.records.iter().map(|record| recorded(record.name.clone(), record.expr.clone()));
        records.chain(self.objectives.iter().flat_map(Objective::recording)).collect()
    }

    pub fn alerting(&self) -> Vec<Rule> {
        self.objectives.iter().flat_map(Objective::alerting).chain(self.alerts.iter().map(Alert::rule)).collect()
    }
}

fn recorded(name: String, expr: String) -> Rule {
    Rule { name, expr, ..Rule::default() }
}

/// Adds five-minute rates per installation. With `+`, one term without series would remove the whole sum.
fn sum(terms: &[String]) -> String {
    let terms = terms.iter().zip(1..).map(|(term, number)| format!(r#"label_replace({term}, "term", "{number}", "", "")"#));
    format!("sum by (installation) (\n  {}\n)", terms.collect::<Vec<_>>().join("\n  or ")).replace("$window", "5m")
}

impl Objective {
    fn budget(&self) -> f64 {
        // Round to thousandths of a percent, because 1 - 0.99 is not exact in binary.
        ((1.0 - self.target) * 1e5).round() / 1e5
    }

    fn ratio(&self, window: &str) -> String {
        format!("hubbub:{}_bad:ratio_rate{window}", self.name)
    }

    /// Only the five-minute rules read raw series. Reading three days of them at every evaluation would be too expensive.
    fn recording(&self) -> Vec<Rule> {
        let bad = format!("hubbub:{}_bad:rate5m", self.name);
        let all = format!("hubbub:{}_all:rate5m", self.name);
        let mut rules = vec![
            recorded(format!("hubbub:{}:budget", self.name), format!("0 * hubbub:nodes_up:count + {}", self.budget())),
            recorded(all.clone(), sum(&self.all)),
            recorded(bad.clone(), format!("{} or 0 * {all}", sum(&self.bad))),
            recorded(self.ratio("5m"), format!("{bad} / ({all} > 0)")),
        ];
        rules.extend(WINDOWS.map(|window| {
            let ratio = format!("sum_over_time({bad}[{window}]) / (sum_over_time({all}[{window}]) > 0)");
            recorded(self.ratio(window), ratio)
        }));
        rules.push(self.budget_left(&all));
        rules
    }

    /// The 30-day ratio covers only the time that has data, so it is weighted by that time's share of the 30 days.
    fn budget_left(&self, all: &str) -> Rule {
        let covered = format!("(count_over_time({all}[30d:5m]) or 0 * {all}) / (30 * 24 * 12)");
        let spent = format!("{} / {} * {covered}", self.ratio("30d"), self.budget());
        recorded(format!("hubbub:{}:budget_left", self.name), format!("clamp_min(1 - {spent}, 0)"))
    }

    fn alerting(&self) -> [Rule; 2] {
        // A ticket waits an hour, which is short compared with three days, so that a start with little traffic opens none.
        [self.alert("page", PAGE, "2m"), self.alert("ticket", TICKET, "1h")]
    }

    fn alert(&self, severity: &str, burns: &[BurnRate], duration: &str) -> Rule {
        let conditions = burns.iter().map(|(factor, long, short)| {
            // The threshold is written as a product, which is the conventional form.
            let above = |window| format!("{} > {factor} * {}", self.ratio(window), self.budget());
            format!("({} and {})", above(long), above(short))
        });
        Rule {
            name: self.alert.clone(),
            expr: conditions.collect::<Vec<_>>().join("\nor "),
            values: burns.iter().flat_map(|(_, long, short)| [self.ratio(long), self.ratio(short)]).collect(),
            duration: Some(duration.to_owned()),
            severity: severity.to_owned(),
            summary: self.summary.clone(),
        }
    }
}

impl Alert {
    fn rule(&self) -> Rule {
        Rule {
            name: self.name.clone(),
            expr: format!("{} {}", self.value, self.condition),
            values: vec![self.value.clone()],
            duration: self.duration.clone(),
            severity: self.severity.clone(),
            summary: named_summary(&self.summary),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objective_pages_when_both_windows_burn() {
        let empty = || Case { at: String::new(), series: BTreeMap::new() };
        let (bad, all) = (vec!["bad[$window]".to_owned()], vec!["all[$window]".to_owned()]);
        let (name, alert, summary) = ("speed".to_owned(), "TooSlow".to_owned(), String::new());
        let objective = Objective { name, target: 0.99, alert, summary, bad, all, page: empty(), ticket: empty(), quiet: empty() };
        assert!(objective.recording()[2].expr.contains("(bad[5m],"));
        let [page, ticket] = objective.alerting();
        let conditions = "hubbub:speed_bad:ratio_rate1h > 14.4 * 0.01 and hubbub:speed_bad:ratio_rate5m > 14.4 * 0.01";
        assert!(page.expr.contains(conditions) && page.severity == "page", "{}", page.expr);
        assert_eq!(ticket.values, ["hubbub:speed_bad:ratio_rate3d", "hubbub:speed_bad:ratio_rate6h"]);
    }
}
