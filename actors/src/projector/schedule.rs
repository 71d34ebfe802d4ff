//! Projects the journalled events of all the node's slots in shared rounds, and raises their watermarks.
//!
//! Invariant: rows are written, then synced, and only then is the watermark raised. A crash in between only repeats harmless writes.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use schema::SlotId;
use store::{Error, Journal};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::ROWS_MAX;
use super::round::Batch;
use crate::config::Config;
use crate::confirmations::Confirmations;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::journal::Tails;

/// Events per round, over all slots. Rounds are short, so a slot with blocked appends does not wait long.
const ROUND_EVENTS: usize = 4_096;
/// The part of a round that is reserved for events from before the run started, so that full slots cannot starve quiet ones.
const ROUND_DUE_EVENTS: usize = ROUND_EVENTS / 4;
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The projector runs without pausing once a slot's tail reaches this fraction of its limit, or all tails together reach half this fraction
/// of the node's limit. Appends would otherwise start to wait.
const BACKLOG_DIVISOR: usize = 8;
/// With the default limits, a slot must append 140,000 events a second to fill its tail between two checks.
const BACKLOG_POLL_INTERVAL: Duration = Duration::from_millis(50);
const CONCURRENT_RETRIES: usize = 16;
/// A run is postponed while each wait adds this many events, up to `BUSY_WAIT_MAX`, so that more events share each head and watermark.
const BUSY_EVENTS: usize = 256;
const BUSY_WAIT_MAX: Duration = Duration::from_secs(5);

pub struct Projector {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub reader: Reader,
    pub confirmations: Arc<Confirmations>,
    pub journal: Arc<dyn Journal>,
    /// Wakes the projector. A slot notifies it when its tail grows long.
    pub wakeup: Arc<Notify>,
    /// Called after a slot's watermark has risen.
    pub projected: Box<dyn Fn(SlotId, u64) + Send + Sync>,
}

/// Whether a round may spread its writes over time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pacing {
    /// The round runs on its schedule.
    Regular,
    /// A flush or a backlog waits for the round.
    Urgent,
}

impl Projector {
    pub async fn run(self: Arc<Self>) {
        futures_util::future::join3(self.run_rounds(), self.run_retries(), self.run_sweeps()).await;
    }

    async fn run_retries(&self) {
        loop {
            self.wait_for_work().await;
            tokio::time::sleep(RETRY_DELAY).await;
            if let Err(error) = self.retry_failed().await {
                tracing::debug!(%error, "projection retry failed");
            }
        }
    }

    async fn run_rounds(&self) {
        loop {
            // A wake-up from during the last run is usually stale. A tail that is still long repeats it with its next append.
            self.wakeup.notified().now_or_never();
            self.wait_for_work().await;
            let mut pacing = Pacing::Urgent;
            if !self.has_backlog() {
                self.wait_for_run().await;
                pacing = Pacing::Regular;
            }
            let ends = self.last_blocks(self.healthy_slots());
            // A failure is recorded on the slots of its round.
            if self.project_up_to(ends, pacing).await.is_err() {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }

    async fn wait_for_work(&self) {
        self.tails.commits.wait_until(|| self.has_work()).await;
    }

    pub(super) fn has_work(&self) -> bool {
        self.slots().any(|slot| self.tails.slot(slot).span().is_some() || self.has_failed(slot))
    }

    /// Lets events collect until a tail is long, traffic is low, or `BUSY_WAIT_MAX` has passed. Only a backlog shortens the minimum delay.
    async fn wait_for_run(&self) {
        let (delay_min, wait_max) = self.env.config.projection_interval;
        let started = Instant::now();
        let mut events = 0;
        let earliest = started + delay_min;
        if tokio::time::timeout_at(earliest, self.wakeup.notified()).await.is_ok() {
            return self.wait_for_backlog(earliest).await;
        }
        while tokio::time::timeout(wait_max, self.wakeup.notified()).await.is_err() {
            let before = std::mem::replace(&mut events, self.healthy_slots().map(|slot| self.tails.slot(slot).events()).sum());
            if events < before + BUSY_EVENTS || started.elapsed() >= BUSY_WAIT_MAX || self.has_backlog() {
                return;
            }
        }
    }

    /// Polls, because a long tail sends a wake-up with every append, and each check visits every slot.
    async fn wait_for_backlog(&self, deadline: Instant) {
        loop {
            tokio::time::sleep_until(deadline.min(Instant::now() + BACKLOG_POLL_INTERVAL)).await;
            if Instant::now() >= deadline || self.has_backlog() {
                return;
            }
        }
    }

    fn has_backlog(&self) -> bool {
        self.events_without_backlog().is_none()
    }

    /// The events in the healthy slots' tails, or `None` if they are a backlog.
    fn events_without_backlog(&self) -> Option<usize> {
        let Config { tail_events_max, tail_bytes_max, node_tail_bytes_max, .. } = self.env.config;
        // Excludes bytes reserved by appends in flight, which cannot be projected yet.
        let mut node_bytes = 0;
        let events_of = |slot| {
            let tail = self.tails.slot(slot);
            let events = tail.events();
            let bytes = tail.bytes();
            node_bytes += bytes;
            let is_backlog = events >= tail_events_max / BACKLOG_DIVISOR
                || bytes >= tail_bytes_max / BACKLOG_DIVISOR
                || node_bytes >= node_tail_bytes_max / BACKLOG_DIVISOR / 2;
            (!is_backlog).then_some(events)
        };
        self.healthy_slots().map(events_of).sum()
    }

    /// How many store calls a paced write makes in a `step` of time, or `None` if it must not be paced.
    pub(super) fn paced_calls(&self, pacing: Pacing, step: Duration) -> Option<usize> {
        let period = self.env.config.projection_pacing;
        if pacing == Pacing::Urgent || period.is_zero() {
            return None;
        }
        Some(calls_per_step(self.events_without_backlog()?, step, period))
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = SlotId> {
        (0..self.env.config.slots).map(SlotId)
    }

    /// Projects everything that was in the tails before the call. Events that arrive meanwhile cannot keep it from returning. On a store
    /// with a write barrier, it writes the rows without waiting for the barrier and leaves the watermarks unchanged.
    pub async fn flush(&self) -> Result<(), Error> {
        let ends = self.last_blocks(self.slots());
        if !ends.is_empty() && self.has_barrier().await? {
            let batches = self.oldest_batches(&self.due_slots(&ends), usize::MAX);
            return self.write_rows(&batches, Pacing::Urgent).await;
        }
        self.project_up_to(ends, Pacing::Urgent).await
    }

    /// Flushes one slot, so that its next owner has little to replay. Does nothing with a write barrier, which a handover cannot wait for.
    pub async fn flush_slot(&self, slot: SlotId) -> Result<(), Error> {
        let ends = self.last_blocks([slot]);
        if ends.is_empty() || self.has_barrier().await? {
            return Ok(());
        }
        self.project_up_to(ends, Pacing::Urgent).await
    }

    async fn has_barrier(&self) -> Result<bool, Error> {
        Ok(self.env.records.write_barrier().await?.is_some())
    }

    /// The newest block of each slot that has a tail.
    fn last_blocks(&self, slots: impl IntoIterator<Item = SlotId>) -> Vec<(SlotId, u64)> {
        slots.into_iter().filter_map(|slot| Some((slot, self.tails.slot(slot).span()?.1))).collect()
    }

    fn due_slots(&self, ends: &[(SlotId, u64)]) -> Vec<SlotId> {
        let is_due = |slot, end| self.tails.slot(slot).span().is_some_and(|(first, _)| first <= end);
        ends.iter().filter(|(slot, end)| is_due(*slot, *end)).map(|(slot, _)| *slot).collect()
    }

    fn oldest_batches(&self, slots: &[SlotId], events: usize) -> Vec<Batch> {
        slots.iter().filter_map(|slot| self.tails.slot(*slot).oldest(events).map(|(block, events)| (*slot, block, events))).collect()
    }

    async fn project_up_to(&self, ends: Vec<(SlotId, u64)>, pacing: Pacing) -> Result<(), Error> {
        loop {
            let due = self.due_slots(&ends);
            if due.is_empty() {
                return Ok(());
            }
            let barrier = self.env.records.write_barrier().await.inspect_err(|error| self.fail(&self.oldest_batches(&due, 1), error))?;
            // A barrier takes seconds, so one has to cover everything.
            let batches = if barrier.is_some() { self.oldest_batches(&due, usize::MAX) } else { self.plan_round(&due) };
            self.run_round(&batches, barrier, pacing).await?;
        }
    }

    /// Writes each failed slot's rows separately. A slot rejoins the shared rounds as soon as it succeeds.
    async fn retry_failed(&self) -> Result<(), Error> {
        let failed = self.slots().filter(|slot| self.has_failed(*slot));
        let (due, empty): (Vec<SlotId>, Vec<SlotId>) = failed.partition(|slot| self.tails.slot(*slot).span().is_some());
        empty.into_iter().for_each(|slot| self.record(slot, &Ok(())));
        if due.is_empty() {
            return Ok(());
        }
        let barrier = self.env.records.write_barrier().await?;
        let batches = self.oldest_batches(&due, ROUND_EVENTS);
        let mut written = Vec::new();
        for part in batches.chunks(CONCURRENT_RETRIES) {
            let writes: Vec<_> = part.chunks(1).map(|batch| self.write_rows(batch, Pacing::Urgent)).collect();
            for (result, batch) in join_all(writes).await.into_iter().zip(part) {
                match result {
                    Ok(()) => written.push(batch.clone()),
                    Err(error) => self.record(batch.0, &Err(error)),
                }
            }
        }
        if written.is_empty() { Ok(()) } else { self.commit(&written, barrier, Pacing::Urgent).await }
    }

    fn has_failed(&self, slot: SlotId) -> bool {
        self.tails.slot(slot).projection_failure.is_set()
    }

    fn healthy_slots(&self) -> impl Iterator<Item = SlotId> {
        self.slots().filter(move |slot| !self.has_failed(*slot))
    }

    /// Selects a round's events. The reserved part goes to the `due` slots, smallest first, because they finish soonest. The rest goes to
    /// the fullest slots, whose appends would block first.
    fn plan_round(&self, due: &[SlotId]) -> Vec<Batch> {
        // A tail with only empty blocks counts as one event, or it would never be selected.
        let sized = |slot| (self.tails.slot(slot).events().max(1), slot);
        let mut quietest: Vec<(usize, SlotId)> = due.iter().copied().map(sized).collect();
        quietest.sort_unstable();
        // Without a backlog, the other slots collect more events until the next run.
        let has_backlog = self.has_backlog();
        let mut fullest: Vec<(usize, SlotId)> =
            self.slots().filter(|slot| due.contains(slot) || has_backlog && !self.has_failed(*slot)).map(sized).collect();
        fullest.sort_unstable_by_key(|(events, _)| Reverse(*events));
        let mut shares: HashMap<SlotId, usize> = HashMap::new();
        let unused = allocate(ROUND_DUE_EVENTS, &quietest, &mut shares);
        allocate(ROUND_EVENTS - ROUND_DUE_EVENTS + unused, &fullest, &mut shares);
        let batch = |(_, slot): (usize, SlotId)| {
            let share = shares.get(&slot).filter(|share| **share > 0)?;
            let (block, events) = self.tails.slot(slot).oldest(*share)?;
            Some((slot, block, events))
        };
        fullest.into_iter().filter_map(batch).collect()
    }
}

/// Raises each slot's share towards its event count, in order, until `remaining` events are allocated. Returns the unused number.
fn allocate(mut remaining: usize, slots: &[(usize, SlotId)], shares: &mut HashMap<SlotId, usize>) -> usize {
    for (events, slot) in slots {
        let share = shares.entry(*slot).or_default();
        let more = remaining.min(events.saturating_sub(*share));
        (*share, remaining) = (*share + more, remaining - more);
    }
    remaining
}

/// The rate is the one that would write the waiting events in one `period`. It therefore settles at the rate at which events arrive. A fixed
/// rate would leave a busy node a burst to catch up, during which it would refuse posts.
fn calls_per_step(waiting_events: usize, step: Duration, period: Duration) -> usize {
    let rows = waiting_events as f64 * step.div_duration_f64(period);
    (rows as usize / ROWS_MAX).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paced_writes_keep_up_with_any_rate_without_a_burst() {
        for events_per_step in [50, 250, 600] {
            let mut waiting = 0;
            for _ in 0..2_000 {
                waiting += events_per_step;
                let rows = calls_per_step(waiting, Duration::from_millis(10), Duration::from_secs(1)) * ROWS_MAX;
                assert!(rows <= events_per_step + ROWS_MAX, "{rows} rows for {events_per_step} events");
                waiting = waiting.saturating_sub(rows);
            }
            assert!(waiting <= 100 * (events_per_step + ROWS_MAX), "{waiting} events wait");
        }
    }
}
