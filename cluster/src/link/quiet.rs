//! Lets idle connections rest, so that a node's idle traffic does not grow with the number of its peers.
//!
//! A connection is either watched or allowed to rest. A watched connection is pinged whenever it is silent, and both ends time it out. A
//! resting one has no timer at either end. The dialling side ends the rest when it sends anything, and rests again once a pong or
//! a response has confirmed it all. Both ends derive the policy from the cluster state; if they disagree for 2 s, the connection is
//! merely reset.
//!
//! The policy also says whether the peer's cluster lane is connected. That lane has its own thread, so a peer that answers there but is
//! silent on the chat lane is busy. A reset would add to its work. The same holds if this node's own runtime has stalled.

use std::collections::{BTreeSet, HashMap};
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::frame::Lane;
use crate::NodeId;
use crate::fitness::WorkLog;
use crate::recovery::{Recovery, Work};

/// How many times longer the chat lane waits for a peer whose cluster lane is connected.
const BUSY_PEER_FACTOR: u32 = 5;
/// A handshake that takes longer is waiting for its peer, and gives up its place in the recovery window.
const HANDSHAKE_TURN: Duration = Duration::from_millis(250);

/// The policy for each peer, shared by a node's meshes and its listener. At first every connection is watched.
#[derive(Clone, Default)]
pub struct QuietLinks(Arc<Inner>);

#[derive(Default)]
struct Inner {
    /// Entries are never removed, so their channels stay open.
    policies: Mutex<HashMap<NodeId, watch::Sender<Policy>>>,
    cluster_lane_lost: Notify,
    /// Applies to the chat lane only, because the cluster lane has its own thread.
    recovery: OnceLock<Arc<Recovery>>,
    work: Mutex<WorkLog>,
    started: OnceLock<Instant>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    /// `None` while the connections may rest.
    watched_since: Option<Instant>,
    /// The number of requested probes, by lane.
    probes: [u64; 2],
    cluster_lane_up_since: Option<Instant>,
}

impl Default for Policy {
    fn default() -> Self {
        Self { watched_since: Some(Instant::now()), probes: [0; 2], cluster_lane_up_since: None }
    }
}

impl Policy {
    pub(crate) fn may_rest(&self) -> bool {
        self.watched_since.is_none()
    }

    pub fn probes(&self, lane: Lane) -> u64 {
        self.probes[lane as usize]
    }

    /// The factor by which the lane's timeouts are extended. A cluster lane that reconnected during the silence points to a network fault,
    /// which may have broken this connection too.
    pub(crate) fn timeout_factor(&self, lane: Lane, silent_since: Instant) -> u32 {
        let is_peer_busy = self.cluster_lane_up_since.is_some_and(|up_since| up_since <= silent_since);
        if lane == Lane::Chat && is_peer_busy { BUSY_PEER_FACTOR } else { 1 }
    }
}

impl QuietLinks {
    /// Subjects the chat lane to the recovery window and the runtime's delay. Later calls have no effect.
    pub fn set_recovery(&self, recovery: Arc<Recovery>) {
        self.0.recovery.get_or_init(|| recovery);
    }

    fn recovery(&self, lane: Lane) -> Option<&Recovery> {
        self.0.recovery.get().filter(|_| lane == Lane::Chat).map(Arc::as_ref)
    }

    /// Starts a dial's handshake when it is its turn. The accepting side never waits, because the dial holds a place meanwhile.
    pub(super) async fn pace<T>(&self, lane: Lane, handshake: impl Future<Output = T>) -> T {
        let mut handshake = pin!(handshake);
        if let Some(recovery) = self.recovery(lane) {
            let _permit = recovery.admit(Work::Handshake, 1).await;
            if let Ok(result) = timeout(HANDSHAKE_TURN, &mut handshake).await {
                return result;
            }
        }
        handshake.await
    }

    pub(crate) fn has_stalled(&self) -> bool {
        self.0.recovery.get().is_some_and(|recovery| recovery.has_stalled())
    }

    pub(crate) fn is_loaded(&self) -> bool {
        self.0.recovery.get().is_some_and(|recovery| recovery.is_loaded())
    }

    pub(crate) fn is_overloaded(&self) -> bool {
        self.0.recovery.get().is_some_and(|recovery| recovery.is_overloaded())
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.0.started.get_or_init(Instant::now).elapsed().as_millis() as u64
    }

    /// `change` also gets the log's current time.
    pub(crate) fn work<T>(&self, change: impl FnOnce(&mut WorkLog, u64) -> T) -> T {
        change(&mut self.0.work.lock(), self.now_ms())
    }

    /// The factor by which this node's own delay extends the lane's timeouts.
    pub(super) fn own_timeout_factor(&self, lane: Lane) -> u32 {
        if lane == Lane::Chat && self.has_stalled() { BUSY_PEER_FACTOR } else { 1 }
    }

    /// Lets the connections with `nodes` rest, and watches all others.
    pub(crate) fn set_resting(&self, nodes: &BTreeSet<NodeId>) {
        let mut policies = self.0.policies.lock();
        for node in nodes {
            policies.entry(*node).or_default();
        }
        for (node, policy) in policies.iter() {
            let may_rest = nodes.contains(node);
            if policy.borrow().may_rest() != may_rest {
                policy.send_modify(|policy| policy.watched_since = (!may_rest).then(Instant::now));
            }
        }
    }

    /// Makes a resting connection to `node` send one ping, and close if there is no answer.
    pub(crate) fn probe(&self, node: NodeId, lane: Lane) {
        if let Some(policy) = self.0.policies.lock().get(&node) {
            policy.send_modify(|policy| policy.probes[lane as usize] += 1);
        }
    }

    /// Waits until a dialled connection of the cluster lane has closed. Only one task may wait.
    pub(crate) async fn cluster_lane_lost(&self) {
        self.0.cluster_lane_lost.notified().await;
    }

    pub(super) fn subscribe(&self, node: NodeId) -> watch::Receiver<Policy> {
        self.0.policies.lock().entry(node).or_default().subscribe()
    }

    /// A dialled connection is slow to answer, or cannot be opened. The cluster lane, which load does not affect, must find out whether
    /// the path is broken.
    pub(super) fn on_suspicion(&self, node: NodeId, lane: Lane) {
        self.0.work.lock().on_suspicion(node);
        if lane == Lane::Chat {
            self.probe(node, Lane::Cluster);
        }
    }

    /// Records that a dialled connection has opened or closed.
    pub(super) fn set_connected(&self, node: NodeId, lane: Lane, is_up: bool) {
        if lane == Lane::Cluster {
            let up_since = is_up.then(Instant::now);
            self.0.policies.lock().entry(node).or_default().send_modify(|policy| policy.cluster_lane_up_since = up_since);
        }
    }

    pub(super) fn on_lost(&self, lane: Lane) {
        if lane == Lane::Cluster {
            self.0.cluster_lane_lost.notify_one();
        }
    }
}

/// Returns when an accepted connection that receives nothing from now on must be closed. `lane` is `None` during the handshake.
pub(super) async fn time_out(policy: &mut watch::Receiver<Policy>, timeout: Duration, lane: Option<Lane>) {
    let silent_since = Instant::now();
    sleep(timeout).await;
    let Some(lane) = lane else { return };
    loop {
        let current = *policy.borrow_and_update();
        let earliest = silent_since + timeout * current.timeout_factor(lane, silent_since);
        match current.watched_since {
            // The other end pings as soon as the rest ends, instead of after a third of the timeout.
            Some(since) => tokio::select! {
                biased;
                Ok(()) = policy.changed() => {}
                () = sleep_until(earliest.max(since + timeout * 2 / 3)) => return,
            },
            None if policy.changed().await.is_err() => return,
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: NodeId = NodeId(2);
    const TIMEOUT: Duration = Duration::from_secs(3);

    #[tokio::test(start_paused = true)]
    async fn chat_handshakes_take_turns_but_a_silent_peer_keeps_none() {
        let links = QuietLinks::default();
        links.set_recovery(Arc::default());
        let started = Instant::now();
        let start_times = async |lane| {
            let handshakes = (0..10).map(|_| {
                let links = links.clone();
                let handshake = async move {
                    let start = started.elapsed();
                    sleep(TIMEOUT).await;
                    start
                };
                async move { links.pace(lane, handshake).await }
            });
            let times = tokio::task::JoinSet::from_iter(handshakes).join_all().await;
            *times.iter().max().unwrap() - *times.iter().min().unwrap()
        };
        assert_eq!(start_times(Lane::Cluster).await, Duration::ZERO);
        assert_eq!(start_times(Lane::Chat).await, HANDSHAKE_TURN);
    }

    #[tokio::test(start_paused = true)]
    async fn own_stall_extends_the_timeouts_of_the_chat_lane() {
        let links = QuietLinks::default();
        let recovery = Arc::<Recovery>::default();
        links.set_recovery(recovery.clone());
        assert_eq!(links.own_timeout_factor(Lane::Chat), 1);
        let due = Instant::now();
        tokio::time::advance(TIMEOUT).await;
        recovery.sample(due).await;
        assert_eq!([Lane::Chat, Lane::Cluster].map(|lane| links.own_timeout_factor(lane)), [BUSY_PEER_FACTOR, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn accepted_connection_times_out_only_while_it_is_watched() {
        let links = QuietLinks::default();
        let mut policy = links.subscribe(PEER);
        let started = Instant::now();
        time_out(&mut policy, TIMEOUT, Some(Lane::Chat)).await;
        assert_eq!(started.elapsed().as_secs(), 3);

        links.set_resting(&[PEER].into());
        assert!(timeout(TIMEOUT * 2, time_out(&mut policy, TIMEOUT, None)).await.is_ok(), "a handshake never rests");
        let mut silence = pin!(time_out(&mut policy, TIMEOUT, Some(Lane::Chat)));
        assert!(timeout(TIMEOUT * 100, &mut silence).await.is_err());
        links.set_resting(&BTreeSet::new());
        let woken = Instant::now();
        silence.await;
        assert_eq!(woken.elapsed().as_secs(), 2);
    }
}
