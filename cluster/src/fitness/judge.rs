//! Pure. Compares the nodes' reports and finds the fewest nodes without which the rest can serve.

use std::collections::{BTreeMap, BTreeSet};

use schema::timing::PauseDetector;

use super::monitor::{Report, StoreAccess};
use super::{CHECK_GAP_MAX_MS, CLOCK_SKEW_MS_MAX, Fault};
use crate::ring::NodeId;
use crate::state::{State, Status};

/// Shorter than the monitor's redial time, so that a dead node's last report expires before others report that node.
const REPORT_LIFETIME_MS: u64 = 400;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Nodes that must go down or stay down.
    pub faults: BTreeMap<NodeId, Fault>,
    /// The majority's Unix time minus this node's uptime, in milliseconds. `None` without two clocks that agree.
    pub clock_base_ms: Option<i64>,
}

#[derive(Debug, Default)]
pub struct Judge {
    heard: BTreeMap<NodeId, Heard>,
    pauses: PauseDetector<CHECK_GAP_MAX_MS>,
}

#[derive(Debug)]
struct Heard {
    at_ms: u64,
    incarnation: u64,
    report: Option<Report>,
}

/// A node with a current report.
struct Reporter<'a> {
    report: &'a Report,
    clock_base_ms: i64,
    incarnation: u64,
    is_down: bool,
    takes_slots: bool,
}

type Reporters<'a> = BTreeMap<NodeId, Reporter<'a>>;

impl Judge {
    /// Records a heartbeat, also this node's own.
    pub fn on_heartbeat(&mut self, node: NodeId, incarnation: u64, report: Option<Report>, now_ms: u64) {
        self.heard.insert(node, Heard { at_ms: now_ms, incarnation, report });
    }

    pub fn has_heard(&self, node: NodeId, within_ms: u64, now_ms: u64) -> bool {
        self.heard.get(&node).is_some_and(|heard| now_ms.saturating_sub(heard.at_ms) <= within_ms)
    }

    /// Call it regularly on every node. Returns `None` on a follower, and after a pause, when reports may have waited in a buffer.
    pub fn check(&mut self, state: &State, leading: Option<NodeId>, now_ms: u64) -> Option<Findings> {
        self.pauses.check(now_ms);
        self.heard.retain(|node, _| state.nodes.contains_key(node));
        let leader = leading.filter(|_| self.pauses.running_ms() > REPORT_LIFETIME_MS)?;
        Some(find_faults(state, &self.reporters(state, now_ms), leader))
    }

    fn reporters(&self, state: &State, now_ms: u64) -> Reporters<'_> {
        let current = self.heard.iter().filter(|(id, _)| self.has_heard(**id, REPORT_LIFETIME_MS, now_ms));
        let reporters = current.filter_map(|(id, heard)| {
            let node = state.nodes.get(id).filter(|node| node.status != Status::Joining && node.incarnation == heard.incarnation)?;
            let report = heard.report.as_ref()?;
            let reporter = Reporter {
                report,
                clock_base_ms: report.wall_ms.wrapping_sub(heard.at_ms).cast_signed(),
                incarnation: node.incarnation,
                is_down: node.status == Status::Down,
                takes_slots: node.status == Status::Active && node.spec.weight > 0,
            };
            Some((*id, reporter))
        });
        reporters.collect()
    }
}

fn find_faults(state: &State, reporters: &Reporters<'_>, leader: NodeId) -> Findings {
    let clock_base_ms = majority_clock(reporters);
    let up = || reporters.values().filter(|reporter| !reporter.is_down);
    let is_store_shared = 2 * up().filter(|reporter| reporter.report.store == StoreAccess::Working).count() >= up().count();
    let mut faults = BTreeMap::new();
    for (node, reporter) in reporters {
        if reporter.report.has_lost_store() && is_store_shared {
            faults.insert(*node, Fault::Store);
        } else if clock_base_ms.is_some_and(|base_ms| base_ms.abs_diff(reporter.clock_base_ms) > CLOCK_SKEW_MS_MAX) {
            faults.insert(*node, Fault::Clock);
        } else if reporter.report.is_log_stalled {
            faults.insert(*node, Fault::Membership);
        }
    }
    find_link_faults(reporters, leader, &mut faults);
    let can_take_over = |(node, reporter): (&NodeId, &Reporter<'_>)| {
        reporter.takes_slots && reporter.report.store == StoreAccess::Working && !faults.contains_key(node)
    };
    if !reporters.iter().any(can_take_over) {
        // Nothing is gained by moving slots in either direction.
        faults.retain(|node, fault| state.has_status(*node, Status::Down) && *fault != Fault::Store);
    }
    Findings { faults, clock_base_ms }
}

fn majority_clock(reporters: &Reporters<'_>) -> Option<i64> {
    let mut bases: Vec<_> = reporters.values().map(|reporter| reporter.clock_base_ms).collect();
    bases.sort_unstable();
    let median = *bases.get(bases.len() / 2)?;
    let agreeing = bases.iter().filter(|base| base.abs_diff(median) <= CLOCK_SKEW_MS_MAX).count();
    (agreeing >= 2 && 2 * agreeing > bases.len()).then_some(median)
}

/// Blames one end of each broken link, until the serving nodes are fully connected.
fn find_link_faults(reporters: &Reporters<'_>, leader: NodeId, faults: &mut BTreeMap<NodeId, Fault>) {
    let broken = reporters.iter().flat_map(|(from, reporter)| reporter.report.unreachable.iter().map(move |to| (*from, *to)));
    let broken: Vec<_> = broken.filter(|(from, to)| from != to && reporters.contains_key(to)).collect();
    // Links to nodes that are already down count too, so that one node which loses its links one by one does not oust all the others.
    let mut partners: BTreeMap<NodeId, BTreeSet<NodeId>> = BTreeMap::new();
    let mut complaints: BTreeMap<NodeId, usize> = BTreeMap::new();
    for (from, to) in &broken {
        partners.entry(*from).or_default().insert(*to);
        partners.entry(*to).or_default().insert(*from);
        *complaints.entry(*to).or_default() += 1;
    }
    let mut suspects: Vec<_> = partners.keys().copied().collect();
    suspects.sort_by_key(|node| {
        let reporter = &reporters[node];
        (reporter.is_down, partners[node].len(), complaints.get(node), *node != leader, reporter.incarnation)
    });
    // The least suspect nodes stay, and each later one goes if it has a broken link to one that stays.
    let mut serving = BTreeSet::new();
    for node in suspects {
        if faults.contains_key(&node) {
            continue;
        }
        if !partners[&node].is_disjoint(&serving) {
            faults.insert(node, Fault::Links);
        } else if !reporters[&node].is_down {
            serving.insert(node);
        }
    }
}
