//! Decides when a message may connect to the SMTP server. Bulk mail leaves a connection and part of the rate free, and yields when the
//! server pushes back, so that it does not delay a message that a user is waiting for.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::timing::{Backoff, RateLimiter};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// Outlasts the gaps between an urgent message's retries until a limit per minute has reset.
const HOLD: Duration = Duration::from_secs(70);
/// Bulk mail takes this long for one minute's allowance, and so uses four fifths of the rate.
const BULK_MINUTE: Duration = Duration::from_secs(75);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    Urgent,
    Bulk,
}

/// The right to one connection.
pub(crate) struct Permit {
    /// How the result of the attempt affects bulk mail.
    pub priority: Priority,
    _connection: OwnedSemaphorePermit,
    _bulk: Option<OwnedSemaphorePermit>,
}

pub(super) struct Throttle {
    connections: Arc<Semaphore>,
    bulk_connections: Arc<Semaphore>,
    bulk_interval: Duration,
    started: Instant,
    pace: Mutex<Pace>,
}

/// Bulk mail waits for the limiter and for both times.
struct Pace {
    /// In nanoseconds since `started`.
    limiter: RateLimiter,
    /// After a bulk message was pushed back.
    paused_until: Instant,
    /// While an urgent message waits for its retry.
    held_until: Instant,
    /// Reset when the server accepts a message.
    pauses: Backoff,
}

impl Throttle {
    pub fn new(connections: usize, per_minute: Option<u32>) -> Self {
        let now = Instant::now();
        Self {
            connections: Arc::new(Semaphore::new(connections)),
            bulk_connections: Arc::new(Semaphore::new(connections.saturating_sub(1).max(1))),
            bulk_interval: per_minute.map_or(Duration::ZERO, |rate| BULK_MINUTE / rate),
            started: now,
            pace: Mutex::new(Pace { limiter: RateLimiter::default(), paused_until: now, held_until: now, pauses: PAUSES }),
        }
    }

    pub async fn admit(&self, priority: Priority) -> Permit {
        let mut bulk = None;
        if priority == Priority::Bulk {
            bulk = Some(acquire(&self.bulk_connections).await);
            while let Some(wait) = self.start_bulk() {
                // A hold can end early.
                tokio::time::sleep(wait.min(PAUSES.first)).await;
            }
        }
        Permit { priority, _connection: acquire(&self.connections).await, _bulk: bulk }
    }

    /// How many bulk messages the rate allows in `time`.
    pub(crate) fn bulk_allowance(&self, time: Duration) -> usize {
        time.as_nanos().checked_div(self.bulk_interval.as_nanos()).map_or(usize::MAX, |count| count as usize)
    }

    /// Returns how long to wait instead, if no bulk message may start now.
    fn start_bulk(&self) -> Option<Duration> {
        let now = Instant::now();
        let mut pace = self.pace.lock();
        let ready = pace.paused_until.max(pace.held_until);
        if now < ready {
            return Some(ready - now);
        }
        let interval = self.bulk_interval.as_nanos() as u64;
        let elapsed = (now - self.started).as_nanos() as u64;
        pace.limiter.take(interval, interval, elapsed).err().map(Duration::from_nanos)
    }

    pub fn accepted(&self, priority: Priority) {
        let mut pace = self.pace.lock();
        pace.pauses.reset();
        if priority == Priority::Urgent {
            pace.held_until = Instant::now();
        }
    }

    pub(crate) fn pushed_back(&self, priority: Priority) {
        let now = Instant::now();
        let mut pace = self.pace.lock();
        if priority == Priority::Urgent {
            pace.held_until = now + HOLD;
        } else if now >= pace.paused_until {
            pace.paused_until = now + pace.pauses.next_delay();
        }
    }
}

async fn acquire(semaphore: &Arc<Semaphore>) -> OwnedSemaphorePermit {
    semaphore.clone().acquire_owned().await.expect("the semaphore is never closed")
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::Priority::{Bulk, Urgent};
    use super::*;

    /// On the paused clock.
    async fn wait_s(throttle: &Throttle, priority: Priority) -> u64 {
        let started = Instant::now();
        throttle.admit(priority).await;
        started.elapsed().as_secs()
    }

    #[tokio::test]
    async fn bulk_mail_leaves_one_connection_free() {
        let throttle = Throttle::new(3, None);
        let permits = [Bulk, Bulk, Bulk, Urgent, Urgent].map(|priority| throttle.admit(priority).now_or_never());
        assert_eq!(permits.each_ref().map(Option::is_some), [true, true, false, true, false]);
        drop(permits);
        assert!(throttle.admit(Bulk).now_or_never().is_some());
        assert!(Throttle::new(1, None).admit(Bulk).now_or_never().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn only_bulk_mail_is_paced() {
        let throttle = Throttle::new(3, Some(15));
        for (priority, expected) in [(Bulk, 0), (Urgent, 0), (Bulk, 5), (Bulk, 5), (Urgent, 0)] {
            assert_eq!(wait_s(&throttle, priority).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_pause_doubles_until_a_message_is_accepted() {
        let throttle = Throttle::new(3, None);
        for expected in [1, 2, 4, 8, 16, 32, 60, 60] {
            // Both connections fail together.
            throttle.pushed_back(Bulk);
            throttle.pushed_back(Bulk);
            assert_eq!((wait_s(&throttle, Urgent).await, wait_s(&throttle, Bulk).await), (0, expected));
        }
        throttle.accepted(Bulk);
        throttle.pushed_back(Bulk);
        assert_eq!(wait_s(&throttle, Bulk).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn bulk_mail_waits_for_a_deferred_urgent_message() {
        let throttle = Throttle::new(3, None);
        throttle.pushed_back(Urgent);
        throttle.accepted(Bulk);
        assert_eq!(wait_s(&throttle, Bulk).await, HOLD.as_secs());
        throttle.pushed_back(Urgent);
        throttle.accepted(Urgent);
        assert_eq!(wait_s(&throttle, Bulk).await, 0);
    }
}
