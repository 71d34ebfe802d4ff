//! Cluster status, membership history and cluster commands for operators.

pub mod command;
pub(crate) mod history;
mod overview;

use std::sync::Arc;
use std::time::SystemTime;

use cluster::Member;
use hubbub_telemetry::date_time;

pub use history::{MembershipHistory, record_history};
pub use overview::{NodeEntry, Overview, of as overview_of};

/// The reason why this node must run alone, or `None` if other nodes may join it.
pub type StandaloneReason = Option<&'static str>;

/// The cluster state that admin commands use.
#[derive(Clone)]
pub struct ClusterHandle {
    pub member: Arc<Member>,
    pub standalone_reason: StandaloneReason,
    /// Recent membership changes.
    pub history: Arc<MembershipHistory>,
}

/// Formats a time as RFC 3339 in UTC, to the second.
pub fn format_time(time: SystemTime) -> String {
    let seconds = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    date_time(seconds * 1_000).replace(".000Z", "Z")
}
