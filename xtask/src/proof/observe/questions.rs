//! Pure. Everything that is ever asked of Prometheus, as Grafana and Prometheus itself ask it, and which metrics are in it.

use std::collections::BTreeSet;

use super::promql;
use crate::monitoring::Monitoring;

/// Grafana makes it four scrapes long at least, and here there is one a second.
const RATE: &str = "10s";

#[derive(Clone, Debug)]
pub struct Question {
    /// Where it is asked, for people.
    pub place: String,
    pub query: String,
    /// Only nodes on a database have an answer.
    pub needs_database: bool,
    /// The demo cluster has no model endpoint, so a series without a value is enough.
    pub needs_assistant: bool,
}

pub fn all(monitoring: &Monitoring) -> Vec<Question> {
    let mut questions = Vec::new();
    for (name, board) in &monitoring.boards {
        for row in &board.rows {
            let lines = row.panels.iter().flat_map(|panel| panel.lines.iter().map(move |(_, query)| (panel, query)));
            questions.extend(lines.map(|(panel, query)| Question {
                place: format!("{name}, \"{}\"", panel.title),
                query: promql::expand(query, RATE),
                needs_database: row.needs_database,
                needs_assistant: panel.needs_assistant,
            }));
        }
    }
    let always = |place: String, query: String| Question { place, query, needs_database: false, needs_assistant: false };
    questions.extend(monitoring.rules.recording().into_iter().map(|rule| always(format!("the rule {}", rule.name), rule.expr)));
    for rule in monitoring.rules.alerting() {
        // Whether it fires is another question.
        questions.extend(rule.values.into_iter().map(|value| always(format!("the alert {}", rule.name), value)));
    }
    questions
}

/// The metrics that somebody who looks at all dashboards has seen.
pub fn shown(monitoring: &Monitoring) -> BTreeSet<String> {
    let panels = monitoring.boards.iter().flat_map(|(_, board)| board.panels());
    let mut queries: Vec<&str> = panels.flat_map(|panel| &panel.lines).map(|(_, query)| query.as_str()).collect();
    // What is on a panel as a recorded series is shown by it.
    let recorded = monitoring.rules.recording();
    for rule in recorded.iter().rev() {
        if queries.iter().any(|query| promql::names(query).any(|name| name == rule.name)) {
            queries.push(&rule.expr);
        }
    }
    queries.into_iter().flat_map(promql::names).map(str::to_owned).collect()
}
