//! Pure. Turns a node's momentary view of its store and links into a report, ignoring interruptions that end by themselves.

use std::collections::BTreeMap;

use schema::timing::PauseDetector;
use serde::{Deserialize, Serialize};

use super::CHECK_GAP_MAX_MS;
use crate::detector::CHECK_INTERVAL_MS;
use crate::ring::NodeId;

/// Longer than the time between the first and the last node noticing an outage of the shared store.
const STORE_FAILED_MS: u64 = 1_500;
/// After an outage, slower nodes get this long to reconnect before this node offers to take over from them.
const STORE_RECOVERED_MS: u64 = 5_000;
/// Time to redial a connection that closed.
const REDIAL_MS: u64 = 500;
/// Time to dial a process that has just started, or any process after this one was paused.
const FIRST_DIAL_MS: u64 = 3_000;
/// A disk that is merely busy completes a write within this time.
const LOG_STALLED_MS: u64 = 10_000;
/// Limits the size of a heartbeat.
const UNREACHABLE_MAX: usize = 32;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoreAccess {
    #[default]
    Working,
    /// Failed or recovered a moment ago.
    Unsettled,
    Failed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub store: StoreAccess,
    /// The nodes that this one cannot connect to.
    pub unreachable: Vec<NodeId>,
    /// The Raft log accepts no entries, so this node's slot table is frozen.
    pub is_log_stalled: bool,
    /// Unix time in milliseconds.
    pub wall_ms: u64,
}

impl Report {
    pub fn has_lost_store(&self) -> bool {
        self.store == StoreAccess::Failed
    }
}

/// Another member, and whether this node's cluster-lane connection to it is open.
#[derive(Clone, Copy, Debug)]
pub struct Peer {
    pub node: NodeId,
    pub incarnation: u64,
    pub is_connected: bool,
}

#[derive(Debug, Default)]
pub struct Monitor {
    is_store_failing: bool,
    store_changed_ms: Option<u64>,
    links: BTreeMap<NodeId, Link>,
    /// Since when appends have been arriving without any completing.
    appending_since_ms: Option<u64>,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

#[derive(Debug)]
struct Link {
    incarnation: u64,
    /// The link counts as broken from this time on, unless it is open by then.
    broken_at_ms: u64,
    was_connected: bool,
}

impl Monitor {
    pub fn on_append_started(&mut self, now_ms: u64) {
        self.appending_since_ms.get_or_insert(now_ms);
    }

    pub fn on_append_completed(&mut self) {
        self.appending_since_ms = None;
    }

    pub fn check(&mut self, reaches_store: bool, peers: &[Peer], wall_ms: u64, now_ms: u64) -> Report {
        if let Some(paused_ms) = self.pauses.check(now_ms) {
            self.forgive_pause(paused_ms, now_ms);
        }
        if self.is_store_failing == reaches_store {
            self.is_store_failing = !reaches_store;
            self.store_changed_ms = Some(now_ms);
        }
        let is_log_stalled = self.appending_since_ms.is_some_and(|since_ms| now_ms - since_ms > LOG_STALLED_MS);
        Report { store: self.store_access(now_ms), unreachable: self.check_links(peers, now_ms), is_log_stalled, wall_ms }
    }

    /// Faults that were confirmed before the pause stay confirmed.
    fn forgive_pause(&mut self, paused_ms: u64, now_ms: u64) {
        for link in self.links.values_mut().filter(|link| link.broken_at_ms > paused_ms) {
            link.broken_at_ms = now_ms + FIRST_DIAL_MS;
        }
        if let Some(since_ms) = &mut self.appending_since_ms {
            *since_ms = (*since_ms + now_ms - paused_ms).min(now_ms);
        }
        if self.store_access(paused_ms) == StoreAccess::Unsettled {
            self.store_changed_ms = Some(now_ms);
        }
    }

    fn store_access(&self, now_ms: u64) -> StoreAccess {
        let Some(changed_ms) = self.store_changed_ms else { return StoreAccess::Working };
        match (self.is_store_failing, now_ms - changed_ms) {
            (true, STORE_FAILED_MS..) => StoreAccess::Failed,
            (false, STORE_RECOVERED_MS..) => StoreAccess::Working,
            _ => StoreAccess::Unsettled,
        }
    }

    /// `peers` must be sorted by ID.
    fn check_links(&mut self, peers: &[Peer], now_ms: u64) -> Vec<NodeId> {
        self.links.retain(|node, link| {
            let found = peers.binary_search_by_key(node, |peer| peer.node);
            found.is_ok_and(|index| peers[index].incarnation == link.incarnation)
        });
        for peer in peers {
            let link = self.links.entry(peer.node).or_insert(Link {
                incarnation: peer.incarnation,
                broken_at_ms: now_ms + FIRST_DIAL_MS,
                was_connected: false,
            });
            // Counted from the first check that misses the connection, because a quiet node checks less often.
            if std::mem::replace(&mut link.was_connected, peer.is_connected) || peer.is_connected {
                link.broken_at_ms = link.broken_at_ms.max(now_ms + REDIAL_MS - CHECK_INTERVAL_MS);
            }
        }
        let mut broken: Vec<_> = self.links.iter().filter(|(_, link)| link.broken_at_ms <= now_ms).collect();
        // The most recent first, so that nodes which died long ago do not fill the report.
        broken.sort_by_key(|(_, link)| std::cmp::Reverse(link.broken_at_ms));
        broken.into_iter().take(UNREACHABLE_MAX).map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_until(monitor: &mut Monitor, peers: &[Peer], until_ms: u64) -> Report {
        (monitor.pauses.last_check_ms()..=until_ms).step_by(50).fold(Report::default(), |_, now_ms| monitor.check(true, peers, 0, now_ms))
    }

    #[test]
    fn log_is_stalled_only_while_no_append_completes() {
        let mut monitor = Monitor::default();
        monitor.on_append_started(0);
        assert!(!check_until(&mut monitor, &[], LOG_STALLED_MS).is_log_stalled);
        assert!(check_until(&mut monitor, &[], LOG_STALLED_MS + 50).is_log_stalled);
        monitor.on_append_completed();
        assert!(!check_until(&mut monitor, &[], LOG_STALLED_MS + 100).is_log_stalled);
    }

    #[test]
    fn a_pause_is_not_held_against_the_log_or_the_links() {
        let mut monitor = Monitor::default();
        let peer = Peer { node: NodeId(2), incarnation: 5, is_connected: true };
        check_until(&mut monitor, &[peer], 5_000);
        monitor.on_append_started(5_000);
        let closed = [Peer { is_connected: false, ..peer }];
        assert_eq!(monitor.check(true, &closed, 0, 60_000), Report::default());
        assert_eq!(check_until(&mut monitor, &closed, 60_000 + FIRST_DIAL_MS).unreachable, [peer.node]);
    }
}
