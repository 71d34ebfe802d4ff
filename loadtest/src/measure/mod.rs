//! Collects a run's latencies and counts. `report` interprets them.

mod latencies;
pub mod own;
mod tally;

pub use crate::deprecated::measure::*;
pub use latencies::Latencies;
pub use tally::{ActionKind, ActionStats, Tally};
