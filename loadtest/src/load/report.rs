//! Benchmark results, as a text table or JSON.

use std::fmt;

use serde::Serialize;

use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;

/// The units of throughput. Other rates measure overhead.
const MORE_IS_BETTER: &[&str] = &["acked posts/s", "reads/CPU s", "of a bare loop", "of a bare load", "times"];

#[derive(Debug, Serialize)]
pub struct Report {
    /// The machine's CPU count and kernel version.
    pub machine: String,
    /// The node configuration that differs from the defaults.
    pub changed: Vec<String>,
    #[serde(rename = "figures")]
    pub metrics: Vec<Measurement>,
}

#[derive(Debug, Serialize)]
pub struct Measurement {
    pub name: String,
    pub value: f64,
    pub unit: &'static str,
    /// The counts and conditions behind the value.
    pub detail: String,
}

impl Measurement {
    pub fn new(name: impl Into<String>, value: f64, unit: &'static str, detail: String) -> Self {
        Self { name: name.into(), value, unit, detail }
    }
}

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let metric = |Measurement { name, value, unit, detail }: &Measurement| HeadlineMetric {
            less_is_better: !MORE_IS_BETTER.contains(unit),
            detail: detail.clone(),
            ..HeadlineMetric::cost(name, *value, unit)
        };
        self.metrics.iter().map(metric).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.machine)?;
        writeln!(f, "node configuration: {}", self.changed.join(", "))?;
        write!(f, "{}", HeadlineMetric::table(&self.metrics()))
    }
}
