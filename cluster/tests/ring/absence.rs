//! Tests of voters that stay down: when they lose their votes, and when the operator is warned.

use std::collections::BTreeSet;

use cluster::plan::{ABSENCE_MS, Outages, quorum_risk, voters, voters_without_absent};
use cluster::{Command, NodeId, Spec, State, Status};
use proptest::prelude::*;

use crate::ring::spec;
use crate::ring::voters::{nodes, set};

#[test]
fn absent_voters_lose_their_votes_only_while_three_nodes_are_active() {
    // Members, how many are down, how many of those are absent, and the remaining voters.
    for (count, down, absent, votes) in [(5, 2, 2, 3), (5, 2, 1, 3), (5, 1, 1, 3), (5, 2, 0, 5), (5, 3, 3, 5), (3, 1, 1, 3), (6, 1, 1, 5)] {
        let (mut log, ids) = nodes(count, &[""]);
        let current = voters(&log.state, &set([ids[0]]), &set(ids.clone()));
        ids[..down].iter().for_each(|id| log.crash(*id));
        let chosen = voters_without_absent(&log.state, &current, &set(ids.clone()), &set(ids[..absent].to_vec()));
        assert_eq!(chosen.len(), votes, "{absent} absent and {down} down of {count}");
    }
}

#[test]
fn draining_and_silent_nodes_do_not_count_as_active() {
    let (mut log, ids) = nodes(5, &[""]);
    let all = set(ids.clone());
    let absent = set([ids[3], ids[4]]);
    absent.iter().for_each(|id| log.crash(*id));
    assert_eq!(voters_without_absent(&log.state, &all, &set([ids[0], ids[1]]), &absent), all);
    log.apply_ok(Command::Drain { node: ids[2] });
    assert_eq!(voters_without_absent(&log.state, &all, &all, &absent), all);
}

#[test]
fn absence_starts_again_after_a_return_or_a_lost_quorum() {
    let (mut log, ids) = nodes(3, &[""]);
    let mut outages = Outages::default();
    log.crash(ids[1]);
    log.crash(ids[2]);
    outages.observe(&log.state, true, 0);
    log.activate(ids[2]);
    log.crash(ids[2]);
    outages.observe(&log.state, true, 1);
    assert_eq!(outages.absent(ABSENCE_MS - 1), set([]));
    assert_eq!(outages.absent(ABSENCE_MS), set([ids[1]]));
    outages.observe(&log.state, false, ABSENCE_MS);
    assert_eq!(outages.absent(2 * ABSENCE_MS), set([]));
    outages.observe(&log.state, true, 2 * ABSENCE_MS);
    assert_eq!(outages.absent(3 * ABSENCE_MS - 1), set([]));
    assert_eq!(outages.absent(3 * ABSENCE_MS), set([ids[1], ids[2]]));
}

#[test]
fn small_clusters_and_rolling_restarts_are_not_at_risk() {
    // Members, how many are down, and whether those are restarting.
    let safe = [(1, 0, false), (2, 0, false), (2, 1, false), (3, 0, false), (3, 1, true), (4, 1, false), (5, 1, false), (6, 2, false)];
    let at_risk = [(3, 1, false), (4, 2, false), (5, 2, false), (5, 2, true), (6, 3, true)];
    for case @ (count, down, is_restart) in safe.into_iter().chain(at_risk) {
        let (mut log, ids) = nodes(count, &[""]);
        let all = set(ids.clone());
        let before = voters(&log.state, &set([ids[0]]), &all);
        ids[count - down..].iter().for_each(|id| log.crash(*id));
        let restarting = if is_restart { all.clone() } else { set([]) };
        let risk = quorum_risk(&log.state, &voters(&log.state, &before, &all), &restarting);
        assert_eq!(risk.is_some(), at_risk.contains(&case), "{case:?}");
    }
}

#[test]
fn advice_names_the_commands_and_a_new_node_if_removals_would_not_help() {
    let advice = |count: usize| {
        let (mut log, ids) = nodes(count, &[""]);
        ids[..count / 2].iter().for_each(|id| log.crash(*id));
        quorum_risk(&log.state, &set(ids), &set([])).unwrap().to_string()
    };
    assert!(advice(3).ends_with("start node 1, or if it will not return, add a node and run `hubbub cluster remove 1`"), "{}", advice(3));
    assert!(advice(5).ends_with("will not return, run `hubbub cluster remove 1` and `hubbub cluster remove 3`"), "{}", advice(5));
}

/// The number selects a member.
#[derive(Clone, Debug)]
enum Step {
    Add(usize),
    Drain(usize),
    Stop(usize),
    Return(usize),
    /// Every member that is down becomes absent.
    Wait,
}

fn step() -> impl Strategy<Value = Step> {
    let pick = || 0..60_usize;
    prop_oneof![
        3 => pick().prop_map(Step::Add),
        1 => pick().prop_map(Step::Drain),
        4 => pick().prop_map(Step::Stop),
        1 => pick().prop_map(Step::Return),
        2 => Just(Step::Wait),
    ]
}

fn running(state: &State, nodes: &BTreeSet<NodeId>) -> usize {
    nodes.iter().filter(|id| !state.has_status(**id, Status::Down)).count()
}

/// How many more voters may fail. Negative without a quorum.
fn tolerance(state: &State, voters: &BTreeSet<NodeId>) -> isize {
    running(state, voters) as isize - (voters.len() / 2 + 1) as isize
}

proptest! {
    #[test]
    fn any_history_ends_tolerant_or_warned(count in 3..7_usize, steps in prop::collection::vec(step(), 1..40)) {
        let (mut log, ids) = nodes(count, &["", "b", "c"]);
        let mut current = voters(&log.state, &set([ids[0]]), &set(ids));
        let mut outages = Outages::default();
        let mut now_ms = 0;
        for step in steps {
            let members: Vec<NodeId> = log.state.nodes.keys().copied().collect();
            let member = |pick: usize| members[pick % members.len()];
            match step {
                Step::Add(pick) => _ = log.add_node(Spec { zone: ["", "b", "c"][pick % 3].into(), ..spec(&format!("m{}:1", log.index)) }),
                Step::Drain(pick) => _ = log.apply(Command::Drain { node: member(pick) }),
                Step::Stop(pick) => log.crash(member(pick)),
                Step::Return(pick) => _ = log.activate(member(pick)),
                Step::Wait => now_ms += ABSENCE_MS,
            }
            let state = &log.state;
            if tolerance(state, &current) < 0 {
                break;
            }
            outages.observe(state, true, now_ms);
            let absent = outages.absent(now_ms);
            let ready = set(state.nodes.keys().copied());
            let chosen = voters_without_absent(state, &current, &ready, &absent);
            prop_assert!([3, 5].contains(&chosen.len()), "{chosen:?}");
            prop_assert!(tolerance(state, &chosen) >= tolerance(state, &current).min(1), "{current:?} became {chosen:?}");
            prop_assert!(chosen.len() >= current.len() || !absent.is_disjoint(&current), "only an absence shrinks {current:?}");
            prop_assert_eq!(&voters_without_absent(state, &chosen, &ready, &absent), &chosen);
            // A leader of release 0.5.0 knows no absence, and must not undo the change.
            prop_assert_eq!(&voters(state, &chosen, &ready), &chosen);
            let active = state.nodes.values().filter(|node| node.status == Status::Active).count();
            if active >= 3 && matches!(step, Step::Wait) {
                prop_assert!(tolerance(state, &chosen) >= 1, "{chosen:?}");
            }
            prop_assert_eq!(quorum_risk(state, &chosen, &set([])).is_some(), tolerance(state, &chosen) == 0);
            current = chosen;
        }
    }
}
