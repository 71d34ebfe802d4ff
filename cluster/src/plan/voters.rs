//! Pure. Chooses the voters: an odd number of members, at most five, spread over the zones with as few changes as possible.
//! Also tells when they tolerate no further failure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::ring::NodeId;
use crate::state::{State, Status};

pub(crate) const VOTERS_MAX: usize = 5;
/// The smallest number of voters that tolerates a failure.
const TOLERANT_VOTERS_MIN: usize = 3;

/// Returns the desired voters. Only a node in `ready`, which has caught up with the log, can become a voter.
///
/// A voter that is draining or down is replaced by an active node. Without a replacement it keeps its vote, so that any majority can
/// restart a stopped cluster. In a two-node cluster only one votes: two voters would both be required, and the learner stores the log
/// anyway. The result is never empty; without an eligible node the voters stay unchanged.
pub fn voters(state: &State, current: &BTreeSet<NodeId>, ready: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    voters_without_absent(state, current, ready, &BTreeSet::new())
}

/// Like [`voters`], but a down voter in `absent` loses its vote without a replacement if three active nodes are ready.
///
/// Three voters tolerate a failure, which three running ones of five do not. Going below three would gain nothing, and would make the
/// cluster depend on one disk. The node remains a member, so it can vote again when it returns.
pub fn voters_without_absent(
    state: &State,
    current: &BTreeSet<NodeId>,
    ready: &BTreeSet<NodeId>,
    absent: &BTreeSet<NodeId>,
) -> BTreeSet<NodeId> {
    let eligible: Vec<NodeId> = (state.nodes.iter())
        .filter(|(id, node)| node.status == Status::Active && (current.contains(*id) || ready.contains(*id)))
        .map(|(id, _)| *id)
        .collect();
    if eligible.is_empty() {
        return current.clone();
    }
    let voters_with = |status| current.iter().copied().filter(|id| state.has_status(*id, status)).collect::<Vec<_>>();
    let draining = voters_with(Status::Draining);
    let mut down = voters_with(Status::Down);
    if eligible.iter().filter(|id| ready.contains(*id)).count() >= TOLERANT_VOTERS_MIN {
        down.retain(|id| !absent.contains(id));
    }
    let running = eligible.len() + draining.len();
    let mut size = round_down_to_odd((running + down.len()).min(VOTERS_MAX));
    if current.iter().any(|id| !state.nodes.contains_key(id)) {
        // The voters that leave may have been part of the quorum, so the remaining ones need their own.
        size = size.min(2 * running - 1);
    }
    let mut chosen = BTreeSet::new();
    for pool in [&eligible, &draining, &down] {
        while chosen.len() < size {
            let Some(next) = best_candidate(state, current, &chosen, pool) else { break };
            chosen.insert(next);
        }
    }
    chosen
}

fn round_down_to_odd(count: usize) -> usize {
    if count % 2 == 1 { count } else { count - 1 }
}

/// Prefers the zone with the fewest voters, then a current voter, then the node that joined first.
fn best_candidate(state: &State, current: &BTreeSet<NodeId>, chosen: &BTreeSet<NodeId>, pool: &[NodeId]) -> Option<NodeId> {
    let zone = |id: &NodeId| state.nodes[id].spec.zone.as_str();
    let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
    chosen.iter().for_each(|id| *votes.entry(zone(id)).or_default() += 1);
    let rank = |id: &NodeId| (votes.get(zone(id)).copied().unwrap_or(0), !current.contains(id), *id);
    pool.iter().copied().filter(|id| !chosen.contains(id)).min_by_key(rank)
}

/// So many voters are down that one more failure would lose the quorum. It displays as advice for the operator.
#[derive(Debug, PartialEq, Eq)]
pub struct QuorumRisk {
    pub down: Vec<NodeId>,
    /// Too few nodes run, so removing the others does not help.
    pub needs_node: bool,
}

/// Returns `None` for a cluster whose only voter runs, and for a rolling restart: one voter is down, and it is in `restarting`.
pub fn quorum_risk(state: &State, voters: &BTreeSet<NodeId>, restarting: &BTreeSet<NodeId>) -> Option<QuorumRisk> {
    let down: Vec<NodeId> = voters.iter().copied().filter(|id| state.has_status(*id, Status::Down)).collect();
    let running = voters.len() - down.len();
    let majority = voters.len() / 2 + 1;
    let is_expected = down.len() <= 1 && down.iter().all(|id| restarting.contains(id));
    (running <= majority && !is_expected).then_some(QuorumRisk { down, needs_node: running < TOLERANT_VOTERS_MIN })
}

impl fmt::Display for QuorumRisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes: Vec<String> = self.down.iter().map(|id| format!("node {}", id.0)).collect();
        let commands: Vec<String> = self.down.iter().map(|id| format!("`hubbub cluster remove {}`", id.0)).collect();
        let (subject, pronoun) = if nodes.len() == 1 { ("a voter is", "it") } else { ("voters are", "they") };
        write!(f, "one more failure would lose the quorum, because {subject} down; start {}, ", nodes.join(" and "))?;
        write!(f, "or if {pronoun} will not return, {}run {}", if self.needs_node { "add a node and " } else { "" }, commands.join(" and "))
    }
}
