//! Tests of the slot planner: balance by weight and zone, with the fewest moves.

use cluster::plan::plan;
use cluster::{Command, NodeId, Outcome, Spec};
use proptest::prelude::*;
use schema::SlotId;

use crate::ring::{TestLog, spec};

fn balanced_cluster(nodes: usize, slots: u16) -> TestLog {
    let mut log = TestLog::founded(slots);
    for n in 2..=nodes {
        log.add_node(Spec { zone: format!("z{}", n % 3), ..spec(&format!("n{n}:1")) });
        log.settle(16);
    }
    log
}

#[test]
fn twenty_nodes_share_256_slots_evenly() {
    let log = balanced_cluster(20, 256);
    let most = *log.slot_counts().iter().max().unwrap();
    assert!(most as f64 / (256.0 / 20.0) <= 1.05, "{:?}", log.slot_counts());
}

#[test]
fn slots_are_distributed_by_weight() {
    let mut log = TestLog::founded(256);
    log.add_node(Spec { weight: 300, ..spec("n2:1") });
    log.add_node(Spec { weight: 0, ..spec("n3:1") });
    log.settle(16);
    assert_eq!(log.slot_counts(), [64, 192, 0]);
}

#[test]
fn zones_get_their_share_even_when_nodes_cannot() {
    // With 16 slots and nine nodes, seven nodes get a second slot. They must be spread over the zones.
    let mut log = TestLog::founded(16);
    for n in 2..=9 {
        log.add_node(Spec { zone: ["", "b", "c"][(n - 1) % 3].into(), ..spec(&format!("n{n}:1")) });
    }
    log.settle(16);
    let mut zones = std::collections::BTreeMap::new();
    for (id, node) in &log.state.nodes {
        *zones.entry(node.spec.zone.clone()).or_insert(0) += log.state.slot_count_of(*id);
    }
    assert!(zones.values().all(|slots| (5..=6).contains(slots)), "{zones:?}");
}

#[test]
fn joining_node_takes_its_share_and_nothing_else_moves() {
    let mut log = balanced_cluster(9, 256);
    let before = log.state.slots.clone();
    let new = log.add_node(spec("n10:1"));
    let moved = log.settle(16);
    let changed: Vec<_> = before.iter().zip(&log.state.slots).filter(|(old, current)| old.owner != current.owner).collect();
    assert!(changed.iter().all(|(_, current)| current.owner == new));
    assert_eq!((moved, changed.len()), (log.state.slot_count_of(new), log.state.slot_count_of(new)));
    assert!((25..=26).contains(&moved), "{moved} of 25.6");
}

#[test]
fn dead_nodes_slots_are_reassigned_at_once_and_nothing_else_moves() {
    let mut log = balanced_cluster(10, 256);
    let (dead, before) = (NodeId(1), log.state.slots.clone());
    log.crash(dead);
    let plan = plan(&log.state, 0);
    assert_eq!(plan.assign.len(), log.state.slot_count_of(dead));
    assert!(plan.assign.iter().all(|step| step.from == dead) && plan.begin.is_empty());
    log.settle(16);
    assert!(before.iter().zip(&log.state.slots).all(|(old, current)| old.owner == dead || old.owner == current.owner));
}

#[test]
fn moving_slots_of_a_dead_owner_keep_their_destination() {
    for slots in [[0, 1, 2, 3], [4, 5, 6, 7]] {
        let mut log = TestLog::founded(8);
        let (second, _third) = (log.add_node(spec("n2:1")), log.add_node(spec("n3:1")));
        for slot in slots.map(SlotId) {
            log.apply_ok(Command::BeginMove { slot, to: second });
        }
        log.crash(NodeId(1));
        let plan = plan(&log.state, 8);
        assert!(plan.assign.iter().all(|step| (step.to == second) == slots.contains(&step.slot.0)), "{plan:?}");
    }
}

#[test]
fn moves_in_flight_count_for_their_destination_and_the_limit() {
    let mut log = TestLog::founded(8);
    let second = log.add_node(spec("n2:1"));
    for step in plan(&log.state, 3).begin {
        log.apply_ok(Command::BeginMove { slot: step.slot, to: second });
    }
    assert_eq!(plan(&log.state, 3).begin, []);
    assert_eq!(plan(&log.state, 8).begin.len(), 1, "three of the four moves are in flight");
}

#[test]
fn rounding_moves_nothing() {
    // 8 slots for three nodes: any two of them have three.
    for smaller in [NodeId(1), NodeId(3), NodeId(5)] {
        let mut log = TestLog::founded(8);
        let nodes = [NodeId(1), log.add_node(spec("n2:1")), log.add_node(spec("n3:1"))];
        assert_eq!(nodes[1..], [NodeId(3), NodeId(5)]);
        let wanted = nodes.iter().flat_map(|node| vec![*node; if *node == smaller { 2 } else { 3 }]);
        for (slot, to) in wanted.enumerate().filter(|(_, to)| *to != NodeId(1)) {
            let slot = SlotId(slot as u16);
            log.apply_ok(Command::BeginMove { slot, to });
            log.apply_ok(Command::EndMove { slot, to });
        }
        assert_eq!(plan(&log.state, 8), Default::default(), "{:?}", log.slot_counts());
    }
}

#[test]
fn draining_node_gives_up_all_its_slots() {
    let mut log = balanced_cluster(4, 64);
    log.apply_ok(Command::Drain { node: NodeId(1) });
    log.settle(4);
    assert_eq!(log.state.slot_count_of(NodeId(1)), 0);
}

#[test]
fn without_an_active_node_slots_stay_where_they_are() {
    let mut log = balanced_cluster(2, 8);
    log.apply_ok(Command::Drain { node: NodeId(1) });
    let other = *log.state.nodes.keys().last().unwrap();
    log.crash(other);
    assert_eq!(plan(&log.state, 8), Default::default());
}

#[derive(Clone, Debug)]
enum Step {
    Grow { zone: u8, weight: u16 },
    Crash(usize),
    Drain(usize),
    Return(usize),
    Settle,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0u8..4, prop_oneof![Just(100u16), 1u16..400]).prop_map(|(zone, weight)| Step::Grow { zone, weight }),
        2 => any::<usize>().prop_map(Step::Crash),
        1 => any::<usize>().prop_map(Step::Drain),
        1 => any::<usize>().prop_map(Step::Return),
        2 => Just(Step::Settle),
    ]
}

fn run_steps(steps: &[Step]) -> TestLog {
    let mut log = TestLog::founded(64);
    for (n, step) in steps.iter().enumerate() {
        let pick = |n: usize| *log.state.nodes.keys().nth(n % log.state.nodes.len()).unwrap();
        match step {
            Step::Grow { zone, weight } => {
                log.add_node(Spec { zone: format!("z{zone}"), weight: *weight, ..spec(&format!("m{n}:1")) });
            }
            Step::Crash(n) => {
                let node = pick(*n);
                let incarnation = log.state.nodes[&node].incarnation;
                log.apply(Command::Down { node, incarnation });
            }
            Step::Drain(n) => {
                let node = pick(*n);
                log.apply(Command::Drain { node });
            }
            Step::Return(n) => {
                let node = pick(*n);
                log.activate(node);
            }
            Step::Settle => {
                log.settle(4);
            }
        }
    }
    log
}

proptest! {
    #[test]
    fn plan_converges_to_fair_shares_after_any_history(steps in prop::collection::vec(step(), 1..30)) {
        let mut log = run_steps(&steps);
        log.settle(4);
        let active: Vec<_> = log.state.nodes.iter().filter(|(_, node)| node.status == cluster::Status::Active).collect();
        let total: f64 = active.iter().map(|(_, node)| f64::from(node.spec.weight)).sum();
        for (id, node) in &active {
            let share = 64.0 * f64::from(node.spec.weight) / total;
            let owned = log.state.slot_count_of(**id);
            // Rounded twice: among zones and within one.
            prop_assert!((owned as f64 - share).abs() < 2.0, "node {} has {owned} of {share}", id.0);
        }
        prop_assert!(active.is_empty() || active.iter().map(|(id, _)| log.state.slot_count_of(**id)).sum::<usize>() == 64);
    }

    #[test]
    fn deserialised_state_yields_the_same_plan(steps in prop::collection::vec(step(), 1..30), in_flight in 0usize..9) {
        let log = run_steps(&steps);
        let copy: cluster::State = rmp_serde::from_slice(&rmp_serde::to_vec_named(&log.state).unwrap()).unwrap();
        prop_assert_eq!(&copy, &log.state);
        prop_assert_eq!(plan(&copy, in_flight), plan(&log.state, in_flight));
    }

    #[test]
    fn join_or_crash_moves_only_that_nodes_slots(count in 1usize..24, at in any::<usize>(), dies in any::<bool>()) {
        // All nodes have the same zone and weight. Otherwise the other nodes' shares would change too.
        let mut log = TestLog::founded(64);
        for n in 1..count {
            log.add_node(spec(&format!("e{n}:1")));
        }
        log.settle(4);
        let before = log.state.slots.clone();
        let changed_node = match dies && log.state.nodes.len() > 1 {
            true => {
                let node = *log.state.nodes.keys().nth(at % log.state.nodes.len()).unwrap();
                log.crash(node);
                node
            }
            false => log.add_node(spec("new:1")),
        };
        log.settle(4);
        for (old, current) in before.iter().zip(&log.state.slots).filter(|(old, current)| old.owner != current.owner) {
            prop_assert!(old.owner == changed_node || current.owner == changed_node, "{old:?} became {current:?}, but only node {} joined or crashed", changed_node.0);
        }
    }

    #[test]
    fn state_accepts_every_step_of_a_plan(steps in prop::collection::vec(step(), 1..30)) {
        let mut log = run_steps(&steps);
        let plan = plan(&log.state, 4);
        for step in plan.assign {
            prop_assert_eq!(log.apply(Command::Assign { from: step.from, slots: vec![(step.slot, step.to)] }), Outcome::Done);
        }
        for step in plan.begin {
            prop_assert_eq!(log.apply(Command::BeginMove { slot: step.slot, to: step.to }), Outcome::Done);
        }
    }
}
