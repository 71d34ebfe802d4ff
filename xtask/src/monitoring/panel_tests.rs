//! Pure. Generates a test for every panel query, marker and recording rule, with input series derived from their selectors. A query must have a
//! result for a labelled and for an unlabelled installation, and none for a third one that has no series.

use std::collections::{BTreeMap, BTreeSet};

use super::dashboard::Dashboard;
use super::promql::{self, Selector};
use super::promtool::{self, Test};
use super::rules::Rules;

const PRESENT: [&str; 2] = ["present", ""];

pub fn render(dashboards: &[(String, Dashboard)], rules: &Rules) -> String {
    let recording = rules.recording();
    let panels = dashboards.iter().flat_map(|(_, dashboard)| dashboard.panels());
    let lines = panels.flat_map(|panel| &panel.lines).map(|(_, query)| query.clone());
    let markers = dashboards.iter().flat_map(|(_, dashboard)| &dashboard.markers).map(|marker| marker.time.clone());
    let queries: BTreeSet<String> = lines.chain(markers).chain(recording.iter().map(|rule| promql::scoped(&rule.name))).collect();

    let selectors = queries.iter().chain(recording.iter().map(|rule| &rule.expr)).flat_map(|query| promql::selectors(query));
    let scraped = selectors.filter(|selector| selector.name != "ALERTS" && !selector.name.contains(':'));
    let series: BTreeSet<String> = scraped.flat_map(|selector| matching_series(&selector)).collect();

    let mut test = Test::new("each query reads only the selected installation");
    for installation in PRESENT {
        series.iter().for_each(|series| test.add_series(installation, series, "1+60x5"));
    }
    for query in &queries {
        let has_data = |installation: &str| format!("group({})", promql::expand(query, installation, "5m"));
        test.expect(&format!("{} unless {}", PRESENT.map(has_data).join(" and "), has_data("absent")), "5m", &[("{}", 1)]);
    }
    promtool::render("../prometheus", "1m", &[test])
}

fn matching_series(selector: &Selector) -> Vec<String> {
    let mut labels = BTreeMap::from([("job", "hubbub"), ("instance", "a")]);
    for (matcher, value) in selector.matchers() {
        let label = matcher.trim_end_matches(['=', '~']);
        if !label.ends_with('!') && !value.starts_with('$') {
            let first_alternative = value.split('|').next().unwrap_or(value);
            labels.insert(label, first_alternative.trim_end_matches(".*"));
        }
    }
    labels.remove("le");
    let labels: Vec<String> = labels.iter().map(|(label, value)| format!(r#"{label}="{value}""#)).collect();
    let buckets: &[&str] = if selector.name.ends_with("_bucket") { &[r#", le="0.5""#, r#", le="+Inf""#] } else { &[""] };
    buckets.iter().map(|bucket| format!("{}{{{}{bucket}}}", selector.name, labels.join(", "))).collect()
}
