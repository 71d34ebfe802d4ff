//! Pure. Generates the alert tests for `promtool test rules`: one case in which only that alert fires, and one in which none does.

use std::fmt::Write;

use super::rules::{Case, Rules};
use super::yaml::{header, quoted};

const FIRING: &str = r#"count by (alertname, severity) (ALERTS{alertstate="firing"})"#;

pub fn render(rules: &Rules) -> String {
    let mut out = header("run it: promtool test rules alerts_test.yml");
    out += "rule_files: [rules.yml, alerts.yml]\nevaluation_interval: 1m\ntests:\n";
    for objective in &rules.objectives {
        write_test(&mut out, &objective.alert, &objective.page, Some("page"));
        write_test(&mut out, &objective.alert, &objective.ticket, Some("ticket"));
        write_test(&mut out, &objective.alert, &objective.quiet, None);
    }
    for alert in &rules.alerts {
        write_test(&mut out, &alert.name, &alert.fires, Some(&alert.severity));
        write_test(&mut out, &alert.name, &alert.quiet, None);
    }
    out
}

fn write_test(out: &mut String, alert: &str, case: &Case, severity: Option<&str>) {
    let title = severity.map_or_else(|| format!("{alert} is quiet"), |severity| format!("{alert} fires, a {severity}"));
    // Writing into memory does not fail.
    let mut line = |text: String| writeln!(out, "{text}").unwrap_or_default();
    line(format!("  - name: {title}"));
    line("    interval: 1m".to_owned());
    line("    input_series:".to_owned());
    for (series, values) in &case.series {
        line(format!("      - {{ series: {}, values: {} }}", quoted(series), quoted(values)));
    }
    line("    promql_expr_test:".to_owned());
    line(format!("      - expr: {}", quoted(FIRING)));
    line(format!("        eval_time: {}", case.at));
    let fired = severity.map(|severity| {
        let labels = format!(r#"{{alertname="{alert}", severity="{severity}"}}"#);
        format!("{{ labels: {}, value: 1 }}", quoted(&labels))
    });
    line(format!("        exp_samples: [{}]", fired.unwrap_or_default()));
}
