//! Logs, metrics, traces and health probes. Imports no other layer of the server.

mod cgroup;
pub mod cpu;
mod exposition;
pub mod health;
mod histograms;
pub mod logs;
pub mod memory;
pub mod metrics;
mod time;
pub mod traces;

pub use exposition::by_label;
pub use exposition::sums;
pub use time::date_time;

/// The version of this build.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
