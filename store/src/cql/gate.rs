//! An adaptive concurrency limit for conditional statements. Beyond some concurrency a database only gets slower, and then collapses.
//! Appends that queue here form larger blocks instead.
//!
//! Callers queue in their [`Lane`], and only the head of each lane waits for a permit. An append therefore overtakes any backlog of other
//! statements, which still get a share of the permits.

use std::future::Future;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use schema::record::Key;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::metrics::Metrics;
use crate::Error;
use crate::locks::NodeMutex;

const LIMIT_INITIAL: usize = 32;
const LIMIT_MIN: usize = 4;
const LIMIT_MAX: usize = 64;
/// A slower response indicates that the statement queued in the database behind our other statements.
const SLOW_THRESHOLD: Duration = Duration::from_millis(100);
/// While both lanes have a queue, this many journal statements start for each other statement.
const JOURNAL_SHARE: usize = 4;
/// Far more than `LIMIT_MAX`, so that two busy partitions rarely share a lock.
const PARTITION_LOCKS: usize = 4_096;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Statements that a post waits for.
    Journal,
    Other,
}

/// Pure. The limit rises by one after a fast response while callers are queued, falls by a fifth after a slow response, and halves after an
/// unknown outcome. It changes at most once per round (Chiu and Jain, 1989: additive increase, multiplicative decrease).
#[derive(Debug)]
struct Limit {
    max: usize,
    /// Responses left until the limit may change again.
    round: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sample {
    Fast { has_waiters: bool },
    Slow,
    Unknown,
}

impl Limit {
    fn new() -> Self {
        Self { max: LIMIT_INITIAL, round: LIMIT_INITIAL }
    }

    fn record(&mut self, sample: Sample) {
        self.round = self.round.saturating_sub(1);
        let max = match sample {
            Sample::Unknown => self.max / 2,
            Sample::Slow => self.max * 4 / 5,
            Sample::Fast { has_waiters: true } => self.max + 1,
            Sample::Fast { has_waiters: false } => self.max,
        };
        let max = max.clamp(LIMIT_MIN, LIMIT_MAX);
        if max != self.max && self.round == 0 {
            *self = Self { max, round: max };
        }
    }
}

pub struct Gate {
    permits: Semaphore,
    /// The callers of each lane that may wait for a permit.
    heads: [Semaphore; 2],
    partitions: Box<[tokio::sync::Mutex<()>]>,
    state: NodeMutex<State>,
    metrics: Metrics,
}

struct State {
    limit: Limit,
    /// Permits in existence. This exceeds the limit until the surplus permits are returned.
    permits: usize,
    waiting: usize,
}

impl Gate {
    pub fn new(metrics: Metrics) -> Self {
        metrics.conditional_max.set(LIMIT_INITIAL as f64);
        let state = State { limit: Limit::new(), permits: LIMIT_INITIAL, waiting: 0 };
        let (heads, partitions) =
            ([JOURNAL_SHARE, 1].map(Semaphore::new), (0..PARTITION_LOCKS).map(|_| tokio::sync::Mutex::new(())).collect());
        Self { permits: Semaphore::new(LIMIT_INITIAL), heads, partitions, state: state.into(), metrics }
    }

    /// Waits for this node's earlier statements on the row's partition. Concurrent Paxos rounds on one partition abort each other, and
    /// their slow responses would lower the limit for appends too.
    pub async fn lock_partition(&self, key: &Key) -> tokio::sync::MutexGuard<'_, ()> {
        let mut hasher = DefaultHasher::new();
        (key.table, &key.partition).hash(&mut hasher);
        self.partitions[hasher.finish() as usize % PARTITION_LOCKS].lock().await
    }

    /// Runs a statement once a permit is free. Cancelling the call releases the permit.
    pub async fn run<T>(&self, lane: Lane, statement: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let waiting = WaitGuard::new(self);
        // The semaphores are never closed.
        let head = self.heads[lane as usize].acquire().await;
        let permit = self.permits.acquire().await;
        drop((head, waiting));
        let started = Instant::now();
        let result = statement.await;
        let elapsed = started.elapsed();
        self.metrics.conditional_seconds.record(elapsed);
        let is_unknown = matches!(result, Err(Error::Unknown(_)));
        let mut state = self.state.lock();
        let has_waiters = state.waiting > 0;
        state.limit.record(match is_unknown {
            true => Sample::Unknown,
            false if elapsed > SLOW_THRESHOLD => Sample::Slow,
            false => Sample::Fast { has_waiters },
        });
        let max = state.limit.max;
        if state.permits > max {
            state.permits -= 1;
            if let Ok(permit) = permit {
                permit.forget();
            }
        } else if state.permits < max {
            self.permits.add_permits(max - state.permits);
            state.permits = max;
        }
        self.metrics.conditional_max.set(max as f64);
        result
    }
}

/// Counts a caller as queued until it is dropped.
struct WaitGuard<'a>(&'a Gate);

impl<'a> WaitGuard<'a> {
    fn new(gate: &'a Gate) -> Self {
        gate.state.lock().waiting += 1;
        gate.metrics.conditional_waiting.increment(1.0);
        Self(gate)
    }
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        self.0.state.lock().waiting -= 1;
        self.0.metrics.conditional_waiting.decrement(1.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_after(rounds: usize, sample: Sample) -> usize {
        let mut limit = Limit::new();
        (0..rounds).for_each(|_| {
            let round = limit.round;
            (0..round).for_each(|_| limit.record(sample));
        });
        limit.max
    }

    #[test]
    fn limit_grows_by_one_per_round_while_callers_wait() {
        assert_eq!(limit_after(3, Sample::Fast { has_waiters: true }), LIMIT_INITIAL + 3);
        assert_eq!(limit_after(3, Sample::Fast { has_waiters: false }), LIMIT_INITIAL);
        assert_eq!(limit_after(LIMIT_MAX, Sample::Fast { has_waiters: true }), LIMIT_MAX);
    }

    #[test]
    fn limit_shrinks_after_slow_or_unknown_responses_to_the_minimum() {
        assert_eq!(limit_after(1, Sample::Unknown), LIMIT_INITIAL / 2);
        assert_eq!(limit_after(1, Sample::Slow), LIMIT_INITIAL * 4 / 5);
        assert_eq!(limit_after(20, Sample::Unknown), LIMIT_MIN);
    }

    /// Queues the statements in order at a gate with one free permit, and returns the order in which they start.
    async fn start_order(lanes: Vec<Lane>) -> Vec<Lane> {
        let (gate, started) = (Gate::new(Metrics::new()), NodeMutex::new(Vec::new()));
        let mut held = gate.permits.acquire_many(LIMIT_INITIAL as u32).await.unwrap();
        let statement = |lane| {
            let started = &started;
            gate.run(lane, async move {
                started.lock().push(lane);
                tokio::task::yield_now().await;
                Ok(())
            })
        };
        let mut all = std::pin::pin!(futures_util::future::join_all(lanes.into_iter().map(statement)));
        assert!(futures_util::FutureExt::now_or_never(all.as_mut()).is_none());
        drop(held.split(1));
        all.await;
        started.lock().clone()
    }

    #[tokio::test]
    async fn an_append_overtakes_a_backlog_of_other_statements() {
        let order = start_order([vec![Lane::Other; 20], vec![Lane::Journal]].concat()).await;
        assert_eq!(order.iter().position(|lane| *lane == Lane::Journal), Some(1));
    }

    #[tokio::test]
    async fn other_statements_get_their_share_during_a_backlog_of_appends() {
        let order = start_order([vec![Lane::Journal; 20], vec![Lane::Other; 5]].concat()).await;
        let others = order[..3 * (JOURNAL_SHARE + 1)].iter().filter(|lane| **lane == Lane::Other).count();
        assert_eq!(others, 3, "{order:?}");
    }

    #[tokio::test]
    async fn a_busy_partition_delays_only_its_own_statements() {
        let (gate, key) = (Gate::new(Metrics::new()), schema::record::Username::key_of);
        let is_free = |name: &str| crate::conformance::lose_response(gate.lock_partition(&key(name))).is_ready();
        let held = gate.lock_partition(&key("user1")).await;
        assert!(!is_free("user2") && is_free("ada"));
        drop(held);
        assert!(is_free("user2"));
    }

    #[tokio::test]
    async fn permits_follow_the_limit_and_do_not_leak() {
        let gate = Gate::new(Metrics::new());
        for _ in 0..200 {
            let _ = gate.run(Lane::Journal, async { Err::<(), _>(Error::Unknown(String::new())) }).await;
        }
        assert_eq!((gate.state.lock().permits, gate.permits.available_permits()), (LIMIT_MIN, LIMIT_MIN));
        let cancelled = gate.run(Lane::Other, std::future::pending::<Result<(), Error>>());
        drop(crate::conformance::lose_response(cancelled));
        assert_eq!(gate.permits.available_permits(), LIMIT_MIN);
    }
}
