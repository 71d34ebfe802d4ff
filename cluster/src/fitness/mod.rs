//! Decides whether a running node is able to serve. A wrong decision costs slot moves, never data.
//!
//! 1. Each node's [`Monitor`] turns its store access and links into a [`Report`], which its heartbeats carry with its time.
//! 2. The leader's [`Judge`] compares the reports. It finds a [`Fault`] only where other nodes can take over, and commits `Down`.
//! 3. Each append tells its recipient the leader's finding. The node's [`Standing`] keeps it down until the fault has ended.
//!
//! Nothing here measures latency or load, so an overloaded node stays fit. Nodes of releases that send no reports are never found at
//! fault, and never count as able to take over.

mod judge;
mod monitor;
mod standing;

use serde::{Deserialize, Serialize};

pub(crate) use judge::{Findings, Judge};
pub(crate) use monitor::{Monitor, Peer, Report};
pub(crate) use standing::{Observation, Standing};

/// The largest accepted difference between a node's clock and the majority's.
pub const CLOCK_SKEW_MS_MAX: u64 = 30_000;
/// A longer gap between two checks means that this node was paused, so its observations are out of date.
const CHECK_GAP_MAX_MS: u64 = 500;

/// Why a node is unfit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    #[error("this node cannot reach the store, and other nodes can")]
    Store,
    #[error("this node's clock differs from the other nodes' by more than 30 s")]
    Clock,
    #[error("a connection between this node and another cannot be opened; check the peer port in both directions")]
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
