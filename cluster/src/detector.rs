//! Pure. The leader's failure detector. It reports nodes whose heartbeats have stopped. A false positive costs slot moves, never data.
//!
//! After a local pause or clock jump, the detector suspects no node until it has observed a full timeout. The timeout grows when a suspect
//! turns out to be alive, because that indicates CPU starvation, which slot moves would make worse.
//!
//! A crashed process closes its connection, and always gets the shortest timeout. A paused process keeps it open and is given a second,
//! because even a `Down` that is undone at once renews every subscription in its slots. A dead machine looks the same, and waits as long.

use std::collections::{BTreeMap, BTreeSet};

use schema::timing::{Backoff, PauseDetector};

use crate::ring::NodeId;
use crate::state::{State, Status};

/// How often each node sends a heartbeat to the leader.
pub const HEARTBEAT_MS: u64 = 50;
/// How often a quiet learner sends one.
pub(crate) const QUIET_HEARTBEAT_MS: u64 = 250;
/// The additional time between a quiet learner's heartbeats.
const QUIET_EXTRA_MS: u64 = QUIET_HEARTBEAT_MS - HEARTBEAT_MS;
/// Added to the timeout of a node whose connection is open, within the upper limit.
const PAUSE_EXTRA_MS: u64 = 750;
/// A learner that may no longer be quiet has noticed that within this time.
const QUIET_GRACE_MS: u64 = 1_000;
/// How often the leader checks for suspects.
pub const CHECK_INTERVAL_MS: u64 = 50;
/// The initial timeout: five heartbeats. With one heartbeat interval and one check interval, a crashed node is suspected within 350 ms.
pub const TIMEOUT_MS: u64 = 250;
/// The upper limit of the adaptive timeout.
pub const TIMEOUT_MAX_MS: u64 = 2_000;
const TIMEOUTS_MS: Backoff<u64> = Backoff::new(TIMEOUT_MS, TIMEOUT_MAX_MS);
/// The timeout is halved after this long without a false positive.
const DECAY_INTERVAL_MS: u64 = 30_000;
/// A longer gap between two checks means that this node was paused.
pub const CHECK_GAP_MAX_MS: u64 = 150;

/// A node process that has missed its heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspect {
    pub node: NodeId,
    pub incarnation: u64,
}

#[derive(Debug)]
pub struct Detector {
    node: NodeId,
    /// The last known leader.
    leader: Option<NodeId>,
    last_heartbeats: BTreeMap<NodeId, LastHeartbeat>,
    /// The nodes whose connection to this one is open.
    connected: BTreeSet<NodeId>,
    /// The incarnation of each suspect. An entry stays until that process sends a heartbeat or is superseded.
    suspected: BTreeMap<NodeId, u64>,
    timeout_ms: u64,
    stable_since_ms: u64,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

#[derive(Debug)]
struct LastHeartbeat {
    incarnation: u64,
    at_ms: u64,
    is_disconnected: bool,
    /// The process may be quiet until this time.
    quiet_until_ms: u64,
}

impl Detector {
    pub fn new(node: NodeId, now_ms: u64) -> Self {
        Self {
            node,
            leader: None,
            last_heartbeats: BTreeMap::new(),
            connected: BTreeSet::new(),
            suspected: BTreeMap::new(),
            timeout_ms: TIMEOUT_MS,
            stable_since_ms: now_ms,
            pauses: PauseDetector::new(now_ms),
        }
    }

    /// Records a heartbeat. Heartbeats from a process that is not yet in the state are ignored.
    pub fn on_heartbeat(&mut self, node: NodeId, incarnation: u64, now_ms: u64) {
        if let Some(last) = self.last_heartbeats.get_mut(&node).filter(|last| last.incarnation == incarnation) {
            (last.at_ms, last.is_disconnected) = (now_ms, false);
        }
        if self.suspected.get(&node) == Some(&incarnation) {
            self.suspected.remove(&node);
            self.timeout_ms = TIMEOUTS_MS.after(self.timeout_ms);
            self.stable_since_ms = now_ms;
        }
    }

    pub(crate) fn on_connected(&mut self, node: NodeId) {
        self.connected.insert(node);
    }

    pub(crate) fn on_disconnected(&mut self, node: NodeId, now_ms: u64) {
        self.connected.remove(&node);
        let Some(last) = self.last_heartbeats.get_mut(&node).filter(|last| !last.is_disconnected) else { return };
        last.is_disconnected = true;
        if now_ms < last.quiet_until_ms {
            // The shortest timeout applies from now on, so the heartbeats that the node was allowed to skip count as sent.
            last.at_ms = now_ms.min(last.at_ms + QUIET_EXTRA_MS);
        }
    }

    /// Call it before each check with the learners that may be quiet.
    pub(crate) fn allow_quiet(&mut self, learners: &BTreeSet<NodeId>, now_ms: u64) {
        for (_, last) in self.last_heartbeats.iter_mut().filter(|(id, _)| learners.contains(*id)) {
            last.quiet_until_ms = now_ms + QUIET_GRACE_MS;
        }
    }

    /// Whether the node's connection closed after its last heartbeat. A silent node has then probably crashed, and is not just slow.
    pub(crate) fn is_disconnected(&self, node: NodeId) -> bool {
        self.last_heartbeats.get(&node).is_some_and(|last| last.is_disconnected)
    }

    pub fn timeout_ms(&self) -> u64 {
        self.timeout_ms
    }
    /// Adopts the leader's timeout, for use when this node becomes the leader.
    pub fn adopt_timeout(&mut self, timeout_ms: u64, now_ms: u64) {
        (self.timeout_ms, self.stable_since_ms) = (timeout_ms.clamp(TIMEOUT_MS, TIMEOUT_MAX_MS), now_ms);
    }

    /// Returns the nodes that are up in `state` but silent. Only the leader has suspects, and a new incarnation gets a full timeout.
    pub fn check(&mut self, state: &State, leader: Option<NodeId>, now_ms: u64) -> Vec<Suspect> {
        let was_running = self.pauses.check(now_ms).is_none();
        let is_up = |status| matches!(status, Status::Active | Status::Draining);
        self.last_heartbeats
            .retain(|id, last| state.nodes.get(id).is_some_and(|node| is_up(node.status) && node.incarnation == last.incarnation));
        for (id, node) in state.nodes.iter().filter(|(id, node)| **id != self.node && is_up(node.status)) {
            self.last_heartbeats.entry(*id).or_insert(LastHeartbeat {
                incarnation: node.incarnation,
                at_ms: now_ms,
                is_disconnected: false,
                quiet_until_ms: 0,
            });
        }
        if !was_running || leader != Some(self.node) {
            self.last_heartbeats.values_mut().for_each(|last| last.at_ms = now_ms);
        }
        let leader = leader.or(self.leader);
        let previous = std::mem::replace(&mut self.leader, leader);
        if let Some(last) = previous.filter(|_| previous != leader).and_then(|id| self.last_heartbeats.get_mut(&id)) {
            // The previous leader was replaced for being silent, so half a timeout counts as spent. If it runs, it sends a heartbeat
            // at once. If its connection has closed too, it is suspected now.
            let silence_ms =
                if last.is_disconnected && was_running && leader == Some(self.node) { self.timeout_ms + 1 } else { self.timeout_ms / 2 };
            last.at_ms = now_ms.saturating_sub(silence_ms);
        }
        if now_ms.saturating_sub(self.stable_since_ms) > DECAY_INTERVAL_MS {
            self.timeout_ms = (self.timeout_ms / 2).max(TIMEOUT_MS);
            self.stable_since_ms = now_ms;
        }
        let is_silent = |id: NodeId, last: &LastHeartbeat| now_ms.saturating_sub(last.at_ms) > self.allowed_silence_ms(id, last, now_ms);
        let suspects = self.last_heartbeats.iter().filter(|(id, last)| is_silent(**id, last));
        let suspects: Vec<_> = suspects.map(|(id, last)| Suspect { node: *id, incarnation: last.incarnation }).collect();
        self.suspected.retain(|id, _| state.nodes.contains_key(id));
        self.suspected.extend(suspects.iter().map(|suspect| (suspect.node, suspect.incarnation)));
        suspects
    }

    fn allowed_silence_ms(&self, node: NodeId, last: &LastHeartbeat, now_ms: u64) -> u64 {
        // Any late node raises the adaptive timeout, so it would make failover slower the larger the cluster is.
        if last.is_disconnected {
            return TIMEOUT_MS;
        }
        let pause_ms = if self.connected.contains(&node) { PAUSE_EXTRA_MS } else { 0 };
        let quiet_ms = if now_ms < last.quiet_until_ms { QUIET_EXTRA_MS } else { 0 };
        (self.timeout_ms + pause_ms + quiet_ms).min(TIMEOUT_MAX_MS)
    }
}
