//! The `[trace]` section: which messages are traced, and where traces are exported.

use hubbub_telemetry::traces::Collector;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Message tracing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Trace {
    /// Fraction of messages traced, from 0 to 1. Use the same value on every node.
    pub ratio: f64,
    /// Traces held in memory. The oldest are evicted.
    pub messages_max: usize,
    /// OpenTelemetry collector for OTLP over HTTP, such as `http://127.0.0.1:4318`.
    pub otlp: String,
    /// Collector headers as comma-separated `name=value`. Prefer `HUBBUB_TRACE_OTLP_SECRET_FILE`.
    pub otlp_secret: String,
    /// Measure the CPU time under node-wide locks, as `hubbub_lock_held_nanoseconds_total`.
    ///
    /// Adds a system call to each use of such a lock. Turn it on to find out why a node cannot use all its cores.
    pub lock_times: bool,
}

impl Default for Trace {
    fn default() -> Self {
        let trace = actors::trace::Config::default();
        Self { ratio: trace.ratio, messages_max: trace.messages_max, otlp: String::new(), otlp_secret: String::new(), lock_times: false }
    }
}

impl Trace {
    pub fn settings(&self) -> actors::trace::Config {
        actors::trace::Config { ratio: self.ratio, messages_max: self.messages_max }
    }
    /// Returns `None` if no collector is configured.
    pub fn collector(&self) -> anyhow::Result<Option<Collector>> {
        (!self.otlp.is_empty()).then(|| Collector::new(&self.otlp, &self.otlp_secret)).transpose()
    }
}
