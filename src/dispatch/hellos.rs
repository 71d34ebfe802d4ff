//! Queues hellos for the node's recovery window, and refuses those that `backlog.rs` has no place for.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use actors::clock::Uptime;
use cluster::recovery::{Permit, Recovery, Work};
use schema::ConnectionId;
use store::locks::NodeMutex;
use tokio::sync::oneshot;

use super::backlog::{Backlog, CLIENT_TIMEOUT_MS, WAITING_MAX};

pub(crate) struct HelloQueue {
    recovery: Arc<Recovery>,
    backlog: NodeMutex<Backlog>,
    /// The open connections whose hello has no response yet. Dropping the sender ends the wait.
    open: NodeMutex<HashMap<ConnectionId, oneshot::Sender<()>>>,
    waiting: AtomicUsize,
    uptime: Uptime,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Missed {
    Closed,
    Refused { retry_after_ms: u32 },
}

/// A hello's place in the queue.
pub struct Place {
    closed: oneshot::Receiver<()>,
    arrived_ms: u64,
}

impl Place {
    /// Returns once the connection has closed. It must not be called again after that.
    pub async fn closed(&mut self) {
        let _ = (&mut self.closed).await;
    }
}

impl HelloQueue {
    pub fn new(recovery: Arc<Recovery>) -> Self {
        Self {
            recovery,
            backlog: NodeMutex::default(),
            open: NodeMutex::default(),
            waiting: AtomicUsize::new(0),
            uptime: Uptime::default(),
        }
    }

    /// On success, `wait` and `remove` must follow.
    pub fn add(&self, connection: ConnectionId) -> Result<Place, Missed> {
        let arrived_ms = self.uptime.elapsed_ms();
        if !self.backlog.lock().may_enter(self.waiting.load(Relaxed), arrived_ms) {
            return Err(self.refuse());
        }
        let (sender, closed) = oneshot::channel();
        self.open.lock().insert(connection, sender);
        self.waiting.fetch_add(1, Relaxed);
        Ok(Place { closed, arrived_ms })
    }

    /// The connection has closed, or its hello has been answered.
    pub fn remove(&self, connection: ConnectionId) {
        let mut open = self.open.lock();
        open.remove(&connection);
        if open.is_empty() {
            open.shrink_to_fit();
        }
    }

    /// Must not be cancelled.
    pub async fn wait(&self, place: &mut Place, rooms: usize) -> Result<Permit<'_>, Missed> {
        let arrived_ms = place.arrived_ms;
        let mut turn = pin!(self.recovery.admit(Work::Sync, rooms));
        let outcome = loop {
            tokio::select! {
                biased;
                () = place.closed() => {
                    let now_ms = self.uptime.elapsed_ms();
                    self.backlog.lock().record_departure(now_ms - arrived_ms, now_ms);
                    break Err(Missed::Closed);
                }
                permit = &mut turn => {
                    self.backlog.lock().record_start(self.uptime.elapsed_ms());
                    break Ok(permit);
                }
                () = tokio::time::sleep(Duration::from_millis(CLIENT_TIMEOUT_MS)) => {}
            }
            let now_ms = self.uptime.elapsed_ms();
            if !self.backlog.lock().may_stay(self.waiting.load(Relaxed), now_ms - arrived_ms, now_ms) {
                break Err(self.refuse());
            }
        };
        self.waiting.fetch_sub(1, Relaxed);
        outcome
    }

    pub fn is_full(&self) -> bool {
        self.waiting.load(Relaxed) >= WAITING_MAX
    }

    fn refuse(&self) -> Missed {
        Missed::Refused { retry_after_ms: self.backlog.lock().refuse(self.waiting.load(Relaxed), rand::random(), self.uptime.elapsed_ms()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connection(index: u32) -> ConnectionId {
        ConnectionId { worker: 0, generation: 0, index }
    }

    #[tokio::test(start_paused = true)]
    async fn a_hello_waits_until_its_turn_its_deadline_or_the_end_of_its_connection() {
        let queue = HelloQueue::new(Arc::default());
        let mut permits = Vec::new();
        let missed = loop {
            match queue.wait(&mut queue.add(connection(0)).unwrap(), 1).await {
                Ok(permit) => permits.push(permit),
                Err(missed) => break missed,
            }
        };
        assert!(matches!(missed, Missed::Refused { retry_after_ms: 1_000..=5_000 }));
        assert_eq!(queue.uptime.elapsed_ms() / 1_000, 8);
        let mut place = queue.add(connection(1)).unwrap();
        queue.remove(connection(1));
        assert_eq!(queue.wait(&mut place, 1).await.err(), Some(Missed::Closed));
        permits.pop();
        assert!(queue.wait(&mut queue.add(connection(2)).unwrap(), 1).await.is_ok());
        assert_eq!(queue.waiting.load(Relaxed), 0);
    }
}
