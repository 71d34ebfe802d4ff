//! Paces the work that follows the loss of a node or link, by the measured delay of the runtime. Live traffic does not pass through here.

mod delay;
mod peers;
mod window;

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::delay::{Delay, LATE_MS};
use self::peers::{LatePeers, WaitingPeers};
pub use self::window::Work;
use self::window::{Lag, Ticket, Window};
use crate::NodeId;

/// Applies while work is waiting or the runtime is late. It leaves more than `LATE_MS` of a CPU quota's usual period of 100 ms, so a
/// process that exhausts its quota early counts as late.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(40);
const REPORT_INTERVAL_MS: u64 = 1_000;
const REPORT_LIFETIME_MS: u64 = 2 * REPORT_INTERVAL_MS;

/// One per node.
pub struct Recovery {
    state: Mutex<State>,
    /// A copy of `Delay::standing_ms`.
    standing_ms: AtomicU64,
    /// A copy of `Delay::repeated_ms`.
    repeated_ms: AtomicU64,
    waiting_peers: WaitingPeers,
    work_queued: Notify,
    started: Instant,
}

#[derive(Default)]
struct State {
    window: Window<oneshot::Sender<()>>,
    delay: Delay,
    late_peers: LatePeers,
    next_report_ms: u64,
}

/// How much CPU time is left for work that is less urgent than recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Headroom {
    /// This node is late.
    Exhausted,
    /// Recovery work is waiting, or many peers are late.
    Scarce,
    Ample,
}

/// Must be held until the work ends.
pub struct Permit<'a> {
    recovery: &'a Recovery,
    ticket: Ticket,
}

impl Default for Recovery {
    fn default() -> Self {
        Self {
            state: Mutex::default(),
            standing_ms: AtomicU64::new(0),
            repeated_ms: AtomicU64::new(0),
            waiting_peers: WaitingPeers::default(),
            work_queued: Notify::new(),
            started: Instant::now(),
        }
    }
}

impl Recovery {
    /// Waits for the work's turn. It may be cancelled. The holder of a permit may wait only for more urgent kinds of work.
    pub async fn admit(&self, work: Work, rooms: usize) -> Permit<'_> {
        let (waiter, mut turn) = oneshot::channel();
        let permit = Permit { recovery: self, ticket: self.update(|state, _| state.window.enter(work, rooms, waiter)) };
        if turn.try_recv().is_err() {
            self.work_queued.notify_one();
            // The window keeps the sender for as long as the ticket waits.
            let _ = turn.await;
        }
        permit
    }

    /// Measures the runtime's delay once, at `idle_tick` if there is no reason to do so earlier. One task must call this in a loop.
    /// Returns whether the [waiting peers](Self::waiting_peers) must now be told that this node is late.
    pub async fn sample(&self, idle_tick: Instant) -> bool {
        let is_busy = self.update(|state, _| {
            state.delay.expect(self.ms_at(idle_tick));
            state.window.has_waiting() || state.delay.latest_ms().max(state.delay.standing_ms()) >= LATE_MS
        });
        if is_busy || timeout_at(idle_tick, self.work_queued.notified()).await.is_ok() {
            let due = idle_tick.min(Instant::now() + SAMPLE_INTERVAL);
            self.state.lock().delay.expect(self.ms_at(due));
            sleep_until(due).await;
        }
        // A task that a timer wakes may run ahead of the queue.
        tokio::task::yield_now().await;
        self.update(|state, now_ms| {
            state.record_sample(now_ms);
            self.standing_ms.store(state.delay.standing_ms(), Relaxed);
            self.repeated_ms.store(state.delay.repeated_ms(), Relaxed);
            let is_report_due = self.delay_ms() >= LATE_MS && now_ms >= state.next_report_ms;
            if is_report_due {
                state.next_report_ms = now_ms + REPORT_INTERVAL_MS;
            }
            is_report_due
        })
    }

    pub fn record_late_peer(&self, node: NodeId) {
        self.update(|state, now_ms| state.late_peers.record(node, now_ms + REPORT_LIFETIME_MS));
    }

    /// Sets the number of peers, with which the late ones are compared.
    pub fn set_peer_count(&self, count: usize) {
        self.state.lock().late_peers.total = count;
    }

    /// Records work from `node`, whose result it may await for `patience`. Work without a result still earns it the next report.
    pub fn record_work_from(&self, node: NodeId, timeout: Duration) {
        let patience_ms = (timeout.as_millis() as u64).max(REPORT_LIFETIME_MS);
        self.waiting_peers.record(node, self.ms_at(Instant::now()) + patience_ms);
    }

    /// The peers that have recently sent work. The others could not react to this node's delay.
    pub fn waiting_peers(&self) -> Vec<NodeId> {
        // On a starved runtime the report itself is late, and the peers' newer work may still be unread.
        self.waiting_peers.at(self.ms_at(Instant::now()).saturating_sub(self.starved_delay_ms()))
    }

    /// How long runnable tasks have lately been waiting for the runtime.
    pub fn delay_ms(&self) -> u64 {
        self.standing_ms.load(Relaxed)
    }

    /// Like [`Self::delay_ms`], but also follows two long delays. A starved runtime takes many seconds for each sample.
    pub fn starved_delay_ms(&self) -> u64 {
        self.delay_ms().max(self.repeated_ms.load(Relaxed))
    }

    pub fn headroom(&self) -> Headroom {
        let state = self.state.lock();
        if state.delay.latest_ms().max(state.delay.standing_ms()) >= LATE_MS {
            Headroom::Exhausted
        } else if state.window.has_waiting() || state.late_peers.are_many() {
            Headroom::Scarce
        } else {
            Headroom::Ample
        }
    }

    /// Whether this node's own delay can explain a recent timeout. Any thread may ask, also during the stall.
    pub fn has_stalled(&self) -> bool {
        self.update(|state, now_ms| state.delay.has_stalled(now_ms))
    }

    /// Whether the runtime has lately been delayed, if only in bursts.
    pub(crate) fn is_loaded(&self) -> bool {
        self.delay_ms() >= LATE_MS || self.has_stalled() || self.state.lock().delay.longest_ms() >= 3 * LATE_MS
    }

    /// Whether a lasting delay of the runtime can explain that this node's work with its peers takes a second or more.
    pub(crate) fn is_overloaded(&self) -> bool {
        self.update(|state, now_ms| state.delay.is_overloaded(now_ms))
    }

    /// Whether load on either side can explain a slow response from `peer`.
    pub fn is_either_late(&self, peer: NodeId) -> bool {
        self.delay_ms() >= LATE_MS || self.has_stalled() || self.state.lock().late_peers.contains(peer)
    }

    fn update<T>(&self, change: impl FnOnce(&mut State, u64) -> T) -> T {
        let now_ms = self.ms_at(Instant::now());
        let mut state = self.state.lock();
        let result = change(&mut state, now_ms);
        while let Some(waiter) = state.window.start_next(now_ms) {
            // A waiter that is being cancelled is about to return its ticket.
            let _ = waiter.send(());
        }
        result
    }

    fn ms_at(&self, instant: Instant) -> u64 {
        instant.duration_since(self.started).as_millis() as u64
    }
}

impl State {
    fn record_sample(&mut self, now_ms: u64) {
        self.delay.record(now_ms);
        self.late_peers.expire(now_ms);
        self.window.on_sample(match self.delay.latest_ms() {
            LATE_MS.. => Lag::ThisNode,
            _ if self.late_peers.are_many() => Lag::ManyPeers,
            _ => Lag::FewPeers,
        });
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.recovery.update(|state, now_ms| state.window.leave(self.ticket, now_ms));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn starvation_shows_after_two_samples() {
        let recovery = Recovery::default();
        for is_starved in [false, true] {
            tokio::join!(biased; recovery.sample(Instant::now() + SAMPLE_INTERVAL), tokio::time::advance(Duration::from_secs(3)));
            assert_eq!((recovery.delay_ms(), recovery.starved_delay_ms() >= 2_000), (0, is_starved));
        }
    }

    /// How many syncs that never complete are started within 100 samples, while `late` of `peers` report a delay.
    async fn stuck_syncs_started(late: u64, peers: usize) -> usize {
        let recovery = Recovery::default();
        recovery.set_peer_count(peers);
        let mut turns = Vec::new();
        for _ in 0..1_000 {
            let (waiter, turn) = oneshot::channel();
            recovery.update(|state, _| state.window.enter(Work::Sync, 1, waiter));
            turns.push(turn);
        }
        for _ in 0..100 {
            (1..=late).for_each(|node| recovery.record_late_peer(NodeId(node)));
            recovery.sample(Instant::now() + SAMPLE_INTERVAL).await;
        }
        assert_eq!(recovery.is_either_late(NodeId(1)), late > 0);
        turns.into_iter().filter_map(|mut turn| turn.try_recv().ok()).count()
    }

    #[tokio::test(start_paused = true)]
    async fn late_peers_slow_recovery_only_if_they_are_a_quarter_of_all() {
        let unhindered = stuck_syncs_started(0, 59).await;
        assert_eq!([stuck_syncs_started(1, 5).await, stuck_syncs_started(14, 59).await], [unhindered; 2]);
        assert_eq!([stuck_syncs_started(1, 4).await, stuck_syncs_started(15, 59).await], [32; 2]);
        assert!(unhindered > 100, "{unhindered}");
    }

    #[tokio::test(start_paused = true)]
    async fn peer_waits_for_as_long_as_its_most_patient_work() {
        let recovery = Recovery::default();
        recovery.record_work_from(NodeId(2), Duration::from_secs(10));
        [2, 3].into_iter().for_each(|node| recovery.record_work_from(NodeId(node), Duration::ZERO));
        for (seconds, expected) in [(1, &[NodeId(2), NodeId(3)][..]), (8, &[NodeId(2)]), (1, &[])] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(recovery.waiting_peers(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn headroom_follows_waiting_work_late_peers_and_this_nodes_delay() {
        let recovery = Recovery::default();
        let next_tick = || Instant::now() + Duration::from_millis(100);
        assert_eq!(recovery.headroom(), Headroom::Ample);

        let mut permits = Vec::new();
        while let Ok(permit) = timeout_at(next_tick(), recovery.admit(Work::Sync, 1)).await {
            permits.push(permit);
        }
        let (_, while_waiting) = tokio::join!(timeout_at(next_tick(), recovery.admit(Work::Sync, 1)), async {
            tokio::task::yield_now().await;
            recovery.headroom()
        });
        assert_eq!((while_waiting, recovery.headroom()), (Headroom::Scarce, Headroom::Ample));

        recovery.record_late_peer(NodeId(2));
        assert_eq!(recovery.headroom(), Headroom::Scarce);

        tokio::join!(recovery.sample(next_tick()), tokio::time::advance(Duration::from_secs(3)));
        assert_eq!(recovery.headroom(), Headroom::Exhausted);
        for _ in 0..10 {
            recovery.sample(next_tick()).await;
        }
        assert_eq!(recovery.headroom(), Headroom::Ample);
    }
}
