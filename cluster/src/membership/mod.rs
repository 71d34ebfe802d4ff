//! The membership protocol. It runs on a dedicated thread, so that chat load cannot delay heartbeats, and reaches other nodes through
//! [`crate::link`]. A single node is a one-member cluster running the same code, with its timers paused until another node joins.
//!
//! 1. **Raft** replicates the [`State`]: the members and each slot's owner. Any node can propose a [`Command`], which is forwarded to the
//!    leader. Up to five nodes vote and the rest are learners.
//! 2. **Activation.** A starting process commits `Activate`, or `Bootstrap` if it creates the cluster. That log index is its incarnation.
//!    A server that owns no slots activates with a weight of 0, and again with its own weight once it serves.
//! 3. **Heartbeats.** Every 50 ms each process sends its incarnation to the leader, or to all voters if no leader is in contact.
//! 4. **Failure detection.** The leader commits `Down` for an incarnation that is silent, if a witness agrees. The timeout is 250 ms
//!    if its connection has closed, and otherwise 1 s. False positives raise the latter, up to 2 s, and it falls again after 30 s without
//!    one. A live node that finds itself marked down activates again.
//! 5. **Slot moves.** The leader commits what [`crate::plan`] computes. `Assign` reassigns a down node's slots at once. Other slots move in
//!    paced batches: the leader commits `BeginMoves`, and the old owner hands over and commits `EndMoves`.
//! 6. **Grants.** Each change of owner and each activation gives the affected slots a grant higher than all earlier ones. The owner derives
//!    its journal epoch from the grant and fences its predecessors, so a wrong `Down` costs a move but never data.
//! 7. **Elections.** A voter stands 260 to 410 ms after its last contact with the leader, or later if it was paused or has just started.
//!    If the leader's connection has closed, one voter stands after 200 to 250 ms. A voter that was just down waits 3 s longer.
//!    The wait grows to almost 8 s when a replaced leader proves to be alive or elections keep failing.
//! 8. **Quorum loss.** A node without a majority commits nothing. It keeps serving its slots unless a new owner fences them.
//! 9. **Fitness.** The leader also commits `Down` for a running node that cannot serve, as [`crate::fitness`] decides. An unfit
//!    leader resigns.
//! 10. **Quiet learners.** In a healthy cluster of four or more, a learner sends a heartbeat every 250 ms, and may be silent for 1.2 s
//!     while its connection is open.
//! 11. **Removal.** A stopped voter keeps its vote unless a learner can take it, or it stays down for two minutes while three nodes are
//!     active. The leader takes the vote before it commits `Remove`.

mod activation;
mod election;
mod fitness;
mod frame;
mod handler;
mod heartbeat;
mod leader;
mod metrics;
mod network;
mod pacer;
mod peers;
mod probes;
mod propose;
mod quiet;
mod quorum;
mod removal;
mod resign;
mod start;
mod status;
mod thread;
mod ticks;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::SystemTime;

use openraft::Raft;
use parking_lot::Mutex;
use schema::SlotId;
use schema::level::Capability;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::detector::Detector;
use crate::link::Mesh;
use crate::plan::Outages;
use crate::raft::{Drains, TypeConfig};
use crate::ring::{NodeId, Ring};
use crate::state::{Command, MembershipStatus, Outcome, Refusal, Spec, State, Status};
use election::ElectionBackoff;
use fitness::Fitness;
use heartbeat::HeartbeatTarget;
use quiet::Quiet;
use quorum::Quorum;

pub use crate::raft::Identity;
pub use start::{Config, FOUNDER, RaftStorage};
pub use status::ClusterStatus;

/// Silences openraft, which logs every step and treats each failed connection as an error. This module logs the events that matter.
pub const OPENRAFT_LOG_FILTER: (&str, &str) = ("openraft", "off");

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    File(#[from] crate::raft::Error),
    #[error("the cluster has no quorum: a majority of voters must be reachable")]
    Unavailable,
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("cluster membership stopped on this node: {0}")]
    Stopped(String),
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Membership {
    inner: Arc<Inner>,
}

struct Inner {
    identity: Identity,
    spec: Mutex<Spec>,
    /// The highest grant that the store had seen when this process started.
    grant_floor: u64,
    raft: Raft<TypeConfig>,
    state: watch::Receiver<Arc<State>>,
    mesh: Arc<Mesh>,
    runtime: Handle,
    detector: Arc<Mutex<Detector>>,
    heartbeat_target: Mutex<HeartbeatTarget>,
    quorum: Arc<Quorum>,
    fitness: Arc<Fitness>,
    quiet: Arc<Quiet>,
    /// While set, this leader sends no appends.
    is_resigning: Arc<AtomicBool>,
    /// While set, this node does not stand for election.
    is_abstaining: AtomicBool,
    /// Once set, this process does not activate again.
    is_retiring: AtomicBool,
    /// The voters whose removal this leader has deferred, with their incarnations.
    leaving: Mutex<BTreeMap<NodeId, u64>>,
    outages: Mutex<Outages>,
    drains: Drains,
    /// The log index of the last activation that ended a drain. A later drain is still in force.
    undrained_at: AtomicU64,
    /// While set, this process activates with a weight of 0, because it cannot serve a slot yet.
    is_starting: watch::Sender<bool>,
    /// The highest commit index that a leader has reported to this process, or 0.
    leader_commit: AtomicU64,
    no_quorum: watch::Sender<Option<SystemTime>>,
    /// The current leader. Watching openraft's metrics instead would wake a task on every heartbeat.
    leader: watch::Sender<Option<NodeId>>,
    election_backoff: Mutex<ElectionBackoff>,
    started: Instant,
    /// Pauses the timers of the membership tasks, and openraft's ticker.
    is_dormant: watch::Sender<bool>,
    /// Slows the timers down, and pauses openraft's ticker, which has no effect on a learner.
    is_quiet: watch::Sender<bool>,
    /// This process's incarnation, or 0 until the cluster has registered it.
    incarnation: AtomicU64,
    tasks: Mutex<Vec<JoinHandle<()>>>,
    writer_task: Mutex<Option<JoinHandle<()>>>,
}

impl Membership {
    pub fn node(&self) -> NodeId {
        self.inner.identity.node
    }

    pub fn state(&self) -> Arc<State> {
        self.inner.state.borrow().clone()
    }

    pub fn watch(&self) -> watch::Receiver<Arc<State>> {
        self.inner.state.clone()
    }

    /// Commits `Activate` unless this process is already registered, and waits until the local state has applied it. Retries while the
    /// cluster is unavailable. Errors: the activation was rejected, as for a removed node, or membership has stopped on this node.
    pub async fn wait_until_active(&self) -> Result<(), Error> {
        let mut state = self.watch();
        loop {
            if self.incarnation() > 0 && state.borrow_and_update().version >= self.incarnation() {
                return Ok(());
            }
            match self.commit_activation().await {
                // Do not activate again while waiting: each activation is a new incarnation, so a lagging node would never catch up.
                Ok(()) => {
                    let applied = state.wait_for(|state| state.version >= self.incarnation()).await;
                    return applied.map(drop).map_err(|_| Error::Stopped("the membership thread exited".into()));
                }
                Err(Error::Unavailable) => tracing::warn!(
                    "waiting for the cluster: a majority of voters must be running and reachable in both directions, and this \
                     node must still be a member; if the nodes' addresses have changed, set cluster.join to the new ones"
                ),
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns a ring that tracks the state while membership runs. Call it in a Tokio runtime, after [`Self::wait_until_active`]. The ring
    /// reports no table changes; use [`Self::watch`] to act on them.
    pub fn ring(&self) -> Arc<Ring> {
        let mut state = self.watch();
        let ring = Arc::new(Ring::new(self.node(), state.borrow_and_update().table()));
        let weak_ring = Arc::downgrade(&ring);
        tokio::spawn(async move {
            while state.changed().await.is_ok() {
                let Some(ring) = weak_ring.upgrade() else { return };
                ring.update(state.borrow_and_update().table());
            }
        });
        ring
    }

    pub async fn drain(&self, node: NodeId) -> Result<(), Error> {
        self.commit(Command::Drain { node }).await
    }

    /// Makes this node eligible for slots again after a drain.
    pub async fn activate(&self) -> Result<(), Error> {
        self.commit_activation().await
    }

    /// Completes a move after the owner has handed the slot over.
    pub async fn end_move(&self, slot: SlotId, to: NodeId) -> Result<(), Error> {
        self.end_moves(vec![(slot, to)]).await
    }
    /// Completes several moves in one entry. It is rejected only if none of them is in flight.
    pub async fn end_moves(&self, moves: Vec<(SlotId, NodeId)>) -> Result<(), Error> {
        self.commit(Command::EndMoves { moves }).await
    }

    /// Commits the fingerprint of this node's new certificate. The previous one stays trusted until the next change.
    pub(crate) async fn renew_fingerprint(&self, fingerprint: [u8; 32]) -> Result<(), Error> {
        // Update the spec first, so that a concurrent reactivation also carries the new fingerprint.
        self.inner.spec.lock().fingerprint = fingerprint;
        self.commit(Command::Renew { node: self.node(), fingerprint }).await
    }

    /// Sets the maximum number of moves in flight. 0 pauses moves.
    pub async fn set_moves_in_flight(&self, moves_in_flight: u16) -> Result<(), Error> {
        self.commit(Command::SetMoveLimit { moves_in_flight }).await
    }

    /// Requests a grant above the store's `epoch` for a local slot. Returns `false` if the slot has moved or already has such a grant.
    pub async fn raise_grant(&self, slot: SlotId, epoch: u64) -> Result<bool, Error> {
        let state = self.state();
        let highest_grant = epoch >> 16;
        if state.slot(slot).is_none_or(|placement| placement.owner != self.node() || placement.grant > highest_grant) {
            return Ok(false);
        }
        match self.commit(Command::RaiseGrant { slot, owner: self.node(), highest_grant }).await {
            Ok(()) => Ok(true),
            Err(Error::Refused(Refusal::Stale)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    async fn commit(&self, command: Command) -> Result<(), Error> {
        match self.propose(command).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    fn incarnation(&self) -> u64 {
        self.inner.incarnation.load(Ordering::Acquire)
    }

    fn now_ms(&self) -> u64 {
        self.inner.started.elapsed().as_millis() as u64
    }

    /// Whether the state marks this running process as down.
    fn is_marked_down(&self, state: &State) -> bool {
        let local = state.nodes.get(&self.node());
        local.is_some_and(|node| node.status == Status::Down && node.incarnation == self.incarnation())
    }

    /// The node's status according to the local state. `Removed` is definitive even if that state is stale.
    pub fn membership_status(&self, node: NodeId) -> MembershipStatus {
        self.state().membership_status(node)
    }
    pub fn identity(&self) -> Identity {
        self.inner.identity
    }

    /// Waits until Raft has stopped on this node, as it does for good after a failed write. Only a restart helps.
    pub async fn stopped(&self) -> Error {
        let mut role = self.inner.raft.server_metrics();
        while role.changed().await.is_ok() {}
        self.check_running().err().unwrap_or_else(|| Error::Stopped("the membership thread exited".into()))
    }

    pub fn check_running(&self) -> Result<(), Error> {
        self.inner.raft.metrics().borrow().running_state.clone().map_err(|fatal| Error::Stopped(fatal.to_string()))
    }

    /// Awaits a check that must pass before the transport connects to any node. Meanwhile this node does not stand for election.
    pub(crate) async fn before_connecting<T>(&self, check: impl Future<Output = T>) -> T {
        self.inner.is_abstaining.store(true, Ordering::Relaxed);
        // Once Raft responds, it has published the members' addresses.
        _ = self.inner.raft.is_initialized().await;
        // The check may discover addresses before `track_cluster` has run.
        self.inner.mesh.set_peers(&self.addresses());
        let result = check.await;
        *self.inner.election_backoff.lock() = ElectionBackoff::new(self.now_ms());
        self.inner.is_abstaining.store(false, Ordering::Relaxed);
        self.addresses().into_keys().for_each(|node| self.inner.mesh.redial_now(node));
        result
    }

    /// The release name that this node advertises.
    pub(crate) fn release(&self) -> String {
        self.inner.spec.lock().release.clone()
    }

    /// Whether `release` is too old to run beside this node. A node that does not advertise the current release accepts any.
    pub(crate) fn is_outdated(&self, release: &str) -> bool {
        Capability::CURRENT.is_in(&self.release()) && !Capability::PREVIOUS.is_in(release)
    }

    /// A member whose last registered release is too old to run beside this node. It may be stopped.
    pub fn outdated_member(&self) -> Option<NodeId> {
        self.state().nodes.iter().find(|(_, node)| self.is_outdated(&node.spec.release)).map(|(id, _)| *id)
    }

    /// Whether a process with that node's ID answers on this node's connection to it.
    pub(crate) fn is_connected_to(&self, node: NodeId) -> bool {
        self.inner.mesh.connected_nodes().contains(&node)
    }

    /// Stops this node's participation without leaving the cluster. Committed state stays on disk.
    pub async fn stop(&self) {
        let tasks = std::mem::take(&mut *self.inner.tasks.lock());
        for task in tasks {
            task.abort();
            let _ = task.await;
        }
        self.inner.mesh.set_peers(&BTreeMap::new());
        let _ = self.inner.raft.shutdown().await;
        let writer_task = self.inner.writer_task.lock().take();
        if let Some(writer_task) = writer_task {
            let _ = writer_task.await;
        }
    }
}
