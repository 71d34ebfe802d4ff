//! Tests of which nodes the leader finds at fault, given the late work that they report.

use std::collections::BTreeMap;

use cluster::fitness::{Judge, Lateness, Report, StoreLatency, UNANSWERED_MS_MAX};
use cluster::{Command, NodeId, State, Status};

use crate::membership::fixture::spec;

/// Late rounds, and the time without an answer.
type Delay = (u32, u64);

const LATE: Delay = (10, 0);
const CUT: Delay = (0, UNANSWERED_MS_MAX);

/// Nodes are numbered from 1, which leads.
struct Leader {
    judge: Judge,
    state: State,
    reports: BTreeMap<u64, Report>,
    now_ms: u64,
}

impl Leader {
    fn of(count: u64) -> Self {
        let mut state = State::default();
        state.apply(1, &Command::Bootstrap { cluster: 1, node: NodeId(1), spec: spec("1"), slots: 4, highest_grant: 0 });
        for node in 2..=count {
            state.apply(node, &Command::Join { spec: spec(&node.to_string()) });
        }
        let reports = (1..=count).map(|node| (node, Report::default())).collect();
        let mut leader = Self { judge: Judge::default(), state, reports, now_ms: 0 };
        (1..=count).for_each(|node| leader.activate(node));
        leader
    }

    fn activate(&mut self, node: u64) {
        self.state.apply(self.state.version + 1, &Command::Activate { node: NodeId(node), spec: spec(&node.to_string()), above: 0 });
    }

    fn report_late(&mut self, from: u64, to: u64, (late_rounds, unanswered_ms): Delay) {
        let incarnation = self.state.nodes[&NodeId(to)].incarnation;
        self.reports.get_mut(&from).unwrap().late.push(Lateness { node: NodeId(to), incarnation, late_rounds, unanswered_ms });
    }

    fn all_report_late(&mut self, node: u64, delay: Delay) {
        (1..=self.reports.len() as u64).filter(|from| *from != node).for_each(|from| self.report_late(from, node, delay));
    }

    fn overload(&mut self, node: u64) {
        let report = self.reports.get_mut(&node).unwrap();
        report.is_loaded = true;
        report.is_overloaded = true;
    }

    fn mark_down(&mut self, node: u64) {
        let incarnation = self.state.nodes[&NodeId(node)].incarnation;
        self.state.apply(self.state.version + 1, &Command::Down { node: NodeId(node), incarnation });
    }

    /// One latency for each node, in order.
    fn set_store_latencies(&mut self, latencies_ms: &[u64]) {
        for (report, ms) in self.reports.values_mut().zip(latencies_ms) {
            report.store_latency = Some(StoreLatency { min_ms: *ms, max_ms: *ms });
        }
    }

    fn clear(&mut self) {
        self.reports.values_mut().for_each(|report| *report = Report::default());
    }

    /// Marks the nodes at fault as down and activates the others. Returns those that are down after `seconds`.
    fn run(&mut self, seconds: u64) -> Vec<u64> {
        for _ in 0..seconds * 10 {
            self.now_ms += 100;
            for (node, report) in &self.reports {
                let report = Report { wall_ms: self.now_ms, ..report.clone() };
                self.judge.on_heartbeat(NodeId(*node), self.state.nodes[&NodeId(*node)].incarnation, Some(report), self.now_ms);
            }
            let faults = self.judge.check(&self.state, Some(NodeId(1)), self.now_ms).unwrap_or_default().faults;
            for (id, node) in self.state.nodes.clone() {
                if faults.contains_key(&id) {
                    self.state.apply(self.state.version + 1, &Command::Down { node: id, incarnation: node.incarnation });
                } else if node.status == Status::Down {
                    self.activate(id.0);
                }
            }
        }
        self.reports.keys().copied().filter(|node| self.state.has_status(NodeId(*node), Status::Down)).collect()
    }
}

#[test]
fn node_that_most_peers_find_late_gives_way_until_it_is_well_below_the_limit() {
    for (count, sick) in [(3, 1), (3, 3), (5, 2), (40, 7)] {
        let mut leader = Leader::of(count);
        for (late_rounds, expected) in [(5, vec![]), (6, vec![sick]), (4, vec![sick]), (3, vec![])] {
            leader.clear();
            leader.all_report_late(sick, (late_rounds, 0));
            assert_eq!(leader.run(1), expected);
        }
    }
}

#[test]
fn sick_observer_expels_only_itself() {
    for (count, delay) in [(3, LATE), (3, CUT), (5, LATE), (5, CUT)] {
        let mut leader = Leader::of(count);
        (2..=count).for_each(|peer| leader.report_late(1, peer, delay));
        assert_eq!(leader.run(5), [1]);
    }
    let mut leader = Leader::of(3);
    leader.report_late(1, 2, CUT);
    leader.report_late(1, 3, (0, 2_000));
    assert_eq!(leader.run(1), [1], "its other probe was merely sent later");
}

#[test]
fn exactly_one_of_a_pair_that_cannot_communicate_gives_way() {
    for count in [2, 3, 5] {
        let mut leader = Leader::of(count);
        leader.report_late(count, count - 1, LATE);
        assert!(leader.run(1).is_empty(), "one opinion of late work is not enough");
        leader.report_late(count, count - 1, CUT);
        leader.report_late(count - 1, count, CUT);
        assert_eq!(leader.run(5), [count]);
    }
}

#[test]
fn shared_overload_expels_nobody() {
    for count in [3, 5] {
        let mut leader = Leader::of(count);
        (1..=count).for_each(|node| leader.all_report_late(node, if node == 2 { CUT } else { (6, 0) }));
        assert!(leader.run(5).is_empty());
    }
    // Nodes that have stalled report nothing but their load.
    for count in [2, 3, 5] {
        let mut leader = Leader::of(count);
        (2..=count).for_each(|peer| leader.report_late(1, peer, CUT));
        leader.reports.iter_mut().for_each(|(node, report)| report.is_loaded = *node != 1 || count == 2);
        assert!(leader.run(5).is_empty());
    }
}

#[test]
fn verdicts_remove_only_a_minority() {
    for (count, expected) in [(2, 1), (3, 1), (4, 1), (5, 2)] {
        let mut leader = Leader::of(count);
        leader.reports.values_mut().for_each(|report| report.unreachable = (1..=count).map(NodeId).collect());
        assert_eq!(leader.run(5).len(), expected);
    }
}

#[test]
fn hot_room_costs_only_its_first_owner_and_hides_no_network_fault() {
    let mut leader = Leader::of(5);
    leader.all_report_late(2, LATE);
    assert_eq!(leader.run(1), [2]);
    for owner in [3, 2, 4] {
        leader.clear();
        assert!(leader.run(10).is_empty());
        leader.all_report_late(owner, LATE);
        assert!(leader.run(1).is_empty() && leader.run(100).is_empty());
    }
    leader.report_late(4, 1, LATE);
    assert_eq!(leader.run(1), [4]);
    leader.clear();
    leader.run(61);
    leader.all_report_late(3, LATE);
    assert_eq!(leader.run(1), [3], "the grace period has ended");
}

#[test]
fn loaded_next_owner_of_a_hot_room_stays_up_although_its_own_requests_are_late() {
    let mut leader = Leader::of(3);
    leader.all_report_late(2, LATE);
    assert_eq!(leader.run(1), [2]);
    leader.clear();
    leader.run(5);
    leader.all_report_late(3, LATE);
    leader.report_late(3, 1, LATE);
    leader.reports.get_mut(&3).unwrap().is_loaded = true;
    assert!(leader.run(5).is_empty());
}

#[test]
fn brief_absence_is_remembered_but_gives_no_other_node_a_grace_period() {
    let mut leader = Leader::of(3);
    leader.run(1);
    leader.mark_down(2);
    leader.judge.on_state(&leader.state, leader.now_ms);
    leader.activate(2);
    leader.all_report_late(3, LATE);
    assert_eq!(leader.run(1), [3]);
    assert!(leader.judge.was_just_down(NodeId(2)));
}

#[test]
fn faulty_node_is_marked_down_in_place_of_the_node_that_it_keeps_down() {
    let mut leader = Leader::of(3);
    leader.all_report_late(2, LATE);
    assert_eq!(leader.run(1), [2]);
    leader.clear();
    leader.reports.values_mut().for_each(|report| report.unreachable = vec![NodeId(3)]);
    assert_eq!(leader.run(1), [3]);
}

#[test]
fn silence_of_an_earlier_process_is_not_held_against_the_next() {
    let mut leader = Leader::of(3);
    leader.all_report_late(3, CUT);
    leader.activate(3);
    assert!(leader.run(1).is_empty());
}

#[test]
fn overloaded_nodes_keep_no_peer_down_that_the_cluster_lane_reaches() {
    for (count, delay) in [(2, LATE), (2, CUT), (3, LATE), (3, CUT)] {
        let mut leader = Leader::of(count);
        leader.run(1);
        leader.mark_down(count);
        for survivor in 1..count {
            leader.report_late(count, survivor, delay);
            leader.reports.get_mut(&survivor).unwrap().is_loaded = true;
        }
        assert_eq!(leader.run(40), [count], "moderate load does not explain late work");

        (1..count).for_each(|survivor| leader.overload(survivor));
        leader.reports.get_mut(&count).unwrap().unreachable = vec![NodeId(1)];
        assert_eq!(leader.run(1), [count]);

        leader.reports.get_mut(&count).unwrap().unreachable.clear();
        assert_eq!(leader.run(1), [0; 0]);
    }
}

#[test]
fn node_stays_down_while_any_peer_with_spare_time_finds_it_late() {
    let mut leader = Leader::of(3);
    leader.all_report_late(3, LATE);
    assert_eq!(leader.run(1), [3]);
    leader.overload(1);
    assert_eq!(leader.run(5), [3]);
}

#[test]
fn overloaded_node_gets_time_to_pass_slots_to_a_peer_that_has_returned() {
    let mut leader = Leader::of(2);
    leader.run(1);
    leader.mark_down(2);
    leader.run(1);
    leader.overload(1);
    leader.report_late(2, 1, CUT);
    assert_eq!(leader.run(25), [0; 0]);
    assert_eq!(leader.run(10), [1]);
}

#[test]
fn node_with_a_slow_store_is_down_until_it_is_well_below_the_limit() {
    for (count, sick) in [(2, 1), (3, 1), (3, 3), (5, 2)] {
        let mut leader = Leader::of(count);
        for (slow_ms, expected) in [(900, vec![]), (1_000, vec![sick]), (500, vec![sick]), (400, vec![])] {
            leader.set_store_latencies(&Vec::from_iter((1..=count).map(|node| if node == sick { slow_ms } else { 20 })));
            assert_eq!(leader.run(1), expected);
        }
    }
}

#[test]
fn slow_store_marks_no_node_down_unless_half_of_the_nodes_are_known_to_be_much_faster() {
    // A node without a latency runs an earlier release.
    for latencies_ms in [&[2_000, 2_000, 2_000][..], &[1_100, 900, 400], &[2_000, 2_000, 5], &[2_000]] {
        let mut leader = Leader::of(3);
        leader.set_store_latencies(latencies_ms);
        assert!(leader.run(5).is_empty(), "{latencies_ms:?}");
    }
}

#[test]
fn store_latency_of_an_overloaded_node_marks_neither_it_nor_its_peer_down() {
    for loaded in [1, 2] {
        let mut leader = Leader::of(2);
        leader.set_store_latencies(&[2_000, 5]);
        leader.overload(loaded);
        assert!(leader.run(5).is_empty());
    }
}

#[test]
fn node_with_a_slow_store_stays_down_while_the_takeover_delays_some_probes_of_its_peer() {
    let mut leader = Leader::of(2);
    leader.set_store_latencies(&[5, 2_000]);
    assert_eq!(leader.run(1), [2]);
    leader.overload(1);
    leader.reports.get_mut(&1).unwrap().store_latency = Some(StoreLatency { min_ms: 5, max_ms: 2_000 });
    assert_eq!(leader.run(5), [2]);
}
