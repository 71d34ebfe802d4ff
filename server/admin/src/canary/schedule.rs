//! Pure. Chooses the nodes to probe in each round, and decides which probes count as lost.
//!
//! A node probes its successor in ID order and one other node, which rotates. Every node therefore sends and receives two probes per round,
//! whatever the cluster's size, and all pairs are covered in `nodes - 2` rounds.

use std::collections::BTreeSet;
use std::time::Duration;

/// Consecutive rounds in which a failing node is probed again. `HubbubCanaryLost` needs three losses of one pair. The limit keeps the
/// probes that gather on a failing node below `limits.user_events_burst`.
const RETRIES_MAX: u8 = 10;
/// With more peers than this, only the successor has a latency histogram of its own.
const LABELLED_PEERS_MAX: usize = 9;

/// One process of another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Peer {
    pub node: u64,
    pub incarnation: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// With the round-trip time.
    Answered(Duration),
    /// The peer's responder had registered, and did not answer in time.
    Unanswered,
    /// The initial sync did not finish in time, so it is unknown whether the peer runs a responder.
    NotConnected,
    /// The peer runs no responder, or this node could not open a socket.
    Skipped,
}

#[derive(Debug)]
pub struct Schedule {
    node: u64,
    /// Peers whose responder has registered.
    responders: BTreeSet<Peer>,
    /// The peer that replaces the rotating target, and how often it has done so.
    retry: Option<(Peer, u8)>,
}

impl Schedule {
    pub fn new(node: u64) -> Self {
        Self { node, responders: BTreeSet::new(), retry: None }
    }

    /// `peers` must be sorted. Nodes that use the same `round` choose different targets.
    pub fn targets(&mut self, peers: &[Peer], round: u64) -> Vec<Peer> {
        self.responders.retain(|peer| peers.binary_search(peer).is_ok());
        let Some(successor) = self.successor(peers) else { return Vec::new() };
        self.retry = self.retry.filter(|(peer, retries)| *retries < RETRIES_MAX && *peer != successor && peers.contains(peer));
        let second = match &mut self.retry {
            Some((peer, retries)) => {
                *retries += 1;
                Some(*peer)
            }
            None => round.checked_rem(peers.len() as u64 - 1).and_then(|offset| self.after(peers, 1 + offset as usize)),
        };
        [successor].into_iter().chain(second).collect()
    }

    /// Returns whether the probe counts as lost. `peers` are the active peers now: one that stopped or restarted has lost nothing.
    pub fn record(&mut self, peer: Peer, outcome: Outcome, peers: &[Peer]) -> bool {
        if matches!(outcome, Outcome::Answered(_) | Outcome::Unanswered) {
            self.responders.insert(peer);
        }
        let has_failed = matches!(outcome, Outcome::Unanswered | Outcome::NotConnected);
        let is_lost = has_failed && self.responders.contains(&peer) && peers.contains(&peer);
        if !is_lost {
            self.retry.take_if(|(retried, _)| *retried == peer);
        } else if self.successor(peers) != Some(peer) {
            self.retry.get_or_insert((peer, 0));
        }
        is_lost
    }

    /// The `to` label of the latency histogram.
    pub(crate) fn latency_label(&self, peer: Peer, peers: &[Peer]) -> String {
        if peers.len() <= LABELLED_PEERS_MAX || self.successor(peers) == Some(peer) { peer.node.to_string() } else { "other".to_owned() }
    }

    fn successor(&self, peers: &[Peer]) -> Option<Peer> {
        self.after(peers, 0)
    }

    fn after(&self, peers: &[Peer], skip: usize) -> Option<Peer> {
        let first = peers.partition_point(|peer| peer.node < self.node);
        (first + skip).checked_rem(peers.len()).map(|index| peers[index])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWERED: Outcome = Outcome::Answered(Duration::ZERO);

    fn peers_of(node: u64, nodes: u64) -> Vec<Peer> {
        (0..nodes).filter(|other| *other != node).map(|node| Peer { node, incarnation: 1 }).collect()
    }

    /// Runs a cluster and returns each round's probes as `(from, to, is_lost)`.
    fn simulate(nodes: u64, rounds: u64, outcome: impl Fn(u64, u64) -> Outcome) -> Vec<Vec<(u64, u64, bool)>> {
        let mut cluster: Vec<_> = (0..nodes).map(|node| (Schedule::new(node), peers_of(node, nodes))).collect();
        let run_round = |round| {
            let mut probes = Vec::new();
            for (from, (schedule, peers)) in (0..).zip(&mut cluster) {
                for to in schedule.targets(peers, round) {
                    probes.push((from, to.node, schedule.record(to, outcome(from, to.node), peers)));
                }
            }
            probes
        };
        (0..rounds).map(run_round).collect()
    }

    #[test]
    fn probes_per_node_are_constant_and_cover_all_pairs() {
        for nodes in 3..=100 {
            let mut pairs = BTreeSet::new();
            for probes in simulate(nodes, nodes - 2, |_, _| ANSWERED) {
                let (mut posts, mut replies) = (vec![0; nodes as usize], vec![0; nodes as usize]);
                for (from, to, _) in probes {
                    posts[from as usize] += 1;
                    replies[to as usize] += 1;
                    pairs.insert((from, to));
                }
                assert!(posts.iter().chain(&replies).all(|count| *count == 2), "{nodes} nodes: {posts:?} {replies:?}");
            }
            assert_eq!(pairs.len() as u64, nodes * (nodes - 1));
        }
    }

    #[test]
    fn single_node_sends_no_probes_and_two_probe_each_other() {
        assert_eq!(simulate(1, 1, |_, _| ANSWERED), [[]]);
        assert_eq!(simulate(2, 1, |_, _| ANSWERED), [[(0, 1, false), (1, 0, false)]]);
    }

    #[test]
    fn failing_pair_is_probed_in_consecutive_rounds() {
        let rounds = simulate(100, 98, |from, to| if (from, to) == (0, 50) { Outcome::Unanswered } else { ANSWERED });
        let lost: Vec<usize> = (0..rounds.len()).filter(|round| rounds[*round].contains(&(0, 50, true))).collect();
        assert_eq!(lost, (48..=48 + usize::from(RETRIES_MAX)).collect::<Vec<_>>());
    }

    #[test]
    fn a_failing_node_receives_a_bounded_number_of_probes() {
        for probes in simulate(100, 200, |_, to| if to == 7 { Outcome::Unanswered } else { ANSWERED }) {
            assert!(probes.contains(&(6, 7, true)));
            assert!(probes.iter().filter(|(_, to, _)| *to == 7).count() <= 2 + usize::from(RETRIES_MAX));
        }
    }

    #[test]
    fn an_answer_ends_the_retries() {
        let (mut schedule, peers) = (Schedule::new(0), peers_of(0, 10));
        assert!(schedule.record(peers[1], Outcome::Unanswered, &peers));
        assert_eq!(schedule.targets(&peers, 1), [peers[0], peers[1]]);
        assert!(!schedule.record(peers[1], ANSWERED, &peers));
        assert_eq!(schedule.targets(&peers, 2), [peers[0], peers[3]]);
    }

    #[test]
    fn a_peer_that_stopped_restarted_or_runs_no_responder_loses_nothing() {
        let (mut schedule, peer) = (Schedule::new(0), Peer { node: 1, incarnation: 1 });
        let restarted = Peer { incarnation: 2, ..peer };
        assert!(!schedule.record(peer, Outcome::Skipped, &[peer]));
        assert!(!schedule.record(peer, Outcome::NotConnected, &[peer]), "no responder is known yet");
        assert!(!schedule.record(peer, ANSWERED, &[peer]));
        assert!(schedule.record(peer, Outcome::NotConnected, &[peer]));
        assert!(!schedule.record(peer, Outcome::Unanswered, &[]));
        assert!(!schedule.record(peer, Outcome::Unanswered, &[restarted]));
        assert!(!schedule.record(restarted, Outcome::NotConnected, &[restarted]));
    }

    #[test]
    fn a_large_cluster_has_two_latency_histograms_per_node() {
        let labels = |nodes| {
            let peers = peers_of(4, nodes);
            peers.iter().map(|peer| Schedule::new(4).latency_label(*peer, &peers)).collect::<BTreeSet<_>>()
        };
        assert_eq!(labels(10).len(), 9);
        assert_eq!(labels(100), ["5", "other"].map(String::from).into());
    }
}
