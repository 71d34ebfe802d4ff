//! Counts and latencies of CQL statements, by kind.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

#[derive(Clone)]
pub struct Metrics {
    pub conditional: Counter,
    pub serial_reads: Counter,
    pub reads: Counter,
    pub writes: Counter,
    pub rows: Counter,
    pub unknown: Counter,
    pub conditional_seconds: Histogram,
    pub conditional_max: Gauge,
    pub conditional_waiting: Gauge,
}

impl Metrics {
    pub fn new() -> Self {
        let statements = |kind| {
            counter!(
                description: "CQL statements sent. Expect at most one `conditional` per message.",
                "hubbub_store_statements_total", "kind" => kind
            )
        };
        Self {
            conditional: statements("conditional"),
            serial_reads: statements("serial_read"),
            reads: statements("read"),
            writes: statements("write"),
            rows: counter!(description: "Record rows written.", "hubbub_store_rows_total"),
            unknown: counter!(
                description: "CQL statements with an unknown outcome. The database is timing out; they are retried.",
                "hubbub_store_unknown_total"
            ),
            conditional_seconds: histogram!(
                description: "Conditional statement latency, excluding queueing. Every post on CQL waits for one.",
                "hubbub_store_conditional_seconds"
            ),
            conditional_max: gauge!(
                description: "Adaptive concurrency limit for conditional statements. Stays low on an overloaded database.",
                "hubbub_store_conditional_max"
            ),
            conditional_waiting: gauge!(
                description: "Conditional statements queued. Stays high on an overloaded database.",
                "hubbub_store_conditional_waiting"
            ),
        }
    }
}
