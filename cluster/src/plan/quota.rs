//! Pure. Each active node's slot quota, by weight among zones and then within each. Rounding favours current holders to avoid moves.

use std::collections::{BTreeMap, BTreeSet};

use crate::ring::NodeId;
use crate::state::{State, Status};

/// The quotas add up to the slot count. The result is empty if no node is active. If all weights are 0, the nodes share equally.
pub(crate) fn quotas(state: &State) -> BTreeMap<NodeId, usize> {
    let active = || state.nodes.iter().filter(|(_, node)| node.status == Status::Active);
    let weightless = active().all(|(_, node)| node.spec.weight == 0);
    let mut zones: BTreeMap<&str, Vec<Claim<NodeId>>> = BTreeMap::new();
    for (id, node) in active() {
        let held = state.slots.iter().filter(|slot| slot.moving.unwrap_or(slot.owner) == *id).count();
        zones.entry(&node.spec.zone).or_default().push(Claim {
            claimant: *id,
            weight: if weightless { 1 } else { node.spec.weight.into() },
            held,
        });
    }
    if zones.is_empty() {
        return BTreeMap::new();
    }
    let zone_claims = zones.iter().map(|(zone, nodes)| Claim {
        claimant: *zone,
        weight: nodes.iter().map(|node| node.weight).sum(),
        held: nodes.iter().map(|node| node.held).sum(),
    });
    let shares: BTreeMap<_, _> = divide(state.slots.len(), zone_claims.collect()).into_iter().collect();
    zones.into_iter().flat_map(|(zone, nodes)| divide(shares[zone], nodes)).collect()
}

struct Claim<T> {
    claimant: T,
    weight: u64,
    held: usize,
}

/// The largest remainder method, except that claimants that already hold more than their whole part are rounded up first.
fn divide<T: Copy + Ord>(count: usize, claims: Vec<Claim<T>>) -> Vec<(T, usize)> {
    // A zone of weight 0 has no slots to divide.
    let total = claims.iter().map(|claim| claim.weight).sum::<u64>().max(1);
    let whole = |claim: &Claim<T>| (count as u64 * claim.weight / total) as usize;
    let remainder = |claim: &Claim<T>| count as u64 * claim.weight % total;
    let leftover = count - claims.iter().map(whole).sum::<usize>();
    let mut order: Vec<_> = claims.iter().filter(|claim| remainder(claim) > 0).collect();
    assert!(leftover <= order.len(), "there cannot be more leftover slots than claims with a remainder");
    order.sort_by_key(|claim| (claim.held <= whole(claim), std::cmp::Reverse(remainder(claim)), claim.claimant));
    let favoured: BTreeSet<T> = order.into_iter().take(leftover).map(|claim| claim.claimant).collect();
    claims.iter().map(|claim| (claim.claimant, whole(claim) + usize::from(favoured.contains(&claim.claimant)))).collect()
}
