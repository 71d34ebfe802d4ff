//! Tracks whether the cluster has a quorum. The leader counts acknowledgements, and each of its appends carries the time since the last
//! majority. Losing the quorum does not change which node serves a slot.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use openraft::ServerState;
use schema::timing::PauseDetector;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Membership;
use crate::plan::{QuorumRisk, quorum_risk};
use crate::ring::NodeId;

/// Long enough for an election or two. Shorter outages are not reported.
pub(crate) const QUORUM_TIMEOUT_MS: u64 = 1_000;
/// An acknowledgement that is this recent shows that the majority is running.
const ACKNOWLEDGED_MS: u64 = 300;
const CHECK_INTERVAL_MS: u64 = 50;
/// After a local pause this long, the node observes a full timeout before it reports a loss.
const CHECK_GAP_MAX_MS: u64 = 500;
/// How often the warning is repeated while there is no quorum.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The time, on the local clock, at which a majority of voters last acknowledged the leader.
pub struct Quorum {
    started: Instant,
    acknowledged_ms: AtomicU64,
}

impl Quorum {
    pub fn new() -> Self {
        Self { started: Instant::now(), acknowledged_ms: 0.into() }
    }

    pub fn record(&self, ago_ms: u64) {
        self.acknowledged_ms.fetch_max(self.now_ms().saturating_sub(ago_ms), Ordering::AcqRel);
    }

    pub fn age_ms(&self) -> u64 {
        self.now_ms() - self.acknowledged_ms.load(Ordering::Acquire).min(self.now_ms())
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}

impl Membership {
    /// When the quorum was lost, as far as this node knows. `None` while there is one.
    pub fn no_quorum_since(&self) -> Option<SystemTime> {
        *self.inner.no_quorum.borrow()
    }

    pub fn watch_quorum(&self) -> watch::Receiver<Option<SystemTime>> {
        self.inner.no_quorum.subscribe()
    }

    /// Whether one more failure would lose the quorum. `None` also once it is lost.
    pub fn quorum_risk(&self) -> Option<QuorumRisk> {
        let status = self.status();
        if status.no_quorum_since.is_some() {
            return None;
        }
        let absent = self.absent_members();
        // A process drains before a clean stop.
        let drained = status.state.nodes.iter().filter(|(id, node)| self.inner.drains.last_of(**id) > node.incarnation);
        let restarting = drained.map(|(id, _)| *id).filter(|id| !absent.contains(id)).collect();
        quorum_risk(&status.state, &status.voters, &restarting)
    }

    pub(super) fn has_recent_quorum(&self) -> bool {
        self.inner.quorum.age_ms() <= ACKNOWLEDGED_MS
    }

    pub(super) fn absent_members(&self) -> BTreeSet<NodeId> {
        self.inner.outages.lock().absent(self.now_ms())
    }

    pub(super) async fn monitor_quorum(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        let mut pauses = PauseDetector::<CHECK_GAP_MAX_MS>::new(self.now_ms());
        let mut last_warning = Instant::now();
        loop {
            ticks.tick().await;
            pauses.check(self.now_ms());
            self.record_own_quorum();
            let ago_ms = self.inner.quorum.age_ms();
            let timeout_ms = QUORUM_TIMEOUT_MS + self.inner.fitness.allowance_ms();
            let is_lost = ago_ms > timeout_ms && pauses.running_ms() > QUORUM_TIMEOUT_MS;
            match (is_lost, self.no_quorum_since()) {
                (true, None) => {
                    let since = SystemTime::now() - Duration::from_millis(ago_ms);
                    self.inner.no_quorum.send_replace(Some(since));
                    last_warning = Instant::now();
                    self.warn_quorum_lost(ago_ms);
                }
                (true, Some(_)) if last_warning.elapsed() >= WARNING_INTERVAL => {
                    last_warning = Instant::now();
                    self.warn_quorum_lost(ago_ms);
                }
                (false, Some(_)) => {
                    self.inner.no_quorum.send_replace(None);
                    tracing::info!("quorum restored");
                }
                _ => {}
            }
        }
    }

    /// On the leader, records its own count of acknowledgements. A single voter always has a quorum.
    fn record_own_quorum(&self) {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow();
        if let (ServerState::Leader, Some(ago_ms)) = (metrics.state, metrics.millis_since_quorum_ack) {
            self.inner.quorum.record(ago_ms);
        }
    }

    fn warn_quorum_lost(&self, ago_ms: u64) {
        let connected = self.inner.mesh.connected_nodes();
        let away: Vec<_> = self.other_voters().into_iter().filter(|node| !connected.contains(node)).map(|node| node.0).collect();
        tracing::warn!(
            seconds = ago_ms / 1_000,
            ?away,
            "no quorum: cannot reach a majority of voters; this node keeps serving its slots, but no slots can move"
        );
    }
}
