//! Benchmark results, as a text table or JSON.

use std::fmt;

use serde::Serialize;

use crate::report::Figure;
use crate::report::file::Benchmark;

/// The units of throughput and of the share delivered. Other rates measure overhead.
const MORE_IS_BETTER: &[&str] = &["acked posts/s", "reads/CPU s", "of a bare loop", "of a bare load", "times", "%"];

#[derive(Debug, Serialize)]
pub struct Report {
    /// The machine's CPU count and kernel version.
    pub machine: String,
    /// The node configuration that differs from the defaults.
    pub changed: Vec<String>,
    pub figures: Vec<Measurement>,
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
    fn figures(&self) -> Vec<Figure> {
        let figure = |Measurement { name, value, unit, detail }: &Measurement| Figure {
            less_is_better: !MORE_IS_BETTER.contains(unit),
            detail: detail.clone(),
            ..Figure::cost(name, *value, unit)
        };
        self.figures.iter().map(figure).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.machine)?;
        writeln!(f, "node configuration: {}", self.changed.join(", "))?;
        write!(f, "{}", Figure::table(&self.figures()))
    }
}
