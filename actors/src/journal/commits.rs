//! Notifies listeners outside the core of committed events.
//!
//! For all [`BatchListener`]s together, a commit costs one push onto a shared queue. A quiet node drains it at once. Under traffic it is
//! drained once per `DRAIN_INTERVAL`, because the listeners' work is several times cheaper in a batch.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::RwLock;
use schema::timing::RateLimiter;
use schema::{Event, RoomId, SlotId, UserId};
use store::locks::NodeMutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::append_gap::AppendGap;

const DRAIN_INTERVAL: Duration = Duration::from_millis(40);
/// Drains that may exceed that rate after a quiet period.
const DRAIN_BURST: u32 = 32;
/// The commit that fills the queue drains it.
const QUEUE_EVENTS_MAX: usize = 2_048;
/// The capacity that each of the two buffers retains.
const IDLE_CAPACITY: usize = 256;

/// Called by a slot's actor, in journal order. The methods must not block.
pub trait CommitListener: Send + Sync {
    /// The events are durable and readable.
    fn committed(&self, slot: SlotId, events: &[Arc<Event>]);
    /// This node has taken the slot over. The slot may hold events that `committed` never reported.
    fn opened(&self, slot: SlotId);
    /// The user has read the room up to `seq`. The user's session calls this, possibly again with the same `seq`.
    fn marker_moved(&self, _user: UserId, _room: RoomId, _seq: u64) {}
}

/// Like [`CommitListener`], for the commits of all slots in batches. The methods must not block, panic or call [`Commits::drain`].
pub trait BatchListener: Send + Sync {
    /// Each slot's events are in journal order. The first was committed at `since`.
    fn committed(&self, since: Instant, events: &[(SlotId, Arc<Event>)]);
    /// This node has taken the slot over. The slot may hold events that `committed` never reported.
    fn opened(&self, _slot: SlotId) {}
}

#[derive(Default)]
pub struct Commits {
    listeners: RwLock<Vec<Weak<dyn CommitListener>>>,
    queue: NodeMutex<Queue>,
    /// Held for a whole drain, so that batches arrive in order.
    drainer: NodeMutex<Drainer>,
    queued: Notify,
    activity: Notify,
    pub(crate) append_gap: AppendGap,
}

#[derive(Default)]
struct Queue {
    /// The time of the first commit since the last drain.
    since: Option<Instant>,
    events: Vec<(SlotId, Arc<Event>)>,
}

#[derive(Default)]
struct Drainer {
    listeners: Vec<Weak<dyn BatchListener>>,
    buffer: Vec<(SlotId, Arc<Event>)>,
}

/// Puts commits into the queue.
struct Enqueue<'a>(&'a Commits);

impl Commits {
    pub fn subscribe(&self, listener: Weak<dyn CommitListener>) {
        self.listeners.write().push(listener);
    }

    pub fn subscribe_batched(&self, listener: Weak<dyn BatchListener>) {
        self.drain();
        let listeners = &mut self.drainer.lock().listeners;
        listeners.retain(|listener| listener.strong_count() > 0);
        listeners.push(listener);
    }

    pub(crate) fn notify(&self, call: impl Fn(&dyn CommitListener)) {
        call(&Enqueue(self));
        self.listeners.read().iter().filter_map(Weak::upgrade).for_each(|listener| call(&*listener));
    }

    /// Returns once every batch listener has received all earlier commits.
    pub fn drain(&self) {
        let mut drainer = self.drainer.lock();
        let Drainer { listeners, buffer } = &mut *drainer;
        let mut queue = self.queue.lock();
        let Some(since) = queue.since.take() else { return };
        std::mem::swap(&mut queue.events, buffer);
        drop(queue);
        listeners.iter().filter_map(Weak::upgrade).for_each(|listener| listener.committed(since, buffer));
        buffer.clear();
        buffer.shrink_to(IDLE_CAPACITY);
        self.wake_waiters();
    }

    /// Drains the queue until the future is dropped.
    pub(crate) async fn run(&self) {
        let mut pacer = Pacer::new(Instant::now());
        loop {
            self.queued.notified().await;
            if let Some(due) = pacer.delay(Instant::now()) {
                sleep_until(due).await;
            }
            self.drain();
        }
    }

    /// Waits without a timer. The condition is checked after each drain, takeover and call of [`Self::wake_waiters`].
    pub(crate) async fn wait_until(&self, condition: impl Fn() -> bool) {
        loop {
            // Created before the check, so that a commit in between is not missed.
            let activity = self.activity.notified();
            if condition() {
                return;
            }
            activity.await;
        }
    }

    pub(crate) fn wake_waiters(&self) {
        self.activity.notify_waiters();
    }
}

impl CommitListener for Enqueue<'_> {
    fn committed(&self, slot: SlotId, events: &[Arc<Event>]) {
        let mut queue = self.0.queue.lock();
        let is_first = queue.since.is_none();
        queue.since.get_or_insert_with(Instant::now);
        queue.events.extend(events.iter().map(|event| (slot, event.clone())));
        let is_full = queue.events.len() >= QUEUE_EVENTS_MAX;
        drop(queue);
        if is_full {
            self.0.drain();
        } else if is_first {
            self.0.queued.notify_one();
        }
    }

    fn opened(&self, slot: SlotId) {
        self.0.drain();
        self.0.drainer.lock().listeners.iter().filter_map(Weak::upgrade).for_each(|listener| listener.opened(slot));
        self.0.wake_waiters();
    }
}

/// Limits the rate of drains.
struct Pacer {
    started: Instant,
    limiter: RateLimiter,
}

impl Pacer {
    fn new(started: Instant) -> Self {
        Self { started, limiter: RateLimiter::default() }
    }

    /// Counts a drain. Returns when it may start, unless that is now.
    fn delay(&mut self, now: Instant) -> Option<Instant> {
        let now_us = (now - self.started).as_micros() as u64;
        let interval_us = DRAIN_INTERVAL.as_micros() as u64;
        self.limiter.charge(interval_us, now_us);
        let wait_us = self.limiter.wait(interval_us * u64::from(DRAIN_BURST), now_us);
        (wait_us > 0).then(|| now + Duration::from_micros(wait_us))
    }
}

#[cfg(test)]
mod tests;
