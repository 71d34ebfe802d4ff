//! Runs the balancer against simulated load balancers.

use cluster::NodeId;

use super::ReportNotice;
use super::balancer::{Balancer, Report, choose_target};

/// In rounds. Three more pass before a new node has reported.
const TWO_MINUTES: usize = 21;
const HOUR: usize = 720;

/// Where a client goes when it reconnects.
#[derive(Clone, Copy, Debug)]
enum Route {
    RoundRobin,
    Random,
    LeastConnections,
    /// The next address of a fixed list.
    Next,
    Sticky,
    /// The node that `reconnect` names.
    Named,
}

const SPREADING: [Route; 4] = [Route::RoundRobin, Route::Random, Route::LeastConnections, Route::Next];

struct Simulation {
    balancer: Balancer,
    nodes: Vec<Report>,
    route: Route,
    /// Clients reach only this many nodes, from the first.
    listed: usize,
    /// The seed and the number of clients routed so far.
    routed: u64,
    /// How many initial syncs each node completes in a round.
    syncs_per_round: u32,
}

impl Simulation {
    fn new(route: Route, seed: u64, counts: &[u32]) -> Self {
        let report = |(index, connections): (usize, &u32)| Report {
            node: NodeId(index as u64),
            incarnation: 1,
            weight: 100,
            connections: *connections,
            connecting: 0,
            connections_max: 1_000_000,
            is_ready: true,
            is_overloaded: false,
        };
        let nodes = counts.iter().enumerate().map(report).collect();
        Self { balancer: Balancer::default(), nodes, route, listed: counts.len(), routed: seed << 32, syncs_per_round: u32::MAX }
    }

    fn reconnect(&mut self, from: usize, targets: &[(NodeId, u32)]) {
        self.nodes[from].connections -= 1;
        self.routed += 1;
        let random = xxhash_rust::xxh3::xxh3_64(&self.routed.to_le_bytes());
        let to = match self.route {
            Route::RoundRobin => self.routed as usize,
            Route::Random => random as usize,
            Route::Named => choose_target(targets, random as u32).map_or(from, |node| node.0 as usize),
            Route::LeastConnections => (0..self.listed).min_by_key(|index| self.nodes[*index].connections).unwrap(),
            Route::Next => from + 1,
            Route::Sticky => from,
        };
        self.nodes[to % self.listed].connections += 1;
        self.nodes[to % self.listed].connecting += 1;
    }

    /// Returns the number of moves.
    fn run(&mut self, rounds: usize) -> u32 {
        let mut moved = 0;
        for _ in 0..rounds {
            self.nodes.iter().for_each(|report| self.balancer.on_report(*report));
            let before = self.counts();
            let round = self.balancer.plan(|_| true).unwrap_or_default();
            for (node, count) in round.moves {
                let from = node.0 as usize;
                assert!(count <= (before[from] * 15 / 100).clamp(4, 3_000), "{count} of {}", before[from]);
                (0..count).for_each(|_| self.reconnect(from, &round.targets));
                moved += count;
            }
            self.nodes.iter_mut().for_each(|report| report.connecting = report.connecting.saturating_sub(self.syncs_per_round));
        }
        moved
    }

    fn counts(&self) -> Vec<u32> {
        self.nodes.iter().map(|report| report.connections).collect()
    }

    #[track_caller]
    fn assert_near(&self, shares: &[u32]) {
        let counts = self.counts();
        let is_near = counts.iter().zip(shares).all(|(count, share)| count.abs_diff(*share) * 5 <= *share);
        assert!(is_near, "{:?}: {counts:?} instead of {shares:?}", self.route);
    }
}

#[test]
fn a_larger_or_restarted_cluster_is_even_within_two_minutes_and_then_moves_nobody() {
    for (route, mean) in SPREADING.into_iter().chain([Route::Named]).flat_map(|route| [(route, 100), (route, 1_000)]) {
        let grown = [2 * mean, 2 * mean, 2 * mean, 0, 0, 0];
        let restarted = [0, 1, 1, 1, 1, 1].map(|stayed| stayed * mean * 6 / 5);
        for (seed, counts) in (0..5).flat_map(|seed| [(seed, grown), (seed, restarted)]) {
            let mut simulation = Simulation::new(route, seed, &counts);
            let moved = simulation.run(TWO_MINUTES);
            simulation.assert_near(&[mean; 6]);
            assert!(moved + simulation.run(TWO_MINUTES) <= 12 * mean, "{route:?}: a client moves at most twice on average");
            assert_eq!(simulation.run(100), 0, "{route:?}");
        }
    }
}

#[test]
fn a_large_node_moves_a_limited_number_per_round() {
    let mut simulation = Simulation::new(Route::RoundRobin, 0, &[500_000, 0]);
    simulation.run(4);
    assert_eq!(simulation.run(2), 6_000);
}

/// The share of each of 60 nodes.
const SHARE: u32 = 16_666;

/// A million connections on 59 nodes, and an empty one.
fn large_cluster(route: Route) -> Simulation {
    let mut counts = [16_949; 60];
    counts[59] = 0;
    Simulation::new(route, 1, &counts)
}

#[test]
fn clients_that_reach_the_new_node_of_a_large_cluster_fill_it_gradually_and_no_others_move() {
    for route in [Route::Named, Route::LeastConnections] {
        let mut simulation = large_cluster(route);
        let rounds: Vec<u32> = (0..TWO_MINUTES).map(|_| simulation.run(1)).collect();
        assert!(rounds.iter().all(|moved| *moved <= SHARE / 10), "{route:?}: {rounds:?}");
        assert!(rounds.iter().sum::<u32>() <= SHARE, "{route:?}: {rounds:?}");
        simulation.assert_near(&[SHARE; 60]);
        assert_eq!(simulation.run(100), 0, "{route:?}");
    }
}

#[test]
fn a_large_cluster_gives_up_if_few_moved_clients_reach_the_new_node() {
    for route in [Route::RoundRobin, Route::Random, Route::Next, Route::Sticky] {
        let moved = large_cluster(route).run(HOUR);
        assert!((1..SHARE).contains(&moved), "{route:?}: {moved}");
    }
}

#[test]
fn a_large_cluster_that_is_filling_at_random_moves_nobody() {
    // Chance alone puts one of 60 nodes this far from a mean of 50.
    let mut counts = [50; 60];
    counts[..2].copy_from_slice(&[32, 68]);
    assert_eq!(Simulation::new(Route::Random, 0, &counts).run(100), 0);
}

#[test]
fn targets_are_chosen_in_proportion_to_what_they_can_take() {
    let chosen: String = (0..8).filter_map(|random| choose_target(&[('a', 1), ('b', 0), ('c', 3)], random).copied()).collect();
    assert_eq!(chosen, "acccaccc");
    assert_eq!(choose_target::<char>(&[], 1), None);
}

#[test]
fn reports_are_readable_with_and_without_an_origin() {
    let report = large_cluster(Route::Named).nodes[3];
    let with_origin = serde_json::to_string(&ReportNotice { report, origin: Some("https://a.example".to_owned()) }).unwrap();
    assert_eq!(serde_json::from_str::<Report>(&with_origin).unwrap().node, report.node);
    assert_eq!(serde_json::from_str::<ReportNotice>(&with_origin).unwrap().origin.as_deref(), Some("https://a.example"));
    let from_older_node: ReportNotice = serde_json::from_str(&serde_json::to_string(&report).unwrap()).unwrap();
    assert_eq!((from_older_node.report.node, from_older_node.origin), (report.node, None));
}

/// The last of the nodes is empty, and the others are full.
fn joined(nodes: usize, syncs_per_round: u32) -> Simulation {
    let mut counts = vec![16_666; nodes];
    counts[nodes - 1] = 0;
    Simulation { syncs_per_round, ..Simulation::new(Route::Random, 1, &counts) }
}

#[test]
fn up_to_twenty_nodes_fill_a_new_one_slowly_behind_a_round_robin_balancer() {
    for (route, nodes) in [(Route::RoundRobin, 9), (Route::RoundRobin, 13), (Route::Random, 13), (Route::RoundRobin, 20)] {
        let mut simulation = Simulation { route, ..joined(nodes as usize, u32::MAX) };
        let total = 16_666 * (nodes - 1);
        let rounds: Vec<u32> = (0..HOUR / 4).map(|_| simulation.run(1)).collect();
        // Each node's moves are rounded up.
        assert!(rounds.iter().all(|moved| *moved <= total / 100 + nodes), "{route:?}, {nodes}: {rounds:?}");
        simulation.assert_near(&vec![total / nodes; nodes as usize]);
        assert_eq!(simulation.run(100), 0, "{route:?}, {nodes}");
    }
}

#[test]
fn moves_do_not_outrun_the_reconnects() {
    for (nodes, syncs_per_round) in [8, 13].into_iter().flat_map(|nodes| [(nodes, 100), (nodes, 300), (nodes, 600)]) {
        let mut simulation = joined(nodes, syncs_per_round);
        for _ in 0..HOUR / 2 {
            simulation.run(1);
            let waiting: u32 = simulation.nodes.iter().map(|report| report.connecting).sum();
            assert!(waiting <= 3 * nodes as u32 * syncs_per_round, "{waiting} clients wait for {nodes} times {syncs_per_round} syncs");
        }
        assert!(simulation.counts()[nodes - 1] >= 12_000, "{syncs_per_round}: {:?}", simulation.counts());
    }
}

#[test]
fn moves_start_slowly_and_speed_up_while_the_clients_arrive_in_time() {
    let mut simulation = joined(8, u32::MAX);
    let moved = [(); 5].map(|()| simulation.run(1) / 500);
    assert_eq!(moved, [0, 1, 2, 4, 8]);
}

#[test]
fn clients_that_leave_do_not_stop_the_moves() {
    let mut simulation = joined(8, u32::MAX);
    simulation.run(2);
    simulation.nodes[..7].iter_mut().for_each(|report| report.connections -= 1_000);
    assert_eq!(simulation.run(1), 0, "the missing clients may be the moved ones");
    assert!(simulation.run(1) > 0);
}

#[test]
fn few_connections_or_a_small_spread_cause_no_moves() {
    for counts in [[199, 0, 0], [1_140, 1_000, 860]] {
        assert_eq!(Simulation::new(Route::RoundRobin, 0, &counts).run(100), 0);
    }
    let mut quiet = Simulation::new(Route::RoundRobin, 0, &[49]);
    quiet.balancer.on_report(quiet.nodes[0]);
    assert!(quiet.balancer.plan(|_| true).is_none());
}

#[test]
fn moves_die_down_behind_a_sticky_balancer() {
    let mut simulation = Simulation::new(Route::Sticky, 0, &[2_000, 2_000, 0]);
    // Each attempt moves 3% of the clients four times. The pauses last 1, 4, 16 and 64 minutes, and then four hours.
    assert_eq!(simulation.run(HOUR), 4 * 480);
    assert_eq!(simulation.run(4 * HOUR), 480);
    simulation.route = Route::RoundRobin;
    simulation.nodes[2].incarnation += 1;
    simulation.run(TWO_MINUTES);
    simulation.assert_near(&[1_333; 3]);
}

#[test]
fn a_node_whose_readiness_flaps_does_not_keep_the_moves_going() {
    let mut simulation = Simulation::new(Route::Sticky, 0, &[2_000, 2_000, 0]);
    let mut moved = 0;
    for _ in 0..HOUR / 3 {
        simulation.nodes[0].is_ready ^= true;
        moved += simulation.run(3);
    }
    assert!((1..=4 * 480).contains(&moved), "{moved}");
}

#[test]
fn the_others_are_balanced_without_a_node_that_no_client_reaches() {
    for route in SPREADING {
        let mut simulation = Simulation { listed: 3, ..Simulation::new(route, 0, &[3_000, 0, 0, 0]) };
        simulation.run(2 * HOUR);
        simulation.assert_near(&[1_000, 1_000, 1_000, 0]);
        assert_eq!(simulation.run(HOUR), 0, "{route:?}");
        // The node is added to the load balancer, and new clients arrive.
        simulation.listed = 4;
        simulation.nodes.iter_mut().for_each(|report| report.connections += 10);
        simulation.run(TWO_MINUTES);
        simulation.assert_near(&[760; 4]);
    }
}

#[test]
fn connections_follow_weights_and_budgets() {
    let mut simulation = Simulation::new(Route::RoundRobin, 0, &[1_000, 1_000, 1_000]);
    simulation.nodes[0].weight = 300;
    simulation.nodes[1].connections_max = 500;
    simulation.run(2 * TWO_MINUTES);
    simulation.assert_near(&[1_950, 400, 650]);
}

#[test]
fn nobody_moves_for_a_node_that_is_unready_overloaded_inactive_or_silent() {
    let mut simulation = Simulation::new(Route::RoundRobin, 0, &[1_000, 1_000, 0]);
    let empty = simulation.nodes[2];
    for report in [Report { is_ready: false, ..empty }, Report { is_overloaded: true, ..empty }] {
        simulation.nodes[2] = report;
        assert_eq!(simulation.run(20), 0);
    }
    simulation.nodes[2] = empty;
    for _ in 0..20 {
        simulation.nodes.iter().for_each(|report| simulation.balancer.on_report(*report));
        assert!(simulation.balancer.plan(|node| node != empty.node).unwrap().moves.is_empty());
    }
    assert!(simulation.run(2) > 0);
    simulation.nodes.pop();
    simulation.listed = 2;
    assert_eq!(simulation.run(20), 0);
}
