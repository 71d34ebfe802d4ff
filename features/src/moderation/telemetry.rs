//! Moderation metrics.

use metrics::{Counter, counter};

pub fn refused(cause: &'static str) -> Counter {
    counter!(description: "Requests refused by moderation.", "hubbub_moderation_refused_total", "cause" => cause)
}

pub fn reported(source: &'static str) -> Counter {
    counter!(description: "Messages reported by users or flagged by rules.", "hubbub_moderation_reports_total", "source" => source)
}

/// Prometheus misses the first increase of a series that does not start at zero.
pub fn register() {
    let causes = ["rule", "timeout", "ban", "block", "slow_mode", "announcement_only"].map(refused);
    causes.into_iter().chain(["user", "rule"].map(reported)).for_each(|counter| counter.increment(0));
}
