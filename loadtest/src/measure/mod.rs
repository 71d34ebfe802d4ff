//! Collects a run's latencies and counts. `report` interprets them.

mod latencies;
pub mod own;
mod samples;
mod tally;

pub use latencies::Latencies;
pub(crate) use samples::Samples;
pub use tally::{ActionKind, ActionStats, Tally};
pub(crate) use tally::{DELIVERY_ACTIONS, VIEWER_ACTIONS, ViewerAction};
