//! Pure. Records how much of this node's work with each peer is late, and decides which peers to probe.
//!
//! A round is late if most of the work that ended in it was. One stall makes one late round, whatever its length, so a paused peer has
//! a clean record as soon as it answers again. If the next work is late too, its length counts.

use std::collections::BTreeMap;

use schema::timing::PauseDetector;
use serde::{Deserialize, Serialize};

use super::{CHECK_GAP_MAX_MS, UNANSWERED_MS_MAX};
use crate::ring::NodeId;

const ROUND_MS: u64 = 250;
/// One TCP retransmission.
const PROBE_LATE_MS: u64 = 200;
/// For a request, which may wait for the store, and for a probe that load on either side has delayed.
const WORK_LATE_MS: u64 = 1_000;
/// Repeated lateness counts once for each such period, up to five times.
const REPEAT_MS: u64 = 400;
const PROBES_PER_ROUND_MAX: usize = 4;
/// Keeps a heartbeat within one packet.
const REPORTED_MAX: usize = 16;

/// One node's complaint about a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lateness {
    pub node: NodeId,
    pub incarnation: u64,
    /// Of the last 16 rounds with any work.
    pub late_rounds: u32,
    /// The time since the first probe that is still without an answer.
    pub unanswered_ms: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct Peer {
    pub node: NodeId,
    pub incarnation: u64,
    pub is_up: bool,
    /// Whether the cluster lane, which load does not affect, is open.
    pub is_connected: bool,
    /// `None` unless the peer is in this node's sample.
    pub probe_interval_ms: Option<u64>,
}

#[derive(Debug, Default)]
pub struct WorkLog {
    records: BTreeMap<NodeId, Record>,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

#[derive(Debug, Default)]
struct Record {
    incarnation: u64,
    /// The cluster lane has closed during this incarnation, so the next one may be a new process.
    was_disconnected: bool,
    /// One bit per round, set if it was late.
    history: u16,
    /// Late minus prompt work in this round. `None` without any.
    balance: Option<i64>,
    late_round_ms: u64,
    /// When the last late work started.
    late_since_ms: u64,
    answered_ms: u64,
    /// Whether the last real request was late, and when it ended.
    last_request: Option<(bool, u64)>,
    unanswered_since_ms: Option<u64>,
    probed_ms: u64,
    /// Real work replaces probes until then.
    busy_until_ms: u64,
    is_probing: bool,
    is_suspect: bool,
}

impl Record {
    fn count(&mut self, is_late: bool, started_ms: u64) {
        if !is_late || started_ms >= self.late_round_ms {
            *self.balance.get_or_insert(0) += if is_late { 1 } else { -1 };
        }
        if is_late {
            self.late_since_ms = started_ms;
        }
    }

    fn end_round(&mut self, now_ms: u64) {
        let Some(balance) = self.balance.take() else { return };
        if balance <= 0 {
            self.history <<= 1;
            return;
        }
        let rounds = if self.history & 1 == 1 { ((now_ms - self.late_since_ms) / REPEAT_MS).clamp(1, 5) } else { 1 };
        self.history = !(!self.history << rounds);
        self.late_round_ms = now_ms;
    }

    fn unanswered_ms(&self, now_ms: u64) -> u64 {
        self.unanswered_since_ms.map(|since_ms| now_ms.saturating_sub(since_ms)).filter(|ms| *ms >= PROBE_LATE_MS).unwrap_or(0)
    }

    fn is_suspect(&self, now_ms: u64) -> bool {
        self.history != 0 || self.unanswered_ms(now_ms) > 0
    }
}

impl WorkLog {
    /// Records a real request that was answered or has timed out.
    pub fn on_request(&mut self, node: NodeId, is_answered: bool, started_ms: u64, now_ms: u64) {
        let delay_ms = now_ms - started_ms;
        let is_late = delay_ms >= WORK_LATE_MS;
        let is_conclusive = delay_ms < PROBE_LATE_MS || is_late && self.are_others_prompt(node, now_ms);
        let Some(record) = self.records.get_mut(&node) else { return };
        record.last_request = Some((is_late, now_ms));
        if is_answered {
            record.answered_ms = now_ms;
        }
        if record.answered_ms < started_ms || !is_conclusive {
            // Only a probe can tell whether the peer has stalled, or whether the request just took its time.
            record.is_suspect = true;
        } else {
            record.count(is_late, started_ms);
            record.busy_until_ms = now_ms + WORK_LATE_MS;
        }
    }

    /// Requests wait for the shared store and probes do not, so a late request counts only beside prompt requests to other peers.
    fn are_others_prompt(&self, node: NodeId, now_ms: u64) -> bool {
        let others = self.records.iter().filter(|(other, _)| **other != node).filter_map(|(_, record)| record.last_request);
        others.filter(|(_, at_ms)| now_ms - at_ms <= WORK_LATE_MS).map(|(is_late, _)| is_late).max() == Some(false)
    }

    /// Records that a connection has failed, or that the messages on it are unconfirmed for too long.
    pub fn on_suspicion(&mut self, node: NodeId) {
        self.records.entry(node).and_modify(|record| record.is_suspect = true);
    }

    /// Must be called once for each probe that [`Self::check`] has asked for. `is_loaded`: either node's runtime is delayed.
    pub fn on_probe(&mut self, node: NodeId, is_answered: bool, is_loaded: bool, now_ms: u64) {
        let Some(record) = self.records.get_mut(&node) else { return };
        record.is_probing = false;
        if let Some(since_ms) = record.unanswered_since_ms.take_if(|_| is_answered) {
            record.answered_ms = now_ms;
            record.count(now_ms - since_ms >= if is_loaded { WORK_LATE_MS } else { PROBE_LATE_MS }, since_ms);
        }
    }

    /// Returns the peers to probe now. Call it regularly, with `peers` sorted by ID. `has_stalled` is about this node's main runtime.
    pub fn check(&mut self, peers: &[Peer], has_stalled: bool, now_ms: u64) -> Vec<NodeId> {
        let previous_ms = self.pauses.last_check_ms();
        let was_paused = self.pauses.check(now_ms).is_some();
        let is_new_round = now_ms / ROUND_MS != previous_ms / ROUND_MS;
        self.records.retain(|node, _| peers.binary_search_by_key(node, |peer| peer.node).is_ok());
        let mut has_suspect = false;
        for peer in peers {
            let record = self.records.entry(peer.node).or_default();
            // A new incarnation alone clears nothing, because a faulty node activates again and again.
            let is_new = std::mem::replace(&mut record.incarnation, peer.incarnation) != peer.incarnation;
            let has_restarted = is_new && std::mem::take(&mut record.was_disconnected);
            record.was_disconnected |= !peer.is_connected;
            let is_own_delay = was_paused || has_stalled && peer.is_connected;
            if has_restarted || is_own_delay && record.unanswered_ms(previous_ms) < UNANSWERED_MS_MAX {
                record.unanswered_since_ms = record.unanswered_since_ms.map(|_| now_ms);
                record.balance = None;
            }
            if is_new_round {
                record.end_round(now_ms);
            }
            has_suspect |= peer.is_up && record.is_suspect(now_ms);
        }
        if is_new_round { self.start_probes(peers, has_suspect, now_ms) } else { Vec::new() }
    }

    /// A node with a suspect probes its whole sample in every round, because the fault may be its own.
    fn start_probes(&mut self, peers: &[Peer], has_suspect: bool, now_ms: u64) -> Vec<NodeId> {
        let is_due = |peer: &&Peer| {
            let record = &self.records[&peer.node];
            let is_turn = peer.probe_interval_ms.is_some_and(|ms| has_suspect || now_ms / ms != record.probed_ms / ms);
            let stands_in = now_ms >= record.busy_until_ms && (is_turn || record.history != 0);
            !record.is_probing && (stands_in || record.is_suspect || record.unanswered_since_ms.is_some())
        };
        let mut due: Vec<_> = peers.iter().filter(is_due).collect();
        due.sort_by_key(|peer| (!peer.is_up && !peer.is_connected, self.records[&peer.node].probed_ms));
        due.truncate(PROBES_PER_ROUND_MAX);
        for peer in &due {
            let record = self.records.entry(peer.node).or_default();
            record.unanswered_since_ms.get_or_insert(now_ms);
            record.probed_ms = now_ms;
            record.is_probing = true;
            record.is_suspect = false;
        }
        due.iter().map(|peer| peer.node).collect()
    }

    pub fn report(&self, now_ms: u64) -> Vec<Lateness> {
        let suspects = self.records.iter().filter(|(_, record)| record.is_suspect(now_ms));
        let late = suspects.map(|(node, record)| Lateness {
            node: *node,
            incarnation: record.incarnation,
            late_rounds: record.history.count_ones(),
            unanswered_ms: record.unanswered_ms(now_ms),
        });
        let mut late: Vec<_> = late.collect();
        // Nodes that died long ago must not fill the report.
        late.sort_by_key(|lateness| lateness.unanswered_ms);
        late.truncate(REPORTED_MAX);
        late
    }
}
