//! The JSON file that every benchmark writes, and that `report` and `compare` read.

use serde::Serialize;
use serde_json::{Value, json};

use super::table::Table;
use super::{FORMAT, HeadlineMetric, Machine, RunReport, ScenarioEcho, Verdict};
use crate::measure::Latencies;

impl RunReport {
    pub fn parse(json: &[u8]) -> serde_json::Result<Self> {
        let mut value: Value = serde_json::from_slice(json)?;
        // `components` and `peers` were released with a sentence in this field.
        if let Some(model) = value["machine"].as_str().map(str::to_owned) {
            value["machine"] = json!(Machine { model, ..Machine::default() });
        }
        let mut report: Self = serde_json::from_value(value)?;
        report.complete_usage();
        Ok(report)
    }

    pub fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        if self.integrity.unfinished.is_none() {
            return serde_json::to_vec_pretty(self);
        }
        // Releases up to 0.5.0 judged an unfinished run, so programs expect the key there.
        let mut value = serde_json::to_value(self)?;
        for threshold in value["thresholds"].as_array_mut().into_iter().flatten() {
            threshold["met"] = Value::Null;
        }
        serde_json::to_vec_pretty(&value)
    }
}

/// The results of a benchmark that is not a single run of a scenario.
pub trait Benchmark: Serialize {
    /// The results to compare. Their names must be unique.
    fn metrics(&self) -> Vec<HeadlineMetric>;

    /// Returns a report with these figures and no phases, extended by the benchmark's own fields.
    fn to_report(&self, mode: &str, started_us: u64, exit_code: u8) -> Value {
        let mut report = json!(RunReport {
            format: FORMAT,
            id: format!("{started_us:x}"),
            mode: mode.to_owned(),
            started_ms: started_us / 1000,
            elapsed_s: crate::run::unix_us().saturating_sub(started_us) as f64 / 1e6,
            // A benchmark that finds a violation has no results.
            verdict: Verdict::Green,
            exit_code,
            scenario: ScenarioEcho { name: mode.to_owned(), ..ScenarioEcho::default() },
            machine: crate::run::machine(),
            ..RunReport::default()
        });
        json!(self).as_object().into_iter().flatten().for_each(|(key, value)| report[key] = value.clone());
        report["figures"] = self.metrics().iter().filter(|metric| metric.value.is_finite()).map(|metric| json!(metric)).collect();
        report
    }
}

impl HeadlineMetric {
    /// A result of which less is better.
    pub(crate) fn cost(name: impl Into<String>, value: f64, unit: &str) -> Self {
        Self { name: name.into(), value, unit: unit.to_owned(), less_is_better: true, detail: String::new() }
    }

    /// A result of which more is better.
    pub(crate) fn gain(name: impl Into<String>, value: f64, unit: &str) -> Self {
        Self { less_is_better: false, ..Self::cost(name, value, unit) }
    }

    pub(crate) fn with_detail(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }

    pub(crate) fn table(metrics: &[Self]) -> Table<&Self> {
        Table::of(metrics).text("", |it| &it.name).number("", |it| it.value).text("", |it| &it.unit).text("", |it| &it.detail)
    }
}

impl RunReport {
    /// The latencies of an action over all `runs`, from its intended time.
    pub(crate) fn merged_latencies(runs: &[Self], action: &str) -> Latencies {
        let mut merged = Latencies::default();
        runs.iter()
            .filter_map(|run| Latencies::from_hdr(&run.action(action)?.from_intended.as_ref()?.hdr))
            .for_each(|it| merged.merge(&it));
        merged
    }

    /// Whether a `Benchmark` wrote this report.
    pub(crate) fn has_only_metrics(&self) -> bool {
        self.verdict == Verdict::Green && self.phases.is_empty() && self.actions.is_empty() && !self.metrics.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{Measurement, Report};
    use crate::report::compare::{Change, compare};
    use crate::report::{html, screen};

    #[test]
    fn only_the_thresholds_of_an_unfinished_run_are_null() {
        for (unfinished, met) in [(None, None), (Some("the node hangs".to_owned()), Some(&Value::Null))] {
            let mut run = RunReport { thresholds: vec![Default::default()], ..RunReport::default() };
            run.integrity.unfinished = unfinished;
            let json = run.to_json().unwrap();
            assert_eq!(serde_json::from_slice::<Value>(&json).unwrap()["thresholds"][0].get("met"), met);
            assert_eq!(RunReport::parse(&json).unwrap(), run);
        }
    }

    #[test]
    fn benchmark_reports_keep_their_released_fields_and_can_be_rendered_and_compared() {
        let runs = |value: f64| {
            let metrics =
                [("posts", "acked posts/s"), ("delivery", "CPU µs")].map(|(name, unit)| Measurement::new(name, value, unit, String::new()));
            let json =
                Report { machine: "2 cores".into(), changed: vec!["a.b=1".into()], metrics: metrics.into() }.to_report("components", 0, 0);
            assert_eq!((&json["machine"], &json["changed"]), (&json!("2 cores"), &json!(["a.b=1"])));
            vec![RunReport::parse(json.to_string().as_bytes()).unwrap(); 4]
        };
        let comparison = compare(&runs(1.0), &runs(2.0));
        assert_eq!(comparison.rows.iter().map(|row| row.change).collect::<Vec<_>>(), [Change::Better, Change::Worse]);
        assert!(comparison.caveats.is_empty(), "{comparison}");
        for text in [screen::screen(&runs(7.25)[0]), html::page(&runs(7.25)[0])] {
            assert!(text.contains("7.25") && !text.contains("expected"), "{text}");
        }
    }
}
