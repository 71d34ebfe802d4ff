//! An adaptive concurrency limit for conditional statements. Beyond some concurrency a database only gets slower, and then collapses.
//! Appends that queue here form larger blocks instead.
//!
//! Callers queue in their [`Lane`], and only the head of each lane waits for a permit. An append therefore overtakes any backlog of other
//! statements, which still get a share of the permits.
//!
//! Slow partitions delay only their own statements. A slow statement returns its permit early unless most statements are slow; a slot has
//! one append in flight, which bounds those. A partition that was slow uses a second pool of permits until it is fast again, and cannot
//! start congestion, because a few busy or retrying slots would otherwise outnumber the other statements of a quiet node.

use std::collections::HashSet;
use std::future::Future;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::pin::pin;
use std::time::Duration;

use schema::SlotId;
use schema::record::Key;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout};

use super::metrics::Metrics;
use crate::Error;
use crate::locks::NodeMutex;

const LIMIT_INITIAL: usize = 32;
const LIMIT_MIN: usize = 4;
const LIMIT_MAX: usize = 64;
/// If most responses are slower, the statements queue in the database behind our other statements.
const SLOW_THRESHOLD: Duration = Duration::from_millis(100);
/// A slow partition may never be written again, so all are forgotten at this number.
const SLOW_PARTITIONS_MAX: usize = 16_384;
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

/// Identifies a partition of records, or a slot's journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Partition(u64);

impl From<SlotId> for Partition {
    fn from(slot: SlotId) -> Self {
        Self(slot.0.into())
    }
}

impl From<&Key> for Partition {
    fn from(key: &Key) -> Self {
        let mut hasher = DefaultHasher::new();
        (key.table, &key.partition).hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// Pure. A round has as many samples as the limit. The limit falls by a fifth after a round that was mostly slow, and rises by one after
/// any other in which callers were queued (Chiu and Jain, 1989: additive increase, multiplicative decrease).
#[derive(Debug)]
struct Limit {
    max: usize,
    /// Whether the last round was mostly slow.
    is_congested: bool,
    round: Round,
}

#[derive(Debug, Default)]
struct Round {
    first: Votes,
    /// From partitions whose previous statement was slow.
    repeated: Votes,
    has_waiters: bool,
}

#[derive(Debug, Default)]
struct Votes {
    fast: usize,
    slow: usize,
}

impl Votes {
    fn count(&self) -> usize {
        self.fast + self.slow
    }
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    /// The statement passed `SLOW_THRESHOLD`, or its outcome is unknown.
    is_slow: bool,
    /// The same for the partition's previous statement.
    was_slow: bool,
    has_waiters: bool,
}

impl Limit {
    fn new() -> Self {
        Self { max: LIMIT_INITIAL, is_congested: false, round: Round::default() }
    }

    fn record(&mut self, sample: Sample) {
        // Slow partitions can only prolong or end congestion, in a round without any others.
        if sample.was_slow && !self.is_congested {
            return;
        }
        let votes = if sample.was_slow { &mut self.round.repeated } else { &mut self.round.first };
        *if sample.is_slow { &mut votes.slow } else { &mut votes.fast } += 1;
        self.round.has_waiters |= sample.has_waiters;
        if self.round.first.count() + self.round.repeated.count() < self.max {
            return;
        }
        let Round { first, repeated, has_waiters } = std::mem::take(&mut self.round);
        let votes = if first.count() > 0 { first } else { repeated };
        self.is_congested = votes.slow > votes.fast;
        let max = if self.is_congested { self.max * 4 / 5 } else { self.max + usize::from(has_waiters) };
        self.max = max.clamp(LIMIT_MIN, LIMIT_MAX);
    }
}

pub struct Gate {
    responsive: Pool,
    slow: Pool,
    partitions: Box<[tokio::sync::Mutex<()>]>,
    state: NodeMutex<State>,
    metrics: Metrics,
}

struct State {
    limit: Limit,
    /// The partitions whose last statement was slow.
    slow: HashSet<Partition>,
    waiting: usize,
}

impl Gate {
    pub fn new(metrics: Metrics) -> Self {
        metrics.conditional_max.set(LIMIT_INITIAL as f64);
        let state = State { limit: Limit::new(), slow: HashSet::new(), waiting: 0 };
        let partitions = (0..PARTITION_LOCKS).map(|_| tokio::sync::Mutex::new(())).collect();
        Self { responsive: Pool::new(), slow: Pool::new(), partitions, state: state.into(), metrics }
    }

    /// Waits for this node's earlier statements on the partition. Concurrent Paxos rounds on one partition abort each other, and their
    /// slow responses would lower the limit for appends too.
    pub(crate) async fn lock_partition(&self, partition: Partition) -> tokio::sync::MutexGuard<'_, ()> {
        self.partitions[partition.0 as usize % PARTITION_LOCKS].lock().await
    }

    /// Runs a statement once a permit is free. Cancelling the call releases the permit.
    pub async fn run<T>(&self, lane: Lane, partition: Partition, statement: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let was_slow = self.state.lock().slow.contains(&partition);
        let pool = if was_slow { &self.slow } else { &self.responsive };
        let waiting = WaitGuard::new(self);
        let mut permit = pool.acquire(lane).await;
        drop(waiting);

        let started = Instant::now();
        let mut statement = pin!(statement);
        let mut is_slow = false;
        let result = loop {
            if let Ok(result) = timeout(SLOW_THRESHOLD, statement.as_mut()).await {
                break result;
            }
            let mut state = self.state.lock();
            if !std::mem::replace(&mut is_slow, true) {
                state.record(partition, true, was_slow);
            }
            if !state.limit.is_congested {
                self.release(pool, permit.take(), state.limit.max);
            }
        };
        self.metrics.conditional_seconds.record(started.elapsed());

        let mut state = self.state.lock();
        if !is_slow {
            state.record(partition, matches!(result, Err(Error::Unknown(_))), was_slow);
        }
        self.release(pool, permit, state.limit.max);
        result
    }

    fn release(&self, pool: &Pool, permit: Option<SemaphorePermit<'_>>, max: usize) {
        pool.release(permit, max);
        self.responsive.resize(max);
        self.slow.resize(max);
        self.metrics.conditional_max.set(max as f64);
    }
}

impl State {
    fn record(&mut self, partition: Partition, is_slow: bool, was_slow: bool) {
        self.limit.record(Sample { is_slow, was_slow, has_waiters: self.waiting > 0 });
        if !is_slow {
            self.slow.remove(&partition);
        } else if self.slow.insert(partition) && self.slow.len() > SLOW_PARTITIONS_MAX {
            self.slow.clear();
        }
    }
}

/// Permits whose number follows the limit.
struct Pool {
    permits: Semaphore,
    /// Permits in existence. This exceeds the limit until the surplus permits are returned.
    size: NodeMutex<usize>,
    /// The callers of each lane that may wait for a permit.
    heads: [Semaphore; 2],
}

impl Pool {
    fn new() -> Self {
        Self { permits: Semaphore::new(LIMIT_INITIAL), size: LIMIT_INITIAL.into(), heads: [JOURNAL_SHARE, 1].map(Semaphore::new) }
    }

    /// The semaphores are never closed, so this returns a permit.
    async fn acquire(&self, lane: Lane) -> Option<SemaphorePermit<'_>> {
        let _head = self.heads[lane as usize].acquire().await;
        self.permits.acquire().await.ok()
    }

    fn release(&self, permit: Option<SemaphorePermit<'_>>, max: usize) {
        let mut size = self.size.lock();
        if let Some(permit) = permit
            && *size > max
        {
            *size -= 1;
            permit.forget();
        }
    }

    fn resize(&self, max: usize) {
        let mut size = self.size.lock();
        if *size < max {
            self.permits.add_permits(max - *size);
            *size = max;
        } else if *size > max {
            *size -= self.permits.forget_permits(*size - max);
        }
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
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::task::JoinSet;
    use tokio::time::sleep;

    use super::*;

    const FAST: Sample = Sample { is_slow: false, was_slow: false, has_waiters: false };
    const SLOW: Sample = Sample { is_slow: true, ..FAST };

    /// Repeats the samples for whole rounds.
    fn limit_after(rounds: usize, samples: &[Sample]) -> usize {
        let mut limit = Limit::new();
        for _ in 0..rounds {
            samples.iter().cycle().take(limit.max).for_each(|sample| limit.record(*sample));
        }
        limit.max
    }

    #[test]
    fn limit_grows_by_one_per_round_while_callers_wait() {
        assert_eq!(limit_after(3, &[Sample { has_waiters: true, ..FAST }]), LIMIT_INITIAL + 3);
        assert_eq!(limit_after(3, &[FAST]), LIMIT_INITIAL);
        assert_eq!(limit_after(LIMIT_MAX, &[Sample { has_waiters: true, ..FAST }]), LIMIT_MAX);
    }

    #[test]
    fn limit_shrinks_only_when_most_of_a_round_is_slow() {
        assert_eq!(limit_after(1, &[SLOW, SLOW, FAST]), LIMIT_INITIAL * 4 / 5);
        assert_eq!(limit_after(20, &[SLOW]), LIMIT_MIN);
        assert_eq!(limit_after(20, &[SLOW, FAST, FAST]), LIMIT_INITIAL);
        assert_eq!(limit_after(20, &[Sample { was_slow: true, ..SLOW }]), LIMIT_INITIAL);
    }

    async fn append(gate: &Gate, slot: u16, statement: impl Future<Output = Result<(), Error>>) -> Duration {
        let started = Instant::now();
        let _ = gate.run(Lane::Journal, SlotId(slot).into(), statement).await;
        started.elapsed()
    }

    async fn respond(after_ms: u64, result: Result<(), Error>) -> Result<(), Error> {
        sleep(Duration::from_millis(after_ms)).await;
        result
    }

    /// Keeps one statement in flight on each of `count` slots, which start `apart_ms` apart. Returns the longest wait of another slot.
    async fn longest_wait_beside(gate: Arc<Gate>, count: u16, apart_ms: u64, after_ms: u64, result: Result<(), Error>) -> Duration {
        let mut slots = JoinSet::new();
        for slot in 1..=count {
            let gate = gate.clone();
            let result = result.clone();
            slots.spawn(async move {
                sleep(Duration::from_millis(u64::from(slot) * apart_ms)).await;
                loop {
                    append(&gate, slot, respond(after_ms, result.clone())).await;
                }
            });
        }
        let mut longest = Duration::ZERO;
        for _ in 0..1_000 {
            sleep(Duration::from_millis(500)).await;
            longest = longest.max(append(&gate, 0, respond(5, Ok(()))).await);
        }
        longest
    }

    #[tokio::test(start_paused = true)]
    async fn slow_or_failing_partitions_do_not_delay_another() {
        for (after_ms, result) in [(500, Ok(())), (3_000, Ok(())), (3_000, Err(Error::Unknown(String::new())))] {
            let gate = Arc::new(Gate::new(Metrics::new()));
            assert!(longest_wait_beside(gate.clone(), 300, 1_500, after_ms, result).await < SLOW_THRESHOLD, "{after_ms} ms");
            assert!(gate.state.lock().limit.max >= LIMIT_INITIAL);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn busy_slots_that_slow_down_together_do_not_outvote_a_quiet_one() {
        let gate = Arc::new(Gate::new(Metrics::new()));
        assert!(longest_wait_beside(gate.clone(), 20, 0, 800, Ok(())).await < SLOW_THRESHOLD);
        assert!(gate.state.lock().limit.max > LIMIT_INITIAL / 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_burst_passes_the_slow_third_of_its_slots() {
        let gate = Gate::new(Metrics::new());
        let is_slow = |slot: u16| slot.is_multiple_of(3);
        let appends = (0..300).map(|slot| append(&gate, slot, respond(if is_slow(slot) { 3_000 } else { 5 }, Ok(()))));
        let waits = futures_util::future::join_all(appends).await;
        assert!((0..300).all(|slot| is_slow(slot) || waits[usize::from(slot)] < Duration::from_secs(1)), "{waits:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_database_that_is_slow_throughout_gets_few_statements() {
        for after_ms in [300, 3_000] {
            let gate = Gate::new(Metrics::new());
            let running = AtomicUsize::new(0);
            let at_last_start = AtomicUsize::new(0);
            let statement = async || {
                at_last_start.store(running.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
                let result = respond(after_ms, Ok(())).await;
                running.fetch_sub(1, Ordering::Relaxed);
                result
            };
            let slot = async |slot| {
                for _ in 0..5 {
                    append(&gate, slot, statement()).await;
                }
            };
            futures_util::future::join_all((0..100).map(slot)).await;
            assert!(at_last_start.into_inner() <= LIMIT_MIN, "{after_ms} ms");
        }
    }

    /// Queues the statements in order at a gate with one free permit, and returns the order in which they start.
    async fn start_order(lanes: Vec<Lane>) -> Vec<Lane> {
        let (gate, started) = (Gate::new(Metrics::new()), NodeMutex::new(Vec::new()));
        let mut held = gate.responsive.permits.acquire_many(LIMIT_INITIAL as u32).await.unwrap();
        let statement = |lane| {
            let started = &started;
            gate.run(lane, SlotId(0).into(), async move {
                started.lock().push(lane);
                tokio::task::yield_now().await;
                Ok(())
            })
        };
        let mut all = pin!(futures_util::future::join_all(lanes.into_iter().map(statement)));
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
        let gate = Gate::new(Metrics::new());
        let partition = |name: &str| Partition::from(&schema::record::Username::key_of(name));
        let is_free = |name: &str| crate::conformance::lose_response(gate.lock_partition(partition(name))).is_ready();
        let held = gate.lock_partition(partition("user1")).await;
        assert!(!is_free("user2") && is_free("ada"));
        drop(held);
        assert!(is_free("user2"));
    }

    #[tokio::test]
    async fn permits_follow_the_limit_and_do_not_leak() {
        let gate = Gate::new(Metrics::new());
        let sizes = || [&gate.responsive, &gate.slow].map(|pool| (*pool.size.lock(), pool.permits.available_permits()));
        for slot in 0..200 {
            append(&gate, slot, async { Err(Error::Unknown(String::new())) }).await;
        }
        assert_eq!(sizes(), [(LIMIT_MIN, LIMIT_MIN); 2]);
        let cancelled = gate.run(Lane::Other, SlotId(0).into(), std::future::pending::<Result<(), Error>>());
        drop(crate::conformance::lose_response(cancelled));
        assert_eq!(sizes(), [(LIMIT_MIN, LIMIT_MIN); 2]);
    }
}
