//! Metrics, message traces and per-room activity counts.

pub(crate) mod hot;
pub mod metrics;
pub mod trace;
