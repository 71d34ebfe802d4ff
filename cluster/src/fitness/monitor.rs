//! Pure. Turns a node's momentary view of its store and Raft log into a report, ignoring interruptions that end by themselves.

use std::collections::VecDeque;

use schema::timing::PauseDetector;
use serde::{Deserialize, Serialize};

use super::{CHECK_GAP_MAX_MS, Lateness};
use crate::ring::NodeId;

/// Longer than the time between the first and the last node noticing an outage of the shared store.
const STORE_FAILED_MS: u64 = 1_500;
/// After an outage, slower nodes get this long to reconnect before this node offers to take over from them.
const STORE_RECOVERED_MS: u64 = 5_000;
/// A disk that is merely busy completes a write within this time.
const LOG_STALLED_MS: u64 = 10_000;
/// More than the number of probes that one node can complete before another completes its first.
const STORE_PROBES: usize = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoreAccess {
    #[default]
    Working,
    /// Failed or recovered a moment ago.
    Unsettled,
    Failed,
}

/// The range of a node's latest store probes. It includes the delay of the node's own runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreLatency {
    pub min_ms: u64,
    pub max_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub store: StoreAccess,
    /// `None` until enough probes have ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store_latency: Option<StoreLatency>,
    /// The nodes that this one cannot connect to on the cluster lane.
    pub unreachable: Vec<NodeId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub late: Vec<Lateness>,
    /// This node's main runtime is delayed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_loaded: bool,
    /// That delay is lasting, and long enough to make this node's work with a healthy peer late.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_overloaded: bool,
    /// The Raft log accepts no entries, so this node's slot table is frozen.
    pub is_log_stalled: bool,
    /// Unix time in milliseconds.
    pub wall_ms: u64,
}

impl Report {
    pub(crate) fn has_lost_store(&self) -> bool {
        self.store == StoreAccess::Failed
    }
}

#[derive(Debug, Default)]
pub struct Monitor {
    is_store_failing: bool,
    store_changed_ms: Option<u64>,
    /// The newest is first.
    store_probes_ms: VecDeque<u64>,
    /// Since when appends have been arriving without any completing.
    appending_since_ms: Option<u64>,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

impl Monitor {
    pub fn on_store_probe(&mut self, latency_ms: u64) {
        self.store_probes_ms.push_front(latency_ms);
        self.store_probes_ms.truncate(STORE_PROBES);
    }

    pub fn on_append_started(&mut self, now_ms: u64) {
        self.appending_since_ms.get_or_insert(now_ms);
    }

    pub fn on_append_completed(&mut self) {
        self.appending_since_ms = None;
    }

    pub fn check(&mut self, reaches_store: bool, wall_ms: u64, now_ms: u64) -> Report {
        if let Some(paused_ms) = self.pauses.check(now_ms) {
            self.discount_pause(paused_ms, now_ms);
        }
        if self.is_store_failing == reaches_store {
            self.is_store_failing = !reaches_store;
            self.store_changed_ms = Some(now_ms);
        }
        let is_log_stalled = self.appending_since_ms.is_some_and(|since_ms| now_ms - since_ms > LOG_STALLED_MS);
        Report { store: self.store_access(now_ms), store_latency: self.store_latency(), is_log_stalled, wall_ms, ..Report::default() }
    }

    /// Faults that were confirmed before the pause stay confirmed.
    fn discount_pause(&mut self, paused_ms: u64, now_ms: u64) {
        if let Some(since_ms) = &mut self.appending_since_ms {
            *since_ms = (*since_ms + now_ms - paused_ms).min(now_ms);
        }
        if self.store_access(paused_ms) == StoreAccess::Unsettled {
            self.store_changed_ms = Some(now_ms);
        }
    }

    fn store_latency(&self) -> Option<StoreLatency> {
        let min_ms = *self.store_probes_ms.iter().min()?;
        let max_ms = *self.store_probes_ms.iter().max()?;
        (self.store_probes_ms.len() == STORE_PROBES).then_some(StoreLatency { min_ms, max_ms })
    }

    fn store_access(&self, now_ms: u64) -> StoreAccess {
        let Some(changed_ms) = self.store_changed_ms else { return StoreAccess::Working };
        match (self.is_store_failing, now_ms - changed_ms) {
            (true, STORE_FAILED_MS..) => StoreAccess::Failed,
            (false, STORE_RECOVERED_MS..) => StoreAccess::Working,
            _ => StoreAccess::Unsettled,
        }
    }
}
