//! Tests of voter selection.

use std::collections::BTreeSet;

use cluster::plan::voters;
use cluster::{Command, NodeId, Spec};

use crate::ring::{TestLog, spec};

pub fn set(ids: impl IntoIterator<Item = NodeId>) -> BTreeSet<NodeId> {
    ids.into_iter().collect()
}

/// Returns a log with `count` active nodes, assigned to the zones in rotation, and their IDs.
pub fn nodes(count: usize, zones: &[&str]) -> (TestLog, Vec<NodeId>) {
    let mut log = TestLog::founded(8);
    for n in 1..count {
        log.add_node(Spec { zone: zones[n % zones.len()].into(), ..spec(&format!("n{n}:1")) });
    }
    let ids = log.state.nodes.keys().copied().collect();
    (log, ids)
}

#[test]
fn voters_are_odd_in_number_and_at_most_five() {
    for (count, votes) in [(1, 1), (2, 1), (3, 3), (4, 3), (5, 5), (6, 5), (20, 5)] {
        let (log, ids) = nodes(count, &[""]);
        assert_eq!(voters(&log.state, &set([NodeId(1)]), &set(ids)).len(), votes, "{count} nodes");
    }
}

#[test]
fn a_voter_that_went_down_is_replaced_by_a_node_that_is_up() {
    let (mut log, ids) = nodes(4, &[""]);
    let current = set([ids[0], ids[1], ids[2]]);
    log.crash(ids[1]);
    assert_eq!(voters(&log.state, &current, &set([ids[3]])), set([ids[0], ids[2], ids[3]]));
}

#[test]
fn down_voter_keeps_its_vote_in_a_three_node_cluster() {
    let (mut log, ids) = nodes(3, &[""]);
    log.crash(ids[2]);
    assert_eq!(voters(&log.state, &set(ids.clone()), &set([])), set(ids));
}

#[test]
fn five_voters_remain_when_two_are_down() {
    let (mut log, ids) = nodes(5, &[""]);
    log.crash(ids[0]);
    log.crash(ids[3]);
    assert_eq!(voters(&log.state, &set(ids.clone()), &set([])), set(ids));
}

#[test]
fn draining_voter_keeps_its_vote_among_three_but_not_among_two() {
    let (mut log, ids) = nodes(3, &[""]);
    log.apply_ok(Command::Drain { node: ids[0] });
    assert_eq!(voters(&log.state, &set(ids.clone()), &set([])), set(ids));
    let (mut log, ids) = nodes(2, &[""]);
    log.apply_ok(Command::Drain { node: ids[0] });
    assert_eq!(voters(&log.state, &set([ids[0]]), &set([ids[1]])), set([ids[1]]));
}

#[test]
fn removals_leave_a_running_majority() {
    let (mut log, ids) = nodes(5, &[""]);
    log.crash(ids[1]);
    log.crash(ids[2]);
    for node in [ids[3], ids[4]] {
        log.apply_ok(Command::Drain { node });
        log.apply_ok(Command::Remove { node });
    }
    assert_eq!(voters(&log.state, &set(ids.clone()), &set([])), set([ids[0]]));
}

#[test]
fn draining_or_removed_node_loses_its_vote() {
    let (mut log, ids) = nodes(4, &[""]);
    log.apply_ok(Command::Drain { node: ids[1] });
    let current = set([ids[0], ids[1], ids[2]]);
    assert_eq!(voters(&log.state, &current, &set([ids[3]])), set([ids[0], ids[2], ids[3]]));
    log.apply_ok(Command::Remove { node: ids[1] });
    assert_eq!(voters(&log.state, &current, &set([ids[3]])), set([ids[0], ids[2], ids[3]]));
}

#[test]
fn last_voter_keeps_its_vote_while_draining() {
    let mut log = TestLog::founded(8);
    log.apply_ok(Command::Drain { node: NodeId(1) });
    assert_eq!(voters(&log.state, &set([NodeId(1)]), &set([])), set([NodeId(1)]));
}

#[test]
fn lagging_node_does_not_become_a_voter() {
    let (log, ids) = nodes(3, &[""]);
    assert_eq!(voters(&log.state, &set([ids[0]]), &set([ids[1]])), set([ids[0]]));
}

#[test]
fn voters_are_spread_over_zones_and_then_stay_stable() {
    let (log, ids) = nodes(9, &["", "b", "c"]);
    let chosen = voters(&log.state, &set([ids[0], ids[3], ids[6]]), &set(ids.clone()));
    let mut votes = std::collections::BTreeMap::new();
    chosen.iter().for_each(|id| *votes.entry(log.state.nodes[id].spec.zone.clone()).or_insert(0) += 1);
    assert_eq!(chosen.len(), 5);
    assert!(votes.len() == 3 && votes.values().all(|votes| *votes <= 2), "{votes:?}");
    assert_eq!(voters(&log.state, &chosen, &set(ids)), chosen);
}
