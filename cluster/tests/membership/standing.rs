//! Tests of when a node that is marked down counts as unfit, and when it may return.

use cluster::fitness::{Fault, Observation, Standing};

const PROBATION_MS: u64 = 600_000;
const UP: Observation =
    Observation { is_down: false, fault: None, has_findings: true, reaches_store: true, is_clock_disputed: false, is_needed: false };
const DOWN: Observation = Observation { is_down: true, ..UP };

#[derive(Default)]
struct Node {
    standing: Standing,
    now_ms: u64,
}

impl Node {
    /// Checks every 50 ms for at most `limit_ms`. Returns how long it took until the node may activate.
    fn observe(&mut self, seen: Observation, limit_ms: u64) -> Option<u64> {
        (50..=limit_ms).step_by(50).find(|_| {
            self.now_ms += 50;
            self.standing.check(seen, self.now_ms)
        })
    }
}

#[test]
fn rarely_missed_heartbeats_and_brief_faults_cost_no_wait() {
    let mut node = Node::default();
    for _ in 0..10 {
        assert_eq!(node.observe(Observation { fault: Some(Fault::Links), ..DOWN }, 300), None);
        assert_eq!(node.observe(DOWN, 1_000), Some(50));
        assert_eq!(node.standing.unfit(), None);
        node.observe(UP, 10_000);
    }
}

#[test]
fn wait_grows_with_relapses_and_is_forgotten_in_service() {
    let mut node = Node::default();
    let waits = [1_000, 1_000, 1_000, 1_000, 1_000, 1_000, PROBATION_MS + 100].map(|service_ms| {
        node.observe(UP, service_ms);
        node.observe(Observation { fault: Some(Fault::Clock), ..DOWN }, 1_000);
        assert_eq!(node.standing.unfit(), Some(Fault::Clock));
        node.observe(DOWN, 300_000).unwrap()
    });
    assert_eq!(waits, [1_000, 4_000, 16_000, 64_000, 256_000, 256_000, 1_000]);
}

#[test]
fn node_that_keeps_stalling_waits_but_keeps_its_clients() {
    let mut node = Node::default();
    let waits = [(); 3].map(|()| {
        node.now_ms += 3_000;
        let wait_ms = node.observe(DOWN, 60_000).unwrap();
        assert_eq!(node.standing.unfit(), None);
        node.observe(UP, 1_000);
        wait_ms
    });
    assert_eq!(waits, [50, 4_050, 16_050]);
}

#[test]
fn unfit_node_returns_only_with_its_store_and_a_leader_unless_it_is_needed() {
    let mut node = Node::default();
    let without_store = Observation { reaches_store: false, ..DOWN };
    node.observe(Observation { fault: Some(Fault::Store), ..without_store }, 1_000);
    assert_eq!(node.observe(without_store, 60_000), None);
    assert_eq!(node.observe(Observation { has_findings: false, ..DOWN }, 60_000), None);
    assert_eq!(node.observe(Observation { is_needed: true, ..without_store }, 1_000), Some(50));
}

#[test]
fn node_that_keeps_going_down_waits_but_keeps_its_clients() {
    let mut node = Node::default();
    let waits = [(); 4].map(|()| {
        node.observe(UP, 2_000);
        let wait_ms = node.observe(DOWN, 60_000).unwrap();
        assert_eq!(node.standing.unfit(), None);
        wait_ms
    });
    assert_eq!(waits, [50, 50, 4_050, 16_050]);
}
