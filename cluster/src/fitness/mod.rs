//! Decides whether a running node is able to serve. A wrong decision costs slot moves, never data.
//!
//! 1. Each node's [`Monitor`] and [`WorkLog`] turn its store access and its late work with peers into a [`Report`] for its heartbeats.
//! 2. The leader's [`Judge`] compares the reports. It finds a [`Fault`] only where other nodes can take over, and commits `Down`.
//! 3. Each append tells its recipient the leader's finding. The node's [`Standing`] keeps it down until the fault has ended.

mod comparison;
mod judge;
mod monitor;
mod standing;
mod work;

use serde::{Deserialize, Serialize};

pub use judge::{Findings, Judge};
pub use monitor::{Monitor, Report, StoreAccess, StoreLatency};
pub use standing::{Observation, Standing};
pub use work::{Lateness, Peer, WorkLog};

/// The largest accepted difference between a node's clock and the majority's.
pub const CLOCK_SKEW_MS_MAX: u64 = 30_000;
/// A longer gap between two checks means that this node was paused, so its observations are out of date.
const CHECK_GAP_MAX_MS: u64 = 500;
/// Two nodes cannot communicate if one has waited this long for the other.
pub const UNANSWERED_MS_MAX: u64 = 3_000;

/// Why a node is unfit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    #[error("this node cannot reach the store, or waits much longer for it than other nodes")]
    Store,
    #[error("this node's clock differs from the other nodes' by more than 30 s")]
    Clock,
    #[error("this node's work with its peers is late or fails; check its peer port in both directions, packet loss, the MTU and its CPU")]
    Links,
    /// Also stands for faults that only a later release knows.
    #[error("this node does not follow the cluster's leader; check its peer port in both directions, and its disk")]
    #[serde(other)]
    Membership,
}

impl Fault {
    pub const ALL: [Self; 4] = [Self::Store, Self::Clock, Self::Links, Self::Membership];

    pub fn label(self) -> &'static str {
        match self {
            Self::Store => "store",
            Self::Clock => "clock",
            Self::Links => "links",
            Self::Membership => "membership",
        }
    }
}

/// What the process around the membership can observe. The methods run on the membership thread and must not block.
pub trait Environment: Send + Sync + 'static {
    fn reaches_store(&self) -> bool;
    /// Unix time in milliseconds.
    fn wall_ms(&self) -> u64;
}
