//! Limits concurrent initial syncs, and how long a `hello` waits for one.

use std::collections::HashSet;
use std::time::Duration;

use schema::ConnectionId;
use store::locks::NodeMutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout};

const SYNCS_PER_CORE: usize = 128;
/// A sync mostly waits for the store or for other nodes, so a single core gets this many too.
const SYNCS_MIN: usize = 256;
const WAIT_MAX: Duration = Duration::from_secs(2);
/// How long the queue counts as full after a `hello` has waited in vain.
const FULL_AFTER_TIMEOUT: Duration = Duration::from_millis(500);
/// The number of recent syncs that the mean duration reflects.
const SMOOTHING: u32 = 32;

pub struct HelloQueue {
    syncs_max: usize,
    permits: Semaphore,
    state: NodeMutex<State>,
}

#[derive(Default)]
struct State {
    /// Open connections whose initial sync has not started.
    waiting: HashSet<ConnectionId>,
    mean_sync: Duration,
    timed_out_at: Option<Instant>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Missed {
    /// The client gave up, as some do during a reconnect storm.
    Closed,
    TimedOut,
}

/// Held during an initial sync.
pub struct Permit<'a> {
    queue: &'a HelloQueue,
    started: Instant,
    _permit: SemaphorePermit<'a>,
}

impl HelloQueue {
    pub fn new(cores: usize) -> Self {
        let syncs_max = (SYNCS_PER_CORE * cores).max(SYNCS_MIN);
        Self { syncs_max, permits: Semaphore::new(syncs_max), state: NodeMutex::default() }
    }

    pub fn add(&self, connection: ConnectionId) {
        self.state.lock().waiting.insert(connection);
    }

    /// Returns whether the connection was still waiting.
    pub fn remove(&self, connection: ConnectionId) -> bool {
        let waiting = &mut self.state.lock().waiting;
        let was_waiting = waiting.remove(&connection);
        if waiting.is_empty() {
            waiting.shrink_to(self.syncs_max);
        }
        was_waiting
    }

    /// Must follow `add`.
    pub async fn acquire(&self, connection: ConnectionId) -> Result<Permit<'_>, Missed> {
        let acquired = timeout(WAIT_MAX, self.permits.acquire()).await;
        if !self.remove(connection) {
            return Err(Missed::Closed);
        }
        let Ok(Ok(permit)) = acquired else {
            self.state.lock().timed_out_at = Some(Instant::now());
            return Err(Missed::TimedOut);
        };
        Ok(Permit { queue: self, started: Instant::now(), _permit: permit })
    }

    /// Whether a new `hello` would probably wait too long.
    pub fn is_full(&self) -> bool {
        let state = self.state.lock();
        let expected_wait = state.mean_sync.mul_f64(state.waiting.len() as f64 / self.syncs_max as f64);
        let has_timed_out = state.timed_out_at.is_some_and(|at| at.elapsed() < FULL_AFTER_TIMEOUT);
        expected_wait > WAIT_MAX || (has_timed_out && self.permits.available_permits() == 0)
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut state = self.queue.state.lock();
        state.mean_sync = (state.mean_sync * (SMOOTHING - 1) + self.started.elapsed()) / SMOOTHING;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_syncs_grow_with_the_cores() {
        assert_eq!([1, 2, 32].map(|cores| HelloQueue::new(cores).permits.available_permits()), [256, 256, 4_096]);
    }

    fn add(queue: &HelloQueue, index: usize) -> ConnectionId {
        let connection = ConnectionId { lot: 0, generation: 0, index: index as u32 };
        queue.add(connection);
        connection
    }

    async fn fill(queue: &HelloQueue) -> Vec<Permit<'_>> {
        let mut permits = Vec::new();
        for index in 0..queue.syncs_max {
            permits.push(queue.acquire(add(queue, index)).await.unwrap());
        }
        permits
    }

    #[tokio::test(start_paused = true)]
    async fn a_hello_waits_for_two_seconds_and_later_ones_are_refused_until_there_is_room() {
        let (queue, started) = (HelloQueue::new(2), Instant::now());
        let permits = fill(&queue).await;
        assert!(!queue.is_full());
        assert_eq!(queue.acquire(add(&queue, 0)).await.err(), Some(Missed::TimedOut));
        assert!(started.elapsed() == WAIT_MAX && queue.is_full());
        drop(permits);
        assert!(!queue.is_full());
    }

    #[tokio::test(start_paused = true)]
    async fn the_queue_is_full_when_its_length_predicts_a_long_wait() {
        let queue = HelloQueue::new(2);
        let permits = fill(&queue).await;
        tokio::time::advance(Duration::from_secs(1)).await;
        drop(permits);
        (0..500).for_each(|index| _ = add(&queue, index));
        assert!(!queue.is_full());
        let last = (500..550).map(|index| add(&queue, index)).max_by_key(|connection| connection.index).unwrap();
        assert!(queue.is_full() && queue.remove(last));
        assert_eq!(queue.acquire(last).await.err(), Some(Missed::Closed));
    }
}
