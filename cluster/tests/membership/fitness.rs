//! Tests of faults that are never healed. The fit nodes must own all slots and keep them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use cluster::Status;
use cluster::fitness::{Environment, Fault};
use cluster::link::{Lane, Limits, LinkHandler, Mesh};
use tokio::time::Instant;

use crate::membership::fixture::TestCluster;

/// On the paused clock, so the machine's speed has no effect.
const FAILOVER_MS_MAX: u128 = 5_000;
const EPOCH_MS: u64 = 1_800_000_000_000;

struct Machine {
    started: Instant,
    has_store: AtomicBool,
    skew_ms: AtomicI64,
}

impl Environment for Machine {
    fn reaches_store(&self) -> bool {
        self.has_store.load(Ordering::Relaxed)
    }

    fn wall_ms(&self) -> u64 {
        (EPOCH_MS + self.started.elapsed().as_millis() as u64).wrapping_add_signed(self.skew_ms.load(Ordering::Relaxed))
    }
}

/// A balanced cluster. Nodes are addressed by index, and 0 is the first leader.
struct Fleet {
    cluster: TestCluster,
    names: Vec<String>,
    machines: Vec<Arc<Machine>>,
}

impl Fleet {
    async fn of(count: usize) -> Self {
        let cluster = TestCluster::with_nodes(count).await;
        cluster.settle().await;
        let leader = cluster.leader().unwrap();
        let mut names: Vec<_> = cluster.nodes.keys().cloned().collect();
        names.sort_by_key(|name| *name != leader);
        let started = Instant::now();
        let machines: Vec<_> = names.iter().map(|_| Arc::new(Machine { started, has_store: true.into(), skew_ms: 0.into() })).collect();
        for (name, machine) in names.iter().zip(&machines) {
            cluster.nodes[name].set_environment(machine.clone());
        }
        cluster.advance(4_000).await;
        Self { cluster, names, machines }
    }

    fn node(&self, index: usize) -> &cluster::Membership {
        &self.cluster.nodes[&self.names[index]]
    }

    fn learners(&self) -> Vec<usize> {
        let learners = self.node(0).status().learners;
        (0..self.names.len()).filter(|index| learners.contains(&self.node(*index).node())).collect()
    }

    fn unfit(&self, index: usize) -> Option<Fault> {
        *self.node(index).watch_fitness().borrow()
    }

    fn set_store(&self, index: usize, has_store: bool) {
        self.machines[index].has_store.store(has_store, Ordering::Relaxed);
    }

    fn probe_store(&self, index: usize, times: usize, latency_ms: u64) {
        (0..times).for_each(|_| self.node(index).on_store_probe(Duration::from_millis(latency_ms)));
    }

    fn close_port(&self, index: usize) {
        (0..self.names.len()).for_each(|other| self.cluster.net.block_dialling(self.node(other).node(), self.node(index).node()));
    }

    /// Whether, as `witness` sees it, `sick` is down without slots and all others are active.
    fn is_only_loss(&self, witness: usize, sick: usize) -> bool {
        let (state, sick) = (self.node(witness).state(), self.node(sick).node());
        let has_expected_status = |(id, node): (_, &cluster::Node)| node.status == if id == &sick { Status::Down } else { Status::Active };
        state.slot_count_of(sick) == 0 && state.nodes.iter().all(has_expected_status)
    }

    /// Asserts that the others take over from `sick` in time, that one of them leads, and that nothing changes afterwards.
    async fn assert_costs_only(&self, sick: usize) {
        let (started, witness) = (Instant::now(), (sick + 1) % self.names.len());
        self.cluster.wait_until("only the sick node is down", |_| self.is_only_loss(witness, sick)).await;
        assert!(started.elapsed().as_millis() <= FAILOVER_MS_MAX, "{:?}", started.elapsed());
        self.cluster.advance(10_000).await;
        let version = self.node(witness).state().version;
        self.cluster.advance(20_000).await;
        let status = self.node(witness).status();
        assert!(self.is_only_loss(witness, sick) && status.state.version == version, "{status:#?}");
        assert!(status.leader.is_some_and(|leader| leader != self.node(sick).node()), "{status:#?}");
        assert!((0..self.names.len()).all(|index| index == sick || self.unfit(index).is_none()));
    }

    async fn wait_until_all_are_fit(&self) {
        let is_fit = |index| self.unfit(index).is_none() && self.node(0).state().has_status(self.node(index).node(), Status::Active);
        self.cluster.wait_until("all nodes are active and fit", |_| (0..self.names.len()).all(is_fit)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn node_without_the_store_gives_way_until_it_has_it_again() {
    for (count, sick) in [(3, 0), (3, 1), (2, 0), (2, 1)] {
        let fleet = Fleet::of(count).await;
        fleet.set_store(sick, false);
        fleet.assert_costs_only(sick).await;
        assert_eq!(fleet.unfit(sick), Some(Fault::Store));
        fleet.set_store(sick, true);
        fleet.wait_until_all_are_fit().await;
    }
}

#[tokio::test(start_paused = true)]
async fn node_with_a_slow_store_hands_over_until_the_store_is_fast_again() {
    for (count, sick) in [(3, 0), (3, 1), (2, 0)] {
        let fleet = Fleet::of(count).await;
        (0..count).for_each(|index| fleet.probe_store(index, 5, if index == sick { 2_000 } else { 5 }));
        fleet.assert_costs_only(sick).await;
        assert_eq!(fleet.unfit(sick), Some(Fault::Store));
        fleet.probe_store(sick, 1, 5);
        fleet.wait_until_all_are_fit().await;
    }
}

#[tokio::test(start_paused = true)]
async fn shared_slow_store_moves_nothing_although_the_nodes_notice_it_at_different_times() {
    let fleet = Fleet::of(3).await;
    let version = fleet.node(0).state().version;
    for (latency_ms, probes) in [(5, [5, 5, 5]), (2_000, [4, 0, 0]), (2_000, [0, 1, 1]), (2_000, [5, 4, 4]), (5, [0, 4, 4])] {
        (0..3).for_each(|index| fleet.probe_store(index, probes[index], latency_ms));
        fleet.cluster.advance(2_000).await;
        assert_eq!(fleet.node(0).state().version, version);
    }
}

#[tokio::test(start_paused = true)]
async fn shared_store_outage_moves_nothing() {
    let fleet = Fleet::of(3).await;
    let version = fleet.node(0).state().version;
    for (has_store, apart_ms) in [(false, 500), (true, 2_000)] {
        for index in 0..3 {
            fleet.set_store(index, has_store);
            fleet.cluster.advance(apart_ms).await;
        }
        fleet.cluster.advance(10_000).await;
        assert!((0..3).all(|index| fleet.unfit(index).is_none() && fleet.node(index).state().version == version));
    }
}

#[tokio::test(start_paused = true)]
async fn node_with_a_wrong_clock_gives_way_and_learns_the_time() {
    for (sick, skew_ms) in [(0, 3_600_000), (1, -31_000)] {
        let fleet = Fleet::of(3).await;
        fleet.machines[sick].skew_ms.store(skew_ms, Ordering::Relaxed);
        fleet.assert_costs_only(sick).await;
        assert_eq!(fleet.unfit(sick), Some(Fault::Clock));
        assert!(fleet.node(sick).cluster_time_ms().unwrap().abs_diff(fleet.machines[2].wall_ms()) < 1_000);
        fleet.machines[sick].skew_ms.store(29_000, Ordering::Relaxed);
        fleet.wait_until_all_are_fit().await;
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_clock_stays_disputed_when_too_few_clocks_are_left() {
    let mut fleet = Fleet::of(3).await;
    fleet.machines[1].skew_ms.store(3_600_000, Ordering::Relaxed);
    fleet.assert_costs_only(1).await;
    fleet.cluster.kill(&fleet.names[2]).await;
    fleet.cluster.advance(10_000).await;
    assert_eq!((fleet.unfit(1), fleet.node(1).cluster_time_ms()), (Some(Fault::Clock), None));
    assert!(fleet.node(1).is_clock_disputed());
    assert_eq!(fleet.node(0).state().slot_count_of(fleet.node(0).node()), 64);
}

#[tokio::test(start_paused = true)]
async fn two_clocks_that_disagree_blame_neither() {
    let fleet = Fleet::of(2).await;
    let version = fleet.node(0).state().version;
    fleet.machines[1].skew_ms.store(3_600_000, Ordering::Relaxed);
    fleet.cluster.advance(10_000).await;
    assert_eq!((fleet.node(0).state().version, fleet.node(1).cluster_time_ms()), (version, None));
}

#[tokio::test(start_paused = true)]
async fn closed_peer_port_costs_only_that_node() {
    for (count, sick) in [(3, 0), (3, 2), (5, 0)] {
        let fleet = Fleet::of(count).await;
        fleet.close_port(sick);
        fleet.assert_costs_only(sick).await;
    }
}

#[tokio::test(start_paused = true)]
async fn broken_pair_of_followers_costs_one_of_them() {
    let fleet = Fleet::of(3).await;
    fleet.cluster.partition_pair(&fleet.names[1], &fleet.names[2]);
    fleet.cluster.wait_until("one is down", |_| fleet.is_only_loss(0, 1) || fleet.is_only_loss(0, 2)).await;
    let sick = if fleet.is_only_loss(0, 1) { 1 } else { 2 };
    fleet.assert_costs_only(sick).await;
    assert_eq!(fleet.unfit(sick), Some(Fault::Links));
    fleet.cluster.heal();
    fleet.wait_until_all_are_fit().await;
}

#[tokio::test(start_paused = true)]
async fn broken_pair_of_two_nodes_costs_one_of_them() {
    let fleet = Fleet::of(2).await;
    fleet.cluster.partition_pair(&fleet.names[0], &fleet.names[1]);
    fleet.cluster.advance(FAILOVER_MS_MAX as u64).await;
    assert!(fleet.is_only_loss(0, 1) && fleet.unfit(0).is_none());
}

#[tokio::test(start_paused = true)]
async fn leader_that_loses_its_inbound_links_one_by_one_costs_only_itself_in_the_end() {
    let fleet = Fleet::of(3).await;
    for follower in [1, 2] {
        fleet.cluster.net.block_dialling(fleet.node(follower).node(), fleet.node(0).node());
        fleet.cluster.advance(6_000).await;
    }
    fleet.cluster.wait_until("only the first leader is down", |_| fleet.is_only_loss(2, 0)).await;
    fleet.assert_costs_only(0).await;
}

#[tokio::test(start_paused = true)]
async fn silence_needs_a_second_witness() {
    let fleet = Fleet::of(3).await;
    let version = fleet.node(0).state().version;
    fleet.cluster.net.block_dialling(fleet.node(1).node(), fleet.node(0).node());
    fleet.cluster.advance(2_000).await;
    assert_eq!(fleet.node(0).state().version, version, "the third node still hears it");

    let fleet = Fleet::of(3).await;
    fleet.cluster.partition(&[&fleet.names[1]]);
    fleet.cluster.advance(1_300).await;
    assert!(fleet.is_only_loss(0, 1), "a powered-off node closes no connection");
}

#[tokio::test(start_paused = true)]
async fn node_that_was_just_down_leaves_the_election_to_another() {
    for returned in [1, 2] {
        let mut fleet = Fleet::of(3).await;
        let node = fleet.node(returned).node();
        fleet.cluster.kill(&fleet.names[returned]).await;
        fleet.cluster.advance(1_000).await;
        fleet.cluster.restart(&fleet.names[returned]).await.set_environment(fleet.machines[returned].clone());
        fleet.cluster.advance(1_000).await;
        fleet.node(returned).wait_until_active().await.unwrap();
        fleet.cluster.settle().await;
        fleet.cluster.advance(2_000).await;
        fleet.cluster.kill(&fleet.names[0]).await;
        fleet.cluster.advance(350).await;
        assert_eq!(fleet.cluster.leader().as_ref(), Some(&fleet.names[3 - returned]), "{node:?} was just down");
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_cannot_dial_the_leader_is_unfit() {
    let mut fleet = Fleet::of(3).await;
    fleet.cluster.net.block_dialling(fleet.node(1).node(), fleet.node(0).node());
    fleet.assert_costs_only(1).await;
    assert_eq!(fleet.unfit(1), Some(Fault::Links));
    // The leader now hears no heartbeat at all, but no other node could replace it.
    fleet.cluster.kill(&fleet.names[2]).await;
    let leader = fleet.node(0);
    fleet.cluster.wait_until("the leader owns every slot", |_| leader.state().slot_count_of(leader.node()) == 64).await;
}

#[tokio::test(start_paused = true)]
async fn isolated_node_is_unfit_only_with_evidence_that_the_others_went_on() {
    let fleet = Fleet::of(3).await;
    fleet.cluster.partition(&[&fleet.names[1]]);
    fleet.assert_costs_only(1).await;
    assert_eq!(fleet.unfit(1), None, "the other nodes may have stopped");
    let incarnation = fleet.node(0).state().nodes[&fleet.node(1).node()].incarnation;
    fleet.node(1).on_excluded(incarnation - 1);
    fleet.cluster.advance(2_000).await;
    assert_eq!(fleet.unfit(1), None, "the evidence is about an earlier process");
    fleet.node(1).on_excluded(incarnation);
    fleet.cluster.advance(1_000).await;
    assert_eq!(fleet.unfit(1), Some(Fault::Membership));
    fleet.cluster.heal();
    fleet.wait_until_all_are_fit().await;
}

#[tokio::test(start_paused = true)]
async fn flapping_store_access_stops_moving_slots() {
    let fleet = Fleet::of(3).await;
    let incarnation = || fleet.node(0).state().nodes[&fleet.node(1).node()].incarnation;
    let mut returns = 0;
    for _ in 0..10 {
        let before = incarnation();
        for has_store in [false, true] {
            fleet.set_store(1, has_store);
            fleet.cluster.advance(if has_store { 6_000 } else { 3_000 }).await;
        }
        returns += usize::from(incarnation() != before);
    }
    assert_eq!(returns, 2);
}

#[tokio::test(start_paused = true)]
async fn drain_outlasts_being_marked_down_until_the_node_is_activated() {
    let fleet = Fleet::of(3).await;
    let (leader, drained) = (fleet.node(0), fleet.node(1).node());
    leader.drain(drained).await.unwrap();
    fleet.cluster.settle().await;
    let incarnation = leader.state().nodes[&drained].incarnation;
    leader.propose(cluster::Command::Down { node: drained, incarnation }).await.unwrap();
    let has_returned = |_: &TestCluster| {
        let state = leader.state();
        assert!(state.slots.iter().all(|slot| slot.owner != drained && slot.moving.is_none()));
        state.nodes[&drained].incarnation > incarnation && state.has_status(drained, Status::Draining)
    };
    fleet.cluster.wait_until("the node is draining again", has_returned).await;
    fleet.node(1).activate().await.unwrap();
    fleet.cluster.wait_until("slots move to it", |_| leader.state().slots.iter().any(|slot| slot.moving == Some(drained))).await;
}

#[tokio::test(start_paused = true)]
async fn quiet_learner_gives_way_for_its_store_clock_or_port() {
    for fault in [Some(Fault::Store), Some(Fault::Clock), None] {
        let fleet = Fleet::of(4).await;
        let sick = fleet.learners()[0];
        match fault {
            Some(Fault::Store) => fleet.set_store(sick, false),
            Some(_) => fleet.machines[sick].skew_ms.store(3_600_000, Ordering::Relaxed),
            // No notice reaches the node, so it does not learn of this fault.
            None => fleet.close_port(sick),
        }
        fleet.assert_costs_only(sick).await;
        assert_eq!(fleet.unfit(sick), fault);
    }
}

#[tokio::test(start_paused = true)]
async fn quiet_learner_without_store_and_peers_finds_that_it_is_alone() {
    let fleet = Fleet::of(7).await;
    let sick = fleet.learners()[0];
    fleet.cluster.partition(&[&fleet.names[sick]]);
    fleet.set_store(sick, false);
    fleet.cluster.advance(FAILOVER_MS_MAX as u64).await;
    assert_eq!(fleet.unfit(sick), Some(Fault::Membership));
}

#[tokio::test(start_paused = true)]
async fn broken_pair_of_quiet_learners_is_found_by_a_message_or_in_turn() {
    for has_message in [true, false] {
        let fleet = Fleet::of(7).await;
        let (one, other) = (fleet.learners()[0], fleet.learners()[1]);
        let (from, to) = (fleet.node(one).node(), fleet.node(other).node());
        let transport = Arc::new(fleet.cluster.net.join(from, "chat"));
        let chat = Mesh::with_quiet_links(transport, from, Lane::Chat, Limits::default(), Arc::new(()), fleet.node(one).quiet_links());
        chat.set_peers(&[(to, fleet.names[other].clone())].into());
        fleet.cluster.advance(1_000).await;
        let mut status = chat.status(to).unwrap();
        status.mark_unchanged();
        fleet.cluster.advance(4_000).await;
        assert!(!status.has_changed().unwrap(), "a resting connection stays open");

        fleet.cluster.partition_pair(&fleet.names[one], &fleet.names[other]);
        let started = Instant::now();
        if has_message {
            chat.send(to, "lost".into()).unwrap();
        }
        fleet.cluster.wait_until("one is down", |_| fleet.is_only_loss(0, one) || fleet.is_only_loss(0, other)).await;
        // A message is followed by a ping within 1.5 s. One round of probes takes 3 s for each of the six peers.
        let limit_ms = FAILOVER_MS_MAX + if has_message { 1_500 } else { 18_000 };
        assert!(started.elapsed().as_millis() <= limit_ms, "{:?}", started.elapsed());
        let sick = if fleet.is_only_loss(0, one) { one } else { other };
        let incarnation = fleet.node(0).state().nodes[&fleet.node(sick).node()].incarnation;
        fleet.cluster.advance(4_000).await;
        assert!(fleet.is_only_loss(0, sick) && fleet.unfit(sick) == Some(Fault::Links));
        assert_eq!(fleet.node(0).state().nodes[&fleet.node(sick).node()].incarnation, incarnation, "the node stays down");
    }
}
