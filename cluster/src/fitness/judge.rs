//! Pure. Compares the nodes' reports and finds the fewest nodes without which the rest can serve.

use std::collections::BTreeMap;

use schema::timing::PauseDetector;

use super::comparison::{Comparison, Evidence, MUCH_WORSE_FACTOR};
use super::monitor::{Report, StoreAccess, StoreLatency};
use super::{CHECK_GAP_MAX_MS, CLOCK_SKEW_MS_MAX, Fault, UNANSWERED_MS_MAX};
use crate::ring::NodeId;
use crate::state::{State, Status};

/// Longer than a quiet learner's heartbeat interval.
const REPORT_LIFETIME_MS: u64 = 400;
/// How long a node counts as just down. It also covers the time in which its rooms can overload their next owner.
const JUST_DOWN_MS: u64 = 30_000;
/// Once load has moved with the rooms, it marks no node down until it has been absent for this long.
const LOAD_GRACE_MS: u64 = 60_000;
/// Store latencies that count against a serving node, and that keep a node down.
const STORE_MS_TO_MARK_DOWN: u64 = 1_000;
const STORE_MS_TO_KEEP_DOWN: u64 = 500;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Nodes that must go down or stay down.
    pub faults: BTreeMap<NodeId, Fault>,
    /// The majority's Unix time minus this node's uptime, in milliseconds. `None` without two clocks that agree.
    pub clock_base_ms: Option<i64>,
}

#[derive(Debug, Default)]
pub struct Judge {
    last_heartbeats: BTreeMap<NodeId, LastHeartbeat>,
    /// When each node that was just down was first and last seen down.
    recently_down: BTreeMap<NodeId, (u64, u64)>,
    /// The last node that was marked down for what may have been load.
    overloaded: Option<NodeId>,
    load_grace_until_ms: u64,
    /// The nodes that this one's cluster lane reaches.
    connected: Vec<NodeId>,
    /// Heartbeats are expected from this time on.
    leading_since_ms: u64,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

#[derive(Debug)]
struct LastHeartbeat {
    at_ms: u64,
    incarnation: u64,
    report: Option<Report>,
}

/// A node with a current report.
struct Reporter<'a> {
    report: &'a Report,
    clock_base_ms: i64,
    is_down: bool,
    takes_slots: bool,
}

type Reporters<'a> = BTreeMap<NodeId, Reporter<'a>>;

impl Judge {
    /// Records a heartbeat, also this node's own.
    pub fn on_heartbeat(&mut self, node: NodeId, incarnation: u64, report: Option<Report>, now_ms: u64) {
        self.last_heartbeats.insert(node, LastHeartbeat { at_ms: now_ms, incarnation, report });
    }

    pub(crate) fn has_heartbeat(&self, node: NodeId, timeout_ms: u64, now_ms: u64) -> bool {
        self.last_heartbeats.get(&node).is_some_and(|heartbeat| now_ms.saturating_sub(heartbeat.at_ms) <= timeout_ms)
    }

    /// Call it for each new state, because a node can return between two checks.
    pub fn on_state(&mut self, state: &State, now_ms: u64) {
        for (id, _) in state.nodes.iter().filter(|(_, node)| node.status == Status::Down) {
            self.recently_down.entry(*id).or_insert((now_ms, now_ms)).1 = now_ms;
        }
    }

    pub(crate) fn set_connected(&mut self, nodes: Vec<NodeId>) {
        self.connected = nodes;
    }

    pub fn was_just_down(&self, node: NodeId) -> bool {
        self.recently_down.contains_key(&node)
    }

    /// Call it regularly on every node. Returns `None` on a follower, and after a pause, when reports may have waited in a buffer.
    pub fn check(&mut self, state: &State, leading: Option<NodeId>, now_ms: u64) -> Option<Findings> {
        if self.pauses.check(now_ms).is_some() || leading.is_none() {
            self.leading_since_ms = now_ms;
        }
        self.on_state(state, now_ms);
        self.recently_down.retain(|_, (_, last_ms)| now_ms - *last_ms < JUST_DOWN_MS);
        self.last_heartbeats.retain(|node, _| state.nodes.contains_key(node));
        let leader = leading.filter(|_| self.pauses.running_ms() > REPORT_LIFETIME_MS)?;
        let mut findings = find_faults(state, &self.reporters(state, now_ms));
        self.find_late_nodes(state, leader, &mut findings.faults, now_ms);
        Some(findings)
    }

    fn find_late_nodes(&mut self, state: &State, leader: NodeId, faults: &mut BTreeMap<NodeId, Fault>, now_ms: u64) {
        let mut comparison = self.compare(state, leader, now_ms);
        comparison.serving.retain(|node| !faults.contains_key(node));
        let running = state.nodes.len() - comparison.stopped.len();
        let mut worse = Vec::new();
        for node in comparison.suspects(|node| (node != leader, state.nodes[&node].incarnation)) {
            let has_successor = || comparison.serving.iter().any(|other| *other != node && self.can_take_over(state, *other));
            let is_minority = || {
                // Nodes that are down only because of this one will return.
                let down = self.recently_down.keys().filter(|down| state.has_status(**down, Status::Down) && !faults.contains_key(*down));
                let returning = down.filter(|down| !comparison.stopped.contains(*down) && comparison.blocking_peers(**down).eq([node]));
                let remaining = comparison.serving.len() - 1 + returning.count();
                2 * remaining > running || running == 2 && remaining == 1
            };
            let may_be_load = comparison.may_be_load(node);
            // Slots are moving back to that peer, which would be just as overloaded with all of them.
            let is_being_relieved = may_be_load && comparison.overloaded.contains(&node) && self.has_peer_just_returned(state, node);
            if !comparison.should_mark_down(node, &worse) || !has_successor() || !is_minority() || is_being_relieved {
                worse.push(node);
            } else if may_be_load && (self.follows_overloaded(state, node, now_ms) || now_ms < self.load_grace_until_ms) {
                // The load came with the rooms, and would go on to their next owner.
                self.load_grace_until_ms = now_ms + LOAD_GRACE_MS;
                worse.push(node);
            } else {
                self.overloaded = may_be_load.then_some(node);
                comparison.serving.remove(&node);
                faults.insert(node, Fault::Links);
            }
        }
        for node in self
            .recently_down
            .keys()
            .filter(|node| state.has_status(**node, Status::Down) && comparison.blocking_peers(**node).next().is_some())
        {
            faults.entry(*node).or_insert(Fault::Links);
        }
    }

    fn has_peer_just_returned(&self, state: &State, node: NodeId) -> bool {
        self.recently_down.keys().any(|other| *other != node && state.has_status(*other, Status::Active))
    }

    /// Whether another node was just marked down under load. That is assumed of a running node that an earlier leader marked down.
    fn follows_overloaded(&self, state: &State, node: NodeId, now_ms: u64) -> bool {
        let mut recent = self.recently_down.iter().filter(|(other, (first_ms, _))| **other != node && now_ms - first_ms < JUST_DOWN_MS);
        recent.any(|(other, (first_ms, _))| {
            self.overloaded == Some(*other) || *first_ms <= self.leading_since_ms && self.is_running(state, *other, now_ms)
        })
    }

    fn compare(&self, state: &State, leader: NodeId, now_ms: u64) -> Comparison {
        let mut comparison = Comparison::default();
        for (id, node) in state.nodes.iter().filter(|(_, node)| node.status != Status::Joining) {
            if node.status != Status::Down {
                comparison.serving.insert(*id);
            }
            // Heartbeats are work too. They are all that a leader with a closed port misses.
            let unanswered_ms = now_ms - self.last_heartbeats.get(id).map_or(0, |heartbeat| heartbeat.at_ms).max(self.leading_since_ms);
            if unanswered_ms > UNANSWERED_MS_MAX / 3 && *id != leader {
                let evidence = Evidence { late_rounds: 0, unanswered_ms, is_disconnected: unanswered_ms >= UNANSWERED_MS_MAX };
                comparison.add(leader, *id, evidence);
            }
        }
        for (from, Reporter { report, .. }) in self.reporters(state, now_ms) {
            comparison.loaded.extend(report.is_loaded.then_some(from));
            comparison.overloaded.extend(report.is_overloaded.then_some(from));
            for late in &report.late {
                let Some(node) = state.nodes.get(&late.node).filter(|_| late.node != from) else { continue };
                let unanswered_ms = if late.incarnation == node.incarnation { late.unanswered_ms } else { 0 };
                comparison.add(from, late.node, Evidence { late_rounds: late.late_rounds, unanswered_ms, is_disconnected: false });
            }
            for to in report.unreachable.iter().filter(|to| **to != from && state.nodes.contains_key(*to)) {
                comparison.add(from, *to, Evidence { late_rounds: 0, unanswered_ms: UNANSWERED_MS_MAX, is_disconnected: true });
            }
        }
        comparison.stopped.extend(state.nodes.keys().filter(|node| !self.is_running(state, **node, now_ms)));
        comparison
    }

    fn is_running(&self, state: &State, node: NodeId, now_ms: u64) -> bool {
        match state.nodes.get(&node).map(|node| node.status) {
            None | Some(Status::Joining) => false,
            Some(Status::Down) => self.has_heartbeat(node, UNANSWERED_MS_MAX, now_ms) || self.connected.contains(&node),
            Some(_) => true,
        }
    }

    /// Goes by the last report, however old, because a faulty leader receives none.
    fn can_take_over(&self, state: &State, node: NodeId) -> bool {
        let report = self.last_heartbeats.get(&node).and_then(|heartbeat| heartbeat.report.as_ref());
        state.has_status(node, Status::Active) && state.nodes[&node].spec.weight > 0 && !report.is_some_and(Report::has_lost_store)
    }

    fn reporters(&self, state: &State, now_ms: u64) -> Reporters<'_> {
        let current = self.last_heartbeats.iter().filter(|(id, _)| self.has_heartbeat(**id, REPORT_LIFETIME_MS, now_ms));
        let reporters = current.filter_map(|(id, heartbeat)| {
            let node = state.nodes.get(id).filter(|node| node.status != Status::Joining && node.incarnation == heartbeat.incarnation)?;
            let report = heartbeat.report.as_ref()?;
            let reporter = Reporter {
                report,
                clock_base_ms: report.wall_ms.wrapping_sub(heartbeat.at_ms).cast_signed(),
                is_down: node.status == Status::Down,
                takes_slots: node.status == Status::Active && node.spec.weight > 0,
            };
            Some((*id, reporter))
        });
        reporters.collect()
    }
}

fn find_faults(state: &State, reporters: &Reporters<'_>) -> Findings {
    let clock_base_ms = majority_clock(reporters);
    let up = || reporters.values().filter(|reporter| !reporter.is_down);
    let is_store_shared = 2 * up().filter(|reporter| reporter.report.store == StoreAccess::Working).count() >= up().count();
    let mut faults = BTreeMap::new();
    for (node, reporter) in reporters {
        if reporter.report.has_lost_store() && is_store_shared || has_slow_store(reporter, reporters) {
            faults.insert(*node, Fault::Store);
        } else if clock_base_ms.is_some_and(|base_ms| base_ms.abs_diff(reporter.clock_base_ms) > CLOCK_SKEW_MS_MAX) {
            faults.insert(*node, Fault::Clock);
        } else if reporter.report.is_log_stalled {
            faults.insert(*node, Fault::Membership);
        }
    }
    let can_take_over = |(node, reporter): (&NodeId, &Reporter<'_>)| {
        reporter.takes_slots && reporter.report.store == StoreAccess::Working && !faults.contains_key(node)
    };
    if !reporters.iter().any(can_take_over) {
        // Nothing is gained by moving slots in either direction.
        faults.retain(|node, fault| state.has_status(*node, Status::Down) && *fault != Fault::Store);
    }
    Findings { faults, clock_base_ms }
}

/// Whether the node's fastest recent store probe was slow, and much slower than every recent probe of half of the nodes that are up.
/// Comparing the two extremes blames no node for being the first to notice that the store is slow for all, or the last to see it recover.
fn has_slow_store(suspect: &Reporter<'_>, reporters: &Reporters<'_>) -> bool {
    let limit_ms = if suspect.is_down { STORE_MS_TO_KEEP_DOWN } else { STORE_MS_TO_MARK_DOWN };
    let Some(slow) = suspect.report.store_latency.filter(|latency| latency.min_ms >= limit_ms) else { return false };
    // An overloaded runtime lengthens or postpones its own probes. That must not move slots, and the rule for late work covers it.
    let is_credible = |report: &Report| suspect.is_down || !report.is_overloaded;
    // The nodes that take over have some slow probes meanwhile, which must not let the suspect return.
    let typical_ms = |latency: StoreLatency| if suspect.is_down { latency.min_ms } else { latency.max_ms };
    let is_faster = |report: &Report| report.store_latency.is_some_and(|latency| typical_ms(latency) <= slow.min_ms / MUCH_WORSE_FACTOR);
    let up = || reporters.values().filter(|reporter| !reporter.is_down).map(|reporter| reporter.report);
    let witnesses = up().filter(|report| report.store == StoreAccess::Working && is_faster(report) && is_credible(report));
    is_credible(suspect.report) && 2 * witnesses.count() >= up().count()
}

fn majority_clock(reporters: &Reporters<'_>) -> Option<i64> {
    let mut bases: Vec<_> = reporters.values().map(|reporter| reporter.clock_base_ms).collect();
    bases.sort_unstable();
    let median = *bases.get(bases.len() / 2)?;
    let agreeing = bases.iter().filter(|base| base.abs_diff(median) <= CLOCK_SKEW_MS_MAX).count();
    (agreeing >= 2 && 2 * agreeing > bases.len()).then_some(median)
}
