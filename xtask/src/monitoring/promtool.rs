//! Pure. Writes test files for `promtool test rules`.

use anyhow::Result;
use serde_json::{Value, json};

use super::promql::with_matcher;
use super::resample::resample;
use super::yaml::{header, quoted};

/// A test, whose series are given with one sample per minute.
pub struct Test {
    name: String,
    interval: String,
    series: Vec<Value>,
    checks: Vec<Value>,
}

impl Test {
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), interval: "1m".to_owned(), series: Vec::new(), checks: Vec::new() }
    }

    /// The same test with a scrape every `seconds`, which must divide a minute.
    pub fn scraped_every(mut self, seconds: u32) -> Result<Self> {
        for series in &mut self.series {
            series["values"] = resample(series["values"].as_str().unwrap_or_default(), 60 / seconds)?.into();
        }
        Ok(Self { name: format!("{}, scraped every {seconds} s", self.name), interval: format!("{seconds}s"), ..self })
    }

    /// The series of the installation "" have no `installation` label.
    pub fn add_series(&mut self, installation: &str, series: &str, values: &str) {
        let series = match installation {
            "" => series.to_owned(),
            _ => with_matcher(series, &format!(r#"installation="{installation}""#)),
        };
        self.series.push(json!({ "series": series, "values": values }));
    }

    /// Expects `query` to return exactly `samples`, which are labels and values.
    pub fn expect(&mut self, query: &str, at: &str, samples: &[(&str, u8)]) {
        let samples: Vec<Value> = samples.iter().map(|(labels, value)| json!({ "labels": labels, "value": value })).collect();
        self.checks.push(json!({ "expr": query, "eval_time": at, "exp_samples": samples }));
    }
}

/// `rules` is the path from the test file to the directory of the rule files.
pub fn render(rules: &str, evaluation_interval: &str, tests: &[Test]) -> String {
    let mut out = header("run it with `promtool test rules`");
    out += &format!("rule_files: [{rules}/rules.yml, {rules}/alerts.yml]\nevaluation_interval: {evaluation_interval}\ntests:\n");
    // JSON is valid YAML.
    let list = |items: &[Value]| items.iter().map(|item| format!("      - {item}\n")).collect::<Vec<_>>().concat();
    for test in tests {
        out += &format!("  - name: {}\n    interval: {}\n", quoted(&test.name), test.interval);
        out += &format!("    input_series:\n{}    promql_expr_test:\n{}", list(&test.series), list(&test.checks));
    }
    out
}
