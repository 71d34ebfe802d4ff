//! Feeds the decisions in [`crate::fitness`] and publishes this node's fitness.

use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Membership;
use super::frame::Notice;
use crate::fitness::{CLOCK_SKEW_MS_MAX, Environment, Fault, Findings, Judge, Monitor, Observation, Report, Standing};
use crate::link::Mesh;
use crate::ring::NodeId;
use crate::state::{State, Status};

const NOTICE_LIFETIME_MS: u64 = 1_000;
/// A node that is merely slow hears from the leader within this time.
const ISOLATION_MS: u64 = 2_000;

/// This node's part in the fitness protocol. The Raft network shares it, to attach a notice to each append.
pub(super) struct Fitness {
    started: Instant,
    core: Mutex<Core>,
    pub chat: Mutex<Weak<Mesh>>,
    unfit: watch::Sender<Option<Fault>>,
}

#[derive(Default)]
struct Core {
    environment: Option<Arc<dyn Environment>>,
    monitor: Monitor,
    report: Report,
    judge: Judge,
    findings: Findings,
    /// The leader's last notice to this node, and when it arrived.
    notice: Option<(Notice, u64)>,
    /// The majority's last known time and when it arrived, if this node's clock disagreed with it.
    dispute: Option<(u64, u64)>,
    standing: Standing,
    /// An incarnation of this node that is known to be marked down, although the local state may not show it.
    excluded_incarnation: Option<u64>,
}

impl Core {
    fn reaches_store(&self) -> bool {
        self.environment.as_ref().is_none_or(|environment| environment.reaches_store())
    }

    fn wall_ms(&self) -> u64 {
        match &self.environment {
            Some(environment) => environment.wall_ms(),
            None => SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64,
        }
    }

    fn notice_for(&self, node: NodeId, now_ms: u64) -> Notice {
        let wall_ms = self.findings.clock_base_ms.map(|base_ms| now_ms.wrapping_add_signed(base_ms));
        Notice { fault: self.findings.faults.get(&node).copied(), wall_ms, is_quiet: false }
    }

    fn set_notice(&mut self, notice: Notice, now_ms: u64) {
        self.notice = Some((notice, now_ms));
        if let Some(wall_ms) = notice.wall_ms {
            self.dispute = (wall_ms.abs_diff(self.wall_ms()) > CLOCK_SKEW_MS_MAX).then_some((wall_ms, now_ms));
        }
    }

    fn is_clock_disputed(&self, now_ms: u64) -> bool {
        self.dispute.is_some_and(|(wall_ms, at_ms)| wall_ms.saturating_add(now_ms - at_ms).abs_diff(self.wall_ms()) > CLOCK_SKEW_MS_MAX)
    }

    fn current_notice(&self, now_ms: u64) -> Option<(Notice, u64)> {
        self.notice.filter(|(notice, at_ms)| now_ms.saturating_sub(*at_ms) <= NOTICE_LIFETIME_MS + notice.allowance_ms())
    }
}

impl Fitness {
    pub fn new() -> Self {
        Self { started: Instant::now(), core: Mutex::default(), chat: Mutex::default(), unfit: watch::Sender::new(None) }
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub fn on_heartbeat(&self, node: NodeId, incarnation: u64, report: Option<Report>) {
        self.core.lock().judge.on_heartbeat(node, incarnation, report, self.now_ms());
    }

    pub(crate) fn has_heartbeat(&self, node: NodeId, timeout_ms: u64) -> bool {
        self.core.lock().judge.has_heartbeat(node, timeout_ms, self.now_ms())
    }

    pub fn on_state(&self, state: &State) {
        self.core.lock().judge.on_state(state, self.now_ms());
    }

    pub fn was_just_down(&self, node: NodeId) -> bool {
        self.core.lock().judge.was_just_down(node)
    }

    pub fn reaches_store(&self) -> bool {
        self.core.lock().reaches_store()
    }

    /// On the leader, the nodes that must go down or stay down.
    pub fn faults(&self) -> Vec<(NodeId, Fault)> {
        self.core.lock().findings.faults.iter().map(|(node, fault)| (*node, *fault)).collect()
    }

    pub(crate) fn notice_for(&self, node: NodeId) -> Notice {
        self.core.lock().notice_for(node, self.now_ms())
    }

    /// The allowance of the last notice.
    pub(crate) fn allowance_ms(&self) -> u64 {
        self.core.lock().notice.map_or(0, |(notice, _)| notice.allowance_ms())
    }

    pub fn on_append_started(&self, notice: Notice) {
        let mut core = self.core.lock();
        let now_ms = self.now_ms();
        core.set_notice(notice, now_ms);
        core.monitor.on_append_started(now_ms);
    }

    pub fn on_append_completed(&self) {
        self.core.lock().monitor.on_append_completed();
    }
}

impl Membership {
    /// Until this is called, the node reports a working store and the system's time.
    pub fn set_environment(&self, environment: Arc<dyn Environment>) {
        self.inner.fitness.core.lock().environment = Some(environment);
    }

    /// Records how long a read of the store took, whatever its result. All nodes must read the same row, about once a second.
    pub fn on_store_probe(&self, latency: Duration) {
        self.inner.fitness.core.lock().monitor.on_store_probe(latency.as_millis() as u64);
    }

    /// Why this node must not serve clients, or `None` while it is fit.
    pub fn watch_fitness(&self) -> watch::Receiver<Option<Fault>> {
        self.inner.fitness.unfit.subscribe()
    }

    /// The current Unix time in milliseconds according to the majority of nodes. `None` unless clocks were compared just now.
    pub fn cluster_time_ms(&self) -> Option<u64> {
        let fitness = &self.inner.fitness;
        let core = fitness.core.lock();
        let now_ms = fitness.now_ms();
        let (notice, at_ms) = core.current_notice(now_ms)?;
        Some(notice.wall_ms?.saturating_add(now_ms - at_ms))
    }

    /// Whether this node's clock disagreed with the majority's at their last comparison, and has not been corrected.
    pub fn is_clock_disputed(&self) -> bool {
        let core = self.inner.fitness.core.lock();
        core.is_clock_disputed(self.inner.fitness.now_ms())
    }

    /// Records evidence from outside Raft that the cluster has marked `incarnation` of this node as down. Without it, a node that no
    /// leader reaches must assume that the other nodes have stopped, and keeps serving.
    pub fn on_excluded(&self, incarnation: u64) {
        self.inner.fitness.core.lock().excluded_incarnation = Some(incarnation);
    }
}

impl Membership {
    /// Runs before each heartbeat, so that its report is current. Returns that report.
    pub(super) fn check_fitness(&self) -> Report {
        self.update_findings(&self.state());
        self.check_standing();
        self.inner.fitness.core.lock().report.clone()
    }

    fn update_findings(&self, state: &State) {
        let local = self.node();
        let fitness = &self.inner.fitness;
        let mut connected = self.inner.mesh.connected_nodes();
        connected.sort_unstable();
        let (late, unreachable) = self.check_work(state, &connected);
        let is_loaded = self.inner.mesh.quiet_links().is_loaded();
        let is_overloaded = self.inner.mesh.quiet_links().is_overloaded();
        let leading = (self.is_leader() && self.no_quorum_since().is_none()).then_some(local);

        let core = &mut *fitness.core.lock();
        let now_ms = fitness.now_ms();
        let reaches_store = core.reaches_store();
        let wall_ms = core.wall_ms();
        core.report = Report { late, unreachable, is_loaded, is_overloaded, ..core.monitor.check(reaches_store, wall_ms, now_ms) };
        core.judge.on_heartbeat(local, self.incarnation(), Some(core.report.clone()), now_ms);
        core.judge.set_connected(connected);
        match core.judge.check(state, leading, now_ms) {
            Some(findings) => {
                core.findings = findings;
                let notice = core.notice_for(local, now_ms);
                core.set_notice(notice, now_ms);
            }
            None if leading.is_none() => core.findings = Findings::default(),
            // This leader was paused. Its faults stand until it has new reports, but its monotonic clock may have stood still.
            None => core.findings.clock_base_ms = None,
        }
    }

    /// Publishes this node's fitness. Returns whether the node is marked down and may activate now.
    pub(super) fn check_standing(&self) -> bool {
        let fitness = &self.inner.fitness;
        let (may_activate, unfit) = {
            let mut core = fitness.core.lock();
            let now_ms = fitness.now_ms();
            let seen = self.observe(&core, now_ms);
            (core.standing.check(seen, now_ms), core.standing.unfit())
        };
        if fitness.unfit.send_if_modified(|published| std::mem::replace(published, unfit) != unfit) {
            super::metrics::metrics().record_fitness(unfit);
            match unfit {
                Some(fault) => tracing::error!(reason = fault.label(), "node is unfit: {fault}"),
                None => tracing::info!("node is fit again"),
            }
        }
        may_activate
    }

    fn observe(&self, core: &Core, now_ms: u64) -> Observation {
        let state = self.state();
        let notice = core.current_notice(now_ms).map(|(notice, _)| notice);
        let is_isolated = self.no_quorum_since().is_some() && self.inner.quorum.age_ms() > ISOLATION_MS;
        // Without peers and store a node can learn nothing, but it cannot serve either.
        let is_alone = is_isolated && core.report.has_lost_store() && self.inner.mesh.connected_nodes().is_empty();
        let is_excluded = is_alone || core.excluded_incarnation == Some(self.incarnation());
        let fault = notice.and_then(|notice| notice.fault).or((is_excluded && is_isolated).then_some(Fault::Membership));
        Observation {
            is_down: is_excluded || self.is_marked_down(&state),
            fault,
            has_findings: notice.is_some(),
            reaches_store: core.reaches_store(),
            is_clock_disputed: core.is_clock_disputed(now_ms),
            is_needed: !state.nodes.values().any(|node| node.status == Status::Active),
        }
    }
}
