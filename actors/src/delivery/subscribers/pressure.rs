//! Connects the output queues to admission control. A request meets the highest of three pressures: that of this node's I/O workers, that of
//! its rooms, and that of the I/O workers of the nodes that subscribe to the request's room. `limits::overload` decides.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{OnceLock, Weak};
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Headroom;
use schema::RoomId;
use schema::hash::FastMap;
use schema::peer::{Audience, PeerMessage};
use store::locks::NodeMutex;

use super::Subscribers;
use crate::limits::commit_queue::CommitQueue;
use crate::limits::overload::{Overload, PRESSURE_EXTREME, PRESSURE_MIN, Request, TARGET_DELAY_MS};

/// A notice whose data is the delay of the sender's I/O workers, in milliseconds.
pub(crate) const PRESSURE_NOTICE: &str = "node.pressure";
const REPORT_INTERVAL_MS: u64 = 50;
/// Short, so that a node that has stopped or recovered holds nobody back.
const REPORT_LIFETIME_MS: u64 = 150;
/// How long an owner gets reports after its last event. Without them, an owner with sparse events would never refuse a post.
const SENDER_LIFETIME_MS: u64 = 1_000;
/// A process that exhausts its CPU quota early in each period of 100 ms has at least this runtime pressure.
const RUNTIME_LATE: f32 = 0.5;

#[derive(Default)]
pub(crate) struct Pressure {
    commits: CommitQueue,
    overload: NodeMutex<Overload>,
    /// A copy of `Overload::until_ms`.
    overloaded_until_ms: AtomicU64,
    /// The last reported delay of each node, and when that report expires.
    remote: NodeMutex<FastMap<NodeId, (u32, u64)>>,
    remote_until_ms: AtomicU64,
    /// The owners whose events met late output here, and until when each gets reports.
    senders: NodeMutex<FastMap<NodeId, u64>>,
    next_report_ms: AtomicU64,
    /// Weak, because it holds the node.
    pub tenant_of: OnceLock<Weak<dyn Fn(RoomId) -> Option<RoomId> + Send + Sync>>,
}

impl Subscribers {
    /// Decides on a request that may be refused under overload. Errors: the retry delay in milliseconds.
    pub(crate) fn admit(&self, room: RoomId, is_reaction: bool) -> Result<(), u32> {
        let now_ms = self.peers.uptime.elapsed_ms();
        let cpu_pressure = self.cpu_pressure(now_ms);
        let pressure = self.queue_pressure(now_ms).max(cpu_pressure).max(self.remote_pressure(room, now_ms));
        if pressure < PRESSURE_MIN {
            return Ok(());
        }
        let has_priority = !is_reaction && self.has_budgeted_viewers(room);
        let request = Request { room, tenant: self.tenant_of(room), audience: self.audience(room), has_priority, cpu_pressure };
        let mut overload = self.pressure.overload.lock();
        let decision = overload.admit(request, pressure, now_ms);
        self.pressure.overloaded_until_ms.store(overload.until_ms(), Relaxed);
        decision
    }

    /// `None` also while the room's tenant is not in memory.
    pub(super) fn tenant_of(&self, room: RoomId) -> Option<RoomId> {
        self.pressure.tenant_of.get().and_then(Weak::upgrade).and_then(|tenant_of| tenant_of(room))
    }

    pub(crate) fn is_overloaded(&self) -> bool {
        self.peers.uptime.elapsed_ms() < self.pressure.overloaded_until_ms.load(Relaxed)
            || pressure_of(self.peers.recovery.delay_ms() as u32) >= PRESSURE_EXTREME
    }

    pub(crate) fn local_pressure(&self) -> f32 {
        let now_ms = self.peers.uptime.elapsed_ms();
        self.queue_pressure(now_ms).max(self.cpu_pressure(now_ms)).max(self.runtime_pressure())
    }

    /// Like the runtime's, but I/O workers that are behind also leave none.
    pub(crate) fn headroom(&self) -> Headroom {
        if self.output_delay_ms() >= TARGET_DELAY_MS / 2 { Headroom::Exhausted } else { self.peers.recovery.headroom() }
    }

    /// By itself it refuses no post, because recovery work may be its cause, and that gives way instead.
    fn runtime_pressure(&self) -> f32 {
        pressure_of(self.peers.recovery.starved_delay_ms() as u32)
    }

    /// The rooms' backlog while the runtime is late. Its unit is a second, because each of a post's many turns then waits for the CPU, and
    /// no number of refusals would meet the target delay.
    fn cpu_pressure(&self, now_ms: u64) -> f32 {
        if self.runtime_pressure() < RUNTIME_LATE { 0.0 } else { self.pressure.commits.backlog_seconds(now_ms) }
    }

    /// Counts a request that was sent to a room on this node.
    pub(crate) fn commit_started(&self) {
        self.pressure.commits.enter();
    }

    pub(crate) fn commit_ended(&self, waited: Duration) {
        self.pressure.commits.leave(waited, self.peers.uptime.elapsed_ms());
    }

    /// Must be called after events from `owner`. If this node's output is late, tells the owners that have recently sent it events.
    pub(super) fn report_pressure(&self, owner: NodeId) {
        let delay_ms = self.output_delay_ms();
        if pressure_of(delay_ms) < PRESSURE_MIN {
            return;
        }
        let now_ms = self.peers.uptime.elapsed_ms();
        self.pressure.senders.lock().insert(owner, now_ms + SENDER_LIFETIME_MS);
        let claim = |due_ms| (now_ms >= due_ms).then_some(now_ms + REPORT_INTERVAL_MS);
        if self.pressure.next_report_ms.try_update(Relaxed, Relaxed, claim).is_ok() {
            let notice = PeerMessage::Notice { to: Audience::Nodes, kind: PRESSURE_NOTICE.to_owned(), data: delay_ms.to_string() };
            let mut senders = self.pressure.senders.lock();
            senders.retain(|_, until_ms| now_ms < *until_ms);
            let recipients: Vec<NodeId> = senders.keys().copied().collect();
            drop(senders);
            recipients.into_iter().for_each(|node| _ = self.peers.send(node, &notice));
        }
    }

    pub(crate) fn record_remote_pressure(&self, from: NodeId, data: &str) {
        let Ok(delay_ms) = data.parse() else { return };
        let until_ms = self.peers.uptime.elapsed_ms() + REPORT_LIFETIME_MS;
        self.pressure.remote.lock().insert(from, (delay_ms, until_ms));
        self.pressure.remote_until_ms.fetch_max(until_ms, Relaxed);
    }

    fn output_delay_ms(&self) -> u32 {
        self.queues.iter().map(|queue| queue.delay_ms()).max().unwrap_or(0)
    }

    fn queue_pressure(&self, now_ms: u64) -> f32 {
        pressure_of(self.output_delay_ms()).max(self.pressure.commits.pressure(now_ms))
    }

    fn remote_pressure(&self, room: RoomId, now_ms: u64) -> f32 {
        if now_ms >= self.pressure.remote_until_ms.load(Relaxed) {
            return 0.0;
        }
        let shard = self.shard(room).lock();
        let Some(remote) = shard.get(&room).and_then(|entry| entry.remote.as_ref()) else { return 0.0 };
        let reports = self.pressure.remote.lock();
        let current =
            remote.subscriptions.followers().iter().filter_map(|node| reports.get(node)).filter(|(_, until_ms)| now_ms < *until_ms);
        pressure_of(current.map(|(delay_ms, _)| *delay_ms).max().unwrap_or(0))
    }
}

fn pressure_of(delay_ms: u32) -> f32 {
    delay_ms as f32 / TARGET_DELAY_MS as f32
}
