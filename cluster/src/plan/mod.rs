//! Pure. Plans slot moves and the voter set. A plan depends only on the state, so every node would compute the same one; the leader commits
//! its plan to the log. A slot has a single owner, so zones only balance shares here. In `voters` they spread the votes.

mod outages;
mod quota;
mod score;
mod voters;

use std::collections::BTreeMap;

use schema::SlotId;
use schema::record::SLOTS;

use crate::ring::NodeId;
use crate::state::{State, Status};

pub use outages::{ABSENCE_MS, Outages};
pub use voters::{QuorumRisk, quorum_risk, voters, voters_without_absent};

/// The default limit on concurrent slot moves, for each 256 slots of a cluster.
pub const MOVES_IN_FLIGHT_MAX: usize = 4;

/// The operator's limit, or the default.
pub fn moves_in_flight_max(state: &State) -> usize {
    state.moves_in_flight.map_or(default_moves_in_flight(state), usize::from)
}

/// The same share of the rooms moves at once whatever the slot count, so that a drain takes as many batches.
pub fn default_moves_in_flight(state: &State) -> usize {
    MOVES_IN_FLIGHT_MAX * (state.slots.len() / usize::from(SLOTS)).max(1)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub slot: SlotId,
    pub from: NodeId,
    pub to: NodeId,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// Slots of nodes that are down. No node serves them, so all are reassigned at once.
    pub assign: Vec<Move>,
    /// Moves to start from nodes that can hand over, within the limit on moves in flight.
    pub begin: Vec<Move>,
}

/// Returns the fewest moves that give each active node its share by weight, at most rounded up. Rendezvous hashing selects them.
pub fn plan(state: &State, moves_in_flight_max: usize) -> Plan {
    let quotas = quota::quotas(state);
    if quotas.is_empty() {
        return Plan::default();
    }
    let mut held: BTreeMap<NodeId, Vec<SlotId>> = BTreeMap::new();
    let mut unplaced: Vec<(SlotId, NodeId)> = Vec::new();
    for (slot, placement) in state.slots.iter().enumerate().map(|(number, placement)| (SlotId(number as u16), placement)) {
        // A moving slot counts for its destination, unless its owner is down and cannot hand it over.
        let holder =
            if state.has_status(placement.owner, Status::Down) { placement.owner } else { placement.moving.unwrap_or(placement.owner) };
        if quotas.contains_key(&holder) {
            held.entry(holder).or_default().push(slot);
        } else {
            unplaced.push((slot, placement.owner));
        }
    }
    let mut deficits = BTreeMap::new();
    for (node, quota) in quotas {
        let held = held.remove(&node).unwrap_or_default();
        let released = surplus(node, &held, quota, state);
        deficits.insert(node, quota.saturating_sub(held.len() - released.len()));
        unplaced.extend(released.into_iter().map(|slot| (slot, node)));
    }
    let moves = assign_slots(unplaced, deficits, state);
    let (assign, mut begin): (Vec<_>, Vec<_>) = moves.into_iter().partition(|step| state.has_status(step.from, Status::Down));
    begin.truncate(moves_in_flight_max.saturating_sub(in_flight(state).count()));
    Plan { assign, begin }
}

pub fn in_flight(state: &State) -> impl Iterator<Item = Move> {
    let slots = state.slots.iter().enumerate();
    slots.filter_map(|(number, slot)| slot.moving.map(|to| Move { slot: SlotId(number as u16), from: slot.owner, to }))
}

/// Returns the slots above a node's quota, lowest score first. Slots that are moving to the node are never chosen.
fn surplus(node: NodeId, held: &[SlotId], quota: usize, state: &State) -> Vec<SlotId> {
    // The common case. The leader plans many times a second, so scoring every slot would be a noticeable cost.
    if held.len() <= quota {
        return Vec::new();
    }
    let weight = state.nodes[&node].spec.weight;
    let mut stationary: Vec<_> = held.iter().copied().filter(|slot| state.slots[usize::from(slot.0)].moving.is_none()).collect();
    stationary.sort_by_cached_key(|slot| (score::score(*slot, node, weight), *slot));
    stationary.truncate(held.len() - quota);
    stationary
}

/// Gives each slot to the highest-scoring node that is below its quota.
fn assign_slots(mut unplaced: Vec<(SlotId, NodeId)>, mut deficits: BTreeMap<NodeId, usize>, state: &State) -> Vec<Move> {
    // Place moving slots first, so that others do not fill their destination's quota.
    unplaced.sort_by_key(|(slot, _)| (state.slots[usize::from(slot.0)].moving.is_none(), *slot));
    let mut moves = Vec::with_capacity(unplaced.len());
    for (slot, from) in unplaced {
        let placement = &state.slots[usize::from(slot.0)];
        let score_of = |node: &NodeId| score::score(slot, *node, state.nodes[node].spec.weight);
        let candidates = deficits.iter().filter(|(_, count)| **count > 0).map(|(node, _)| *node);
        // Prefer the previous destination, whose caches may be warm.
        let warm = placement.moving.filter(|to| deficits.get(to).is_some_and(|count| *count > 0));
        let to = warm.or_else(|| candidates.max_by_key(|node| (score_of(node), *node))).expect("the quotas add up to the slot count");
        *deficits.get_mut(&to).expect("the node was chosen from the deficits") -= 1;
        moves.push(Move { slot, from, to });
    }
    moves
}
