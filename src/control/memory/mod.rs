//! Samples the node's memory usage against the container's or machine's limit. `budget` first shrinks what can be reloaded.
//! `core` then decides on measures, which the caller applies.

mod budget;
mod core;

use std::sync::Arc;

use hubbub_config::limits::Limits;
use hubbub_telemetry::memory as system;
use metrics::{Gauge, gauge};
use parking_lot::Mutex;

use self::budget::Budget;

pub use self::core::{Core, Level, Measures, Thresholds};

pub fn used_bytes() -> Option<u64> {
    system::used_bytes()
}

/// One node's memory monitor. Clones share their state.
#[derive(Clone)]
pub struct Memory(Arc<Inner>);

struct Inner {
    thresholds: Thresholds,
    budget: Budget,
    state: Mutex<State>,
    metrics: [Gauge; 4],
    used_ratio: Gauge,
}

struct State {
    core: Core,
    used_bytes: u64,
    level: Level,
}

impl Memory {
    pub fn new(limits: &Limits) -> Self {
        let limit_bytes = limits.memory_limit_bytes();
        let thresholds = Thresholds { limit_bytes, soft_percent: limits.memory_soft_percent, hard_percent: limits.memory_hard_percent };
        let metrics = [
            gauge!(description: "Memory counted against the limit.", "hubbub_memory_used_bytes"),
            gauge!(description: "Memory limit of the process.", "hubbub_memory_limit_bytes"),
            gauge!(
                description: "Memory pressure, 0 to 4. 1 rejects new sockets; 2, 3 and 4 also shed presence, history and posts.",
                "hubbub_memory_level"
            ),
            gauge!(
                description: "Live heap bytes. The rest of used memory is allocator overhead and thread stacks.",
                "hubbub_memory_allocated_bytes"
            ),
        ];
        metrics[1].set(limit_bytes as f64);
        let state = Mutex::new(State { core: Core::new(thresholds), used_bytes: 0, level: Level::Normal });
        let used_ratio = gauge!("hubbub_queue_used_ratio", "queue" => "memory");
        Self(Arc::new(Inner { thresholds, budget: Budget::new(thresholds), state, metrics, used_ratio }))
    }

    /// Samples the usage, divides the budget, and returns the measures that apply until the next sample.
    pub fn sample(&self) -> Measures {
        let Some(used_bytes) = system::used_bytes() else { return Measures::default() };
        let is_shrinking = self.0.budget.apply(used_bytes);
        let mut state = self.0.state.lock();
        let measures = state.core.update_shrinking(used_bytes, is_shrinking);
        if measures.level != state.level {
            tracing::warn!(used_bytes, limit_bytes = self.0.thresholds.limit_bytes, from = ?state.level, to = ?measures.level, "memory pressure changed");
        }
        (state.used_bytes, state.level) = (used_bytes, measures.level);
        self.0.metrics[0].set(used_bytes as f64);
        self.0.used_ratio.set(used_bytes as f64 / self.0.thresholds.limit_bytes.max(1) as f64);
        self.0.metrics[2].set(f64::from(measures.level as u8));
        if let Some(allocated_bytes) = system::allocated_bytes() {
            self.0.metrics[3].set(allocated_bytes as f64);
        }
        measures
    }

    /// A health check whose error says what is rejected or shed under memory pressure.
    pub fn check(&self) -> Result<(), String> {
        let state = self.0.state.lock();
        let consequence = match state.level {
            Level::Normal => return Ok(()),
            Level::NoSockets => "rejecting new connections",
            Level::ShedPresence => "rejecting new connections, closing slow ones and shedding presence",
            Level::ShedHistory => "rejecting new connections, closing slow ones and shedding presence and history",
            Level::ShedSends => "rejecting new connections and requests, and closing slow connections",
        };
        let mib = |bytes: u64| bytes >> 20;
        Err(format!("{} of {} MiB are in use: {consequence}", mib(state.used_bytes), mib(self.0.thresholds.limit_bytes)))
    }
}
