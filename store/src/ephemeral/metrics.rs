//! Metrics of this node's calls to the shared ephemeral store.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

pub struct Metrics {
    pub succeeded: Counter,
    /// Calls rejected because the backend is full.
    pub full: Counter,
    /// Calls that timed out or got no response.
    pub failed: Counter,
    /// Calls not sent because the circuit breaker is open.
    pub skipped: Counter,
    pub seconds: Histogram,
    pub unavailable: Gauge,
}

impl Metrics {
    pub fn new() -> Self {
        let calls = |outcome| {
            counter!(
                description: "Redis calls. `failed` or `skipped`: not responding; `full`: rejecting writes.",
                "hubbub_store_redis_calls_total", "outcome" => outcome
            )
        };
        Self {
            succeeded: calls("answered"),
            full: calls("full"),
            failed: calls("failed"),
            skipped: calls("skipped"),
            seconds: histogram!(description: "Redis call latency.", "hubbub_store_redis_seconds"),
            unavailable: gauge!(description: "1 while Redis is unreachable. Nodes fall back to local state.", "hubbub_store_redis_away"),
        }
    }
}
