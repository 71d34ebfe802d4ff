//! The canary's metrics.

use metrics::{Counter, Histogram, counter, histogram};

pub fn latency(to: String) -> Histogram {
    histogram!(description: "Canary message latency between this node and another.", "hubbub_canary_seconds", "to" => to)
}

pub fn lost(to: u64) -> Counter {
    counter!(description: "Canary messages not answered within 10 s.", "hubbub_canary_lost_total", "to" => to.to_string())
}
