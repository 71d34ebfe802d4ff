//! Pure. Generates the alert tests. Each has four installations with the same instance names: two with the fault, of which one has no
//! `installation` label, a healthy one, and one that lacks the alert's series. Only that alert may fire, and only for the first two.

use anyhow::Result;

use super::promtool::{self, Test};
use super::rules::{Case, Rules};

/// A scraped node, for the cases that list no targets.
const NODE: [&str; 2] = [r#"up{job="hubbub", instance="a"}"#, r#"hubbub_build_info{job="hubbub", instance="a"}"#];

const SCRAPE_INTERVALS_S: [u32; 4] = [5, 15, 30, 60];
/// Prometheus evaluates between scrapes, where a window holds one sample less than it does at a scrape.
const UNALIGNED_EVALUATION: &str = "29s";

pub fn render(rules: &Rules) -> String {
    promtool::render(".", "1m", &tests(rules))
}

pub fn render_at_intervals(rules: &Rules, directory: &str) -> Result<String> {
    let at_interval = |seconds| tests(rules).into_iter().map(move |test| test.scraped_every(seconds));
    let tests: Vec<Test> = SCRAPE_INTERVALS_S.into_iter().flat_map(at_interval).collect::<Result<_>>()?;
    Ok(promtool::render(directory, UNALIGNED_EVALUATION, &tests))
}

fn tests(rules: &Rules) -> Vec<Test> {
    let mut tests = Vec::new();
    for objective in &rules.objectives {
        tests.push(test(&objective.alert, "page", &objective.page, &objective.quiet));
        tests.push(test(&objective.alert, "ticket", &objective.ticket, &objective.quiet));
    }
    tests.extend(rules.alerts.iter().map(|alert| test(&alert.name, &alert.severity, &alert.fires, &alert.quiet)));
    tests
}

fn test(alert: &str, severity: &str, fires: &Case, quiet: &Case) -> Test {
    let mut test = Test::new(&format!("{alert}, {severity}"));
    for (installation, case) in [("broken", Some(fires)), ("", Some(fires)), ("healthy", Some(quiet)), ("absent", None)] {
        let series = || case.into_iter().flat_map(|case| &case.series);
        series().for_each(|(series, values)| test.add_series(installation, series, values));
        if !series().any(|(series, _)| series.starts_with("up{")) {
            NODE.iter().for_each(|series| test.add_series(installation, series, "1x150"));
        }
    }
    let firing = |matcher: &str| format!(r#"count by (installation, alertname, severity) (ALERTS{{alertstate="firing", {matcher}}})"#);
    let unlabelled = format!(r#"{{alertname="{alert}", severity="{severity}"}}"#);
    let labelled = unlabelled.replace('}', r#", installation="broken"}"#);
    test.expect(&firing(r#"installation!="healthy""#), &fires.at, &[(&labelled, 1), (&unlabelled, 1)]);
    test.expect(&firing(r#"installation=~"healthy|absent""#), &quiet.at, &[]);
    test
}
