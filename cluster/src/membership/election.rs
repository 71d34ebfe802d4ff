//! Decides when a follower may stand for election.
//!
//! A CPU-starved cluster would see its leader's heartbeats late and elect one leader after another without committing anything. A node that
//! was paused therefore waits a full timeout first. A starting node waits longer, because even an election that it cannot win deposes the
//! leader. The timeout grows when a replaced leader proves to be alive or elections keep failing, but never when a leader has died.

use std::sync::atomic::Ordering;
use std::time::Duration;

use schema::timing::{Backoff, PauseDetector};

use super::Membership;
use crate::detector::CHECK_GAP_MAX_MS;
use crate::ring::NodeId;

/// Shorter than openraft's own timeout, and longer than its leader lease, during which voters reject candidates.
const WAIT_MIN_MS: u64 = 200;
const WAITS_MS: Backoff<u64> = Backoff::new(WAIT_MIN_MS, 4_000);
/// Extra time, before the minimum wait, for the leader to reach a starting node.
const STARTUP_GRACE_MS: u64 = 600;
/// This many consecutive elections without a winner are attributed to split votes and do not raise the timeout.
const SPLIT_VOTES_MAX: u32 = 2;
const CHECK_INTERVAL_MS: u64 = 50;
/// The timeout is halved after this long without a needless election.
const DECAY_INTERVAL_MS: u64 = 30_000;
/// How long a node that was just down leaves the election to others.
const ELECTION_HOLDOFF_MS: u64 = 3_000;

/// A node ID and an incarnation.
type Process = (NodeId, u64);

/// Pure. The adaptive election timeout.
#[derive(Debug)]
pub(crate) struct ElectionBackoff {
    wait_ms: u64,
    /// From 0 to 1: the fraction of the wait above the minimum that is added again. It keeps two candidates from always standing together.
    jitter: f64,
    term: u64,
    leader: Option<Process>,
    /// The leader before the last election. A heartbeat from it shows that the election was needless.
    replaced_leader: Option<Process>,
    /// Consecutive elections that produced no leader.
    failed_elections: u32,
    /// The latest of the last leader contact, the end of a local pause and the start of an election.
    timer_start_ms: u64,
    leader_contact_ms: u64,
    /// There is no leader and a candidate had a shorter log, so this node, or another with a complete log, must stand.
    should_campaign_early: bool,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
    stable_since_ms: u64,
}

impl ElectionBackoff {
    pub fn new(now_ms: u64) -> Self {
        let timer_start_ms = now_ms + STARTUP_GRACE_MS;
        Self {
            wait_ms: WAIT_MIN_MS,
            jitter: 0.0,
            term: 0,
            leader: None,
            replaced_leader: None,
            failed_elections: 0,
            timer_start_ms,
            leader_contact_ms: now_ms,
            should_campaign_early: false,
            pauses: PauseDetector::new(now_ms),
            stable_since_ms: now_ms,
        }
    }

    pub fn on_leader_contact(&mut self, now_ms: u64) {
        (self.timer_start_ms, self.leader_contact_ms, self.should_campaign_early) = (now_ms, now_ms, false);
    }

    /// Records that this node rejected a candidate whose log is behind its own.
    pub fn on_stale_candidate(&mut self, now_ms: u64) {
        self.should_campaign_early = now_ms - self.leader_contact_ms >= self.wait_ms;
    }

    pub fn on_heartbeat(&mut self, process: Process, now_ms: u64) {
        if self.replaced_leader == Some(process) {
            self.replaced_leader = None;
            self.back_off(now_ms);
        }
    }

    /// Whether the other voters have shown that they cannot win without this node as the candidate.
    fn is_needed(&self, now_ms: u64) -> bool {
        self.should_campaign_early || now_ms - self.leader_contact_ms >= ELECTION_HOLDOFF_MS + self.wait_ms
    }

    pub fn is_raised(&self) -> bool {
        self.wait_ms > WAIT_MIN_MS
    }

    fn back_off(&mut self, now_ms: u64) {
        self.wait_ms = WAITS_MS.after(self.wait_ms);
        self.stable_since_ms = now_ms;
    }

    /// Whether this node may stand. Call it every `CHECK_INTERVAL_MS` with the leader of `term` and a fresh `random` from 0 to 1.
    pub fn check(&mut self, term: u64, leader: Option<Process>, random: f64, now_ms: u64) -> bool {
        if term > self.term {
            (self.term, self.jitter) = (term, random);
            self.failed_elections = if self.leader.is_some() { 0 } else { self.failed_elections + 1 };
            if self.failed_elections > SPLIT_VOTES_MAX {
                self.back_off(now_ms);
            }
            // A new term restarts the timer: the candidate waits for votes, and voters wait for the winner.
            self.timer_start_ms = self.timer_start_ms.max(now_ms);
            self.replaced_leader = self.leader.take().or(self.replaced_leader);
        }
        self.leader = leader.or(self.leader);
        if self.pauses.check(now_ms).is_some() {
            self.timer_start_ms = self.timer_start_ms.max(now_ms);
        }
        if now_ms - self.stable_since_ms > DECAY_INTERVAL_MS {
            self.wait_ms = (self.wait_ms / 2).max(WAIT_MIN_MS);
            self.stable_since_ms = now_ms;
        }
        let jitter_ms = ((self.wait_ms - WAIT_MIN_MS) as f64 * self.jitter) as u64;
        now_ms - self.timer_start_ms.min(now_ms) >= if self.should_campaign_early { WAIT_MIN_MS } else { self.wait_ms + jitter_ms }
    }
}

impl Membership {
    pub(super) async fn gate_elections(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        // The last term in which this node stood early. The metrics show the next term only after a disk write.
        let mut early_term = None;
        loop {
            ticks.tick().await;
            let (term, leader, is_alone) = {
                let metrics = self.inner.raft.metrics();
                let metrics = metrics.borrow();
                (metrics.current_term, metrics.current_leader.map(NodeId), metrics.membership_config.voter_ids().count() <= 1)
            };
            let candidates = self.candidates(leader);
            let defers = self.inner.fitness.was_just_down(self.node()) && !candidates.contains(&self.node());
            let leader = leader.and_then(|node| Some((node, self.state().nodes.get(&node)?.incarnation)));
            let may_stand = {
                let mut backoff = self.inner.election_backoff.lock();
                let may_stand = backoff.check(term, leader, rand::random(), self.now_ms());
                backoff.on_heartbeat((self.node(), self.incarnation()), self.now_ms());
                may_stand && !self.inner.is_abstaining.load(Ordering::Relaxed) && (!defers || backoff.is_needed(self.now_ms()))
            };
            self.inner.raft.runtime_config().elect(may_stand || is_alone);
            // If the leader has disconnected, the first candidate stands without waiting for openraft's timer. Only one does, so that
            // candidates do not compete. If it cannot win, the others stand at their usual time.
            let has_crashed = leader.is_some_and(|(leader, _)| self.inner.detector.lock().is_disconnected(leader));
            if may_stand && has_crashed && candidates.first() == Some(&self.node()) && early_term.replace(term) != Some(term) {
                // This fails only if Raft has stopped, which `stopped` reports.
                _ = self.inner.raft.trigger().elect().await;
            }
            self.sleep_while_alone().await;
        }
    }

    /// The voters that should succeed `leader`, by ID: those that were not just down, or else all.
    fn candidates(&self, leader: Option<NodeId>) -> Vec<NodeId> {
        let voters: Vec<_> = self.inner.raft.metrics().borrow().membership_config.voter_ids().map(NodeId).collect();
        let (returned, steady): (Vec<_>, Vec<_>) =
            voters.into_iter().filter(|id| Some(*id) != leader).partition(|id| self.inner.fitness.was_just_down(*id));
        if steady.is_empty() { returned } else { steady }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Process = (NodeId(1), 7);
    const SECOND: Process = (NodeId(2), 8);

    /// Returns how long after `from_ms` this node may stand if the leader stays silent.
    fn time_until_candidacy(backoff: &mut ElectionBackoff, term: u64, leader: Process, from_ms: u64) -> u64 {
        backoff.on_leader_contact(from_ms);
        (from_ms..).step_by(CHECK_INTERVAL_MS as usize).find(|now_ms| backoff.check(term, Some(leader), 0.0, *now_ms)).unwrap() - from_ms
    }

    #[test]
    fn replacing_dead_leaders_never_raises_the_timeout() {
        let mut backoff = ElectionBackoff::new(0);
        for term in 1..9 {
            assert_eq!(time_until_candidacy(&mut backoff, term, (NodeId(term), term), term * 1_000), WAIT_MIN_MS);
        }
    }

    #[test]
    fn timeout_grows_when_live_leaders_are_replaced_and_then_decays() {
        let mut backoff = ElectionBackoff::new(0);
        let mut waits = Vec::new();
        for term in 1..8 {
            let (leader, other) = if term % 2 == 0 { (FIRST, SECOND) } else { (SECOND, FIRST) };
            waits.push(time_until_candidacy(&mut backoff, term, leader, term * 5_000));
            backoff.on_heartbeat(other, term * 5_000);
        }
        assert_eq!(waits, [200, 200, 400, 800, 1_600, 3_200, 4_000]);
        for now_ms in (40_000..300_000).step_by(CHECK_INTERVAL_MS as usize) {
            backoff.check(7, Some(SECOND), 0.0, now_ms);
        }
        assert_eq!(time_until_candidacy(&mut backoff, 7, SECOND, 300_000), WAIT_MIN_MS);
    }

    #[test]
    fn timeout_grows_after_repeated_failed_elections() {
        let mut backoff = ElectionBackoff::new(0);
        let mut now_ms = 0;
        let mut wait = |backoff: &mut ElectionBackoff, term| {
            let started_ms = now_ms;
            while !backoff.check(term, None, 0.0, now_ms) {
                now_ms += CHECK_INTERVAL_MS;
            }
            now_ms - started_ms
        };
        assert_eq!([1, 2, 3, 4, 5, 6, 7].map(|term| wait(&mut backoff, term)), [800, 200, 400, 800, 1_600, 3_200, 4_000]);
        backoff.on_stale_candidate(60_000);
        assert_eq!(wait(&mut backoff, 8), WAIT_MIN_MS, "the node that can win should stand first");
    }

    #[test]
    fn paused_node_waits_a_full_timeout_before_standing() {
        let mut backoff = ElectionBackoff::new(0);
        backoff.check(1, Some(FIRST), 0.0, 0);
        assert!(!backoff.check(1, Some(FIRST), 0.0, 900), "the leader may have sent a heartbeat during the pause");
        assert_eq!(time_until_candidacy(&mut backoff, 1, FIRST, 900), WAIT_MIN_MS);
    }
}
