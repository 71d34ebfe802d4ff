//! Pure. Decides how many clients each node asks to reconnect in a round.
//!
//! A node can name a target, but a load balancer or an older client decides by itself where the client goes. An attempt therefore starts
//! with a few moves, and runs at full speed only while enough of them reach the nodes below their share. Otherwise the emptiest nodes are
//! no targets for a time that grows with each failure.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::timing::Backoff;
use serde::{Deserialize, Serialize};

use super::pace::{LIMIT_MIN, Pace};
use super::shares::{Load, shares};

/// A node with this many connections reports without being asked, which starts the rounds.
pub(crate) const REPORTED_MIN: u32 = 50;
/// A cluster with fewer connections moves none.
const BALANCED_MIN: f64 = 200.0;
/// An attempt starts when a node is further from its share than this, and ends when all are within `EVEN`.
const UNEVEN: Tolerance = Tolerance { part: 0.15, connections: 8.0, deviations: 4.0 };
const EVEN: Tolerance = Tolerance { part: 0.08, connections: 4.0, deviations: 0.0 };
/// Behind a round-robin balancer, filling one node of `n` costs `n` moves for each connection. Above this `n`, that would relieve the other
/// nodes by less than 5%, so only cheap moves count as progress.
const SMALL_CLUSTER_MAX: usize = 20;
/// Moves are cheap if a gained connection costs at most this many, or if the cluster has at most this many nodes.
const CHEAP_MOVES_MAX: usize = 8;
/// The part of all connections that move in a round if moves are not cheap.
const COSTLY_PART: f64 = 0.01;
/// The part of its share that a node should gain in a round. All other nodes together could send it more clients than it can synchronize.
const INTAKE_PART: f64 = 0.075;
/// The part of its connections that a node moves in a round, without and with progress in the previous one.
const PROBING_PART: f64 = 0.03;
const FULL_SPEED_PART: f64 = 0.15;
const MOVES_MIN: f64 = 4.0;
const MOVES_MAX: f64 = 3_000.0;
/// An attempt fails after this many rounds without progress. A small cluster gets one per node, within these limits: a client with a fixed
/// list of addresses goes to the next one, so an excess advances by one node per round.
const STALLED_ROUNDS_MIN: usize = 4;
const STALLED_ROUNDS_MAX: usize = 12;
/// The length of a node's successive pauses.
const PAUSE_ROUNDS: Backoff<u64> = Backoff::new(12, 12 * 1_024).with_factor(4);
/// A pause ends early once the node's connections have doubled and reached this number.
const RESUMES_AT_MIN: u32 = 10;
/// A node is forgotten after this many rounds without a report.
const SILENT_ROUNDS_MAX: u64 = 3;

/// How many clients each node must move. Other nodes move none.
pub type Moves = Vec<(NodeId, u32)>;

/// Exchanged between releases, so a new field needs a default.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Report {
    pub node: NodeId,
    pub incarnation: u64,
    /// Positive.
    pub weight: u16,
    pub connections: u32,
    /// Those of `connections` that have not finished their initial sync, or are closing.
    #[serde(default)]
    pub connecting: u32,
    pub connections_max: u32,
    pub is_ready: bool,
    pub is_overloaded: bool,
}

#[derive(Debug, Default)]
pub struct Round {
    pub moves: Moves,
    /// The nodes below their share, and how many clients each can take in this round.
    pub targets: Vec<(NodeId, u32)>,
    /// The nodes that stopped being targets in this round, because moved clients did not reach them.
    pub paused: Vec<NodeId>,
}

#[derive(Debug, Default)]
pub(crate) struct Balancer {
    round: u64,
    nodes: BTreeMap<NodeId, Tracked>,
    /// The previous round's nodes with their incarnations, and whether each was a target.
    layout: Vec<(NodeId, u64, bool)>,
    attempt: Option<Attempt>,
    /// Rounds of moves since the last progress or new node. It outlives an attempt, so that flapping readiness cannot keep moves going.
    stalled_rounds: usize,
    pace: Pace,
}

#[derive(Debug)]
struct Tracked {
    report: Report,
    reported_in: u64,
    failures: u32,
    paused_until: u64,
    /// The pause ends early at this many connections, because clients evidently reach the node.
    resumes_at: u32,
}

/// The state of an attempt at its last progress.
#[derive(Debug)]
struct Attempt {
    /// What the nodes below their share lacked, as a part of all connections, so that a general rise or fall is no progress.
    deficit: f64,
    /// The moves since then.
    moves: u32,
}

/// The largest of three distances from the share.
struct Tolerance {
    part: f64,
    connections: f64,
    /// Standard deviations of a node's connections when clients choose nodes at random. Among many nodes, one is always off by two.
    deviations: f64,
}

struct Position {
    report: Report,
    share: f64,
}

impl Position {
    /// Negative below the share.
    fn excess(&self) -> f64 {
        f64::from(self.report.connections) - self.share
    }

    fn relative_excess(&self) -> f64 {
        self.excess() / self.share.max(1.0)
    }

    fn is_within(&self, tolerance: &Tolerance) -> bool {
        let by_chance = self.share.sqrt() * tolerance.deviations;
        self.excess().abs() <= (self.share * tolerance.part).max(tolerance.connections).max(by_chance)
    }

    fn moves(&self, part: f64) -> Option<(NodeId, u32)> {
        let limit = (f64::from(self.report.connections) * part).clamp(MOVES_MIN, MOVES_MAX);
        let count = self.excess().round().min(limit) as u32;
        (count > 0).then_some((self.report.node, count))
    }

    fn intake(&self) -> Option<(NodeId, u32)> {
        let limit = (self.share * INTAKE_PART).max(LIMIT_MIN.into());
        let count = (-self.excess()).min(limit).round() as u32;
        (count > 0).then_some((self.report.node, count))
    }
}

impl Balancer {
    pub fn on_report(&mut self, report: Report) {
        let Some(known) = self.nodes.get_mut(&report.node).filter(|known| known.report.incarnation == report.incarnation) else {
            self.nodes.insert(report.node, Tracked { report, reported_in: self.round, failures: 0, paused_until: 0, resumes_at: 0 });
            self.stalled_rounds = 0;
            return;
        };
        known.report = report;
        known.reported_in = self.round;
        if report.connections >= known.resumes_at {
            known.paused_until = 0;
        }
    }

    /// Starts the next round. Returns `None` if there are too few connections to ask the nodes for reports.
    pub fn plan(&mut self, is_active: impl Fn(NodeId) -> bool) -> Option<Round> {
        self.round += 1;
        let round = self.round;
        self.nodes.retain(|node, tracked| is_active(*node) && round - tracked.reported_in <= SILENT_ROUNDS_MAX);
        let total: f64 = self.nodes.values().map(|tracked| f64::from(tracked.report.connections)).sum();
        if total < f64::from(REPORTED_MIN) {
            return None;
        }
        // Waiting for a round also gives a load balancer time to notice a new node.
        let layout: Vec<_> = self.nodes.iter().map(|(node, it)| (*node, it.report.incarnation, self.is_target(it))).collect();
        if layout != self.layout || total < BALANCED_MIN {
            self.layout = layout;
            self.attempt = None;
            return Some(Round::default());
        }
        let positions = self.positions();
        // An older report does not show the last moves, and would cause them again.
        let is_outdated = self.nodes.values().any(|tracked| tracked.reported_in + 1 < round);
        let is_target_overloaded = positions.iter().any(|position| position.report.is_overloaded && position.excess() < 0.0);
        Some(if is_outdated || is_target_overloaded { Round::default() } else { self.advance(&positions, total) })
    }

    fn is_target(&self, tracked: &Tracked) -> bool {
        tracked.report.is_ready && tracked.paused_until <= self.round
    }

    fn positions(&self) -> Vec<Position> {
        let load = |tracked: &Tracked| Load {
            weight: tracked.report.weight.into(),
            connections: tracked.report.connections.into(),
            connections_max: tracked.report.connections_max.into(),
            is_target: self.is_target(tracked),
        };
        let loads: Vec<Load> = self.nodes.values().map(load).collect();
        self.nodes.values().zip(shares(&loads)).map(|(tracked, share)| Position { report: tracked.report, share }).collect()
    }

    fn advance(&mut self, positions: &[Position], total: f64) -> Round {
        let live = positions.iter().map(|position| position.report.connections.saturating_sub(position.report.connecting)).sum();
        let Some(pace_limit) = self.pace.limit(live) else { return Round::default() };
        let tolerance = if self.attempt.is_some() { EVEN } else { UNEVEN };
        if positions.iter().all(|position| position.is_within(&tolerance)) {
            self.finish();
            return Round::default();
        }
        let deficit = positions.iter().map(|position| (-position.excess()).max(0.0)).sum::<f64>() / total;
        let targets: Vec<_> = positions.iter().filter_map(Position::intake).collect();
        let is_small = positions.len() <= SMALL_CLUSTER_MAX;
        let mut attempt = Attempt { deficit, moves: 0 };
        let mut part = PROBING_PART;
        let mut limit = LIMIT_MIN;
        if let Some(previous) = self.attempt.take() {
            let gained = (previous.deficit - deficit) * total;
            // A small cluster may be four times less efficient than round robin, because its samples are small too.
            let moves_per_gain_max = if is_small { 4 * positions.len() } else { CHEAP_MOVES_MAX };
            let required = f64::from(previous.moves) / moves_per_gain_max as f64;
            if gained >= required.max(0.5) {
                self.stalled_rounds = 0;
                part = FULL_SPEED_PART;
                let moves_per_gain = (f64::from(previous.moves) / gained).max(1.0);
                limit = pace_limit.min((f64::from(count(&targets)) * moves_per_gain) as u32);
                if positions.len() > CHEAP_MOVES_MAX && moves_per_gain > CHEAP_MOVES_MAX as f64 {
                    limit = limit.min(LIMIT_MIN.max((total * COSTLY_PART) as u32));
                }
            } else {
                attempt = previous;
            }
        }
        let stalled_rounds_max = if is_small { positions.len().clamp(STALLED_ROUNDS_MIN, STALLED_ROUNDS_MAX) } else { STALLED_ROUNDS_MIN };
        if self.stalled_rounds >= stalled_rounds_max {
            return Round { paused: self.pause_emptiest(positions), ..Round::default() };
        }
        let moves = scale_down(positions.iter().filter_map(|position| position.moves(part)).collect(), limit);
        if !moves.is_empty() {
            attempt.moves += count(&moves);
            self.pace.on_moves(count(&moves), live);
            self.attempt = Some(attempt);
            self.stalled_rounds += 1;
        }
        Round { moves, targets, paused: Vec::new() }
    }

    /// Only a completed attempt shows that moved clients reach its targets.
    fn finish(&mut self) {
        self.stalled_rounds = 0;
        if self.attempt.take().is_some() {
            let round = self.round;
            self.nodes.values_mut().filter(|tracked| tracked.paused_until <= round).for_each(|tracked| tracked.failures = 0);
        }
    }

    fn pause_emptiest(&mut self, positions: &[Position]) -> Vec<NodeId> {
        self.stalled_rounds = 0;
        let lowest = positions.iter().map(Position::relative_excess).fold(0.0, f64::min);
        let emptiest = positions.iter().filter(|position| position.relative_excess() <= lowest / 2.0);
        let paused: Vec<NodeId> = emptiest.map(|position| position.report.node).collect();
        for tracked in self.nodes.values_mut().filter(|tracked| paused.contains(&tracked.report.node)) {
            tracked.paused_until = self.round + PAUSE_ROUNDS.delay(tracked.failures);
            tracked.resumes_at = tracked.report.connections.saturating_mul(2).max(RESUMES_AT_MIN);
            tracked.failures += 1;
        }
        paused
    }
}

/// Chooses among `targets` in proportion to their counts. `random` is uniform over all its values.
pub(crate) fn choose_target<T>(targets: &[(T, u32)], random: u32) -> Option<&T> {
    let mut position = random.checked_rem(count(targets))?;
    for (target, count) in targets {
        match position.checked_sub(*count) {
            Some(rest) => position = rest,
            None => return Some(target),
        }
    }
    None
}

fn count<T>(counts: &[(T, u32)]) -> u32 {
    counts.iter().map(|(_, count)| count).sum()
}

/// Reduces all nodes' moves in proportion, to about `limit` in total.
fn scale_down(moves: Moves, limit: u32) -> Moves {
    let factor = (f64::from(limit) / f64::from(count(&moves).max(1))).min(1.0);
    moves.into_iter().map(|(node, count)| (node, (f64::from(count) * factor).ceil() as u32)).collect()
}
