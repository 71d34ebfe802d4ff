//! One round of projection: write the rows, wait until they are durable, then raise the watermarks.
//!
//! Invariant: events stay in the tail until their rows are durable, so a reader never misses rows that were lost in a power cut.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use schema::record::{MentionRow, RoomSummary, Watermark};
use schema::{Event, EventBody, RoomId, SlotId};
use store::{Barrier, Error, RecordsExt, SegmentLimits, Write};
use tokio::time::Instant;

use super::schedule::Pacing;
use super::{Projector, ROWS_MAX, erasure, head_row, newest_only, rows};
use crate::history::{removes_text, summary};
use crate::telemetry::metrics::metrics;

/// Events converted to rows between yields, because a message in flight may be waiting for this thread.
const PART_EVENTS: usize = ROWS_MAX;
/// Rows that are prepared before they are written.
const WRITES_MAX: usize = 2_048;
/// Pause after each step of a paced write. Pacing keeps appends from queueing behind a burst.
const PACED_WRITE_DELAY: Duration = Duration::from_millis(5);
/// A regular round trims a journal only this often per full segment, because nothing but whole segments can be dropped.
const TRIMS_PER_SEGMENT: u64 = 4;

/// A slot, a block, and the slot's unprojected events up to that block.
pub(super) type Batch = (SlotId, u64, Vec<Arc<Event>>);

impl Projector {
    /// `barrier` must have been taken just before the call.
    pub(super) async fn run_round(&self, batches: &[Batch], barrier: Option<Barrier<'_>>, pacing: Pacing) -> Result<(), Error> {
        let started = std::time::Instant::now();
        self.write_rows(batches, pacing).await.inspect_err(|error| self.fail(batches, error))?;
        self.commit(batches, barrier, pacing).await?;
        metrics().project_seconds.record(started.elapsed().as_secs_f64());
        Ok(())
    }

    pub(super) async fn write_rows(&self, batches: &[Batch], pacing: Pacing) -> Result<(), Error> {
        // In the order of their keys, consecutive rows share their path through the store's index.
        let mut sorted: Vec<(RoomId, u64, &Event)> =
            batches.iter().flat_map(|(_, _, events)| events).map(|event| (event.room, event.seq, &**event)).collect();
        sorted.sort_unstable_by_key(|(room, seq, _)| (*room, *seq));
        let mut writes = Vec::new();
        for part in sorted.chunks(PART_EVENTS) {
            writes.extend(self.rows_of(part));
            if writes.len() >= WRITES_MAX {
                self.write(std::mem::take(&mut writes), pacing).await?;
            } else {
                tokio::task::yield_now().await;
            }
        }
        writes.extend(self.summary_rows(batches));
        self.write(writes, pacing).await?;
        // Heads are written last, so a reader that finds a head also finds all other rows up to it.
        self.write(head_rows(batches), pacing).await?;
        let events = batches.iter().flat_map(|(_, _, events)| events);
        let mut removals: Vec<Arc<Event>> = events.filter(|event| removes_text(event, self.reader.keeps_edit_history())).cloned().collect();
        erasure::drop_covered(&mut removals);
        for part in removals.chunks(erasure::REMOVALS_PER_READ) {
            let writes = erasure::rows(&*self.env.records, part).await?;
            self.write(writes, pacing).await?;
        }
        Ok(())
    }

    fn rows_of(&self, events: &[(RoomId, u64, &Event)]) -> Vec<Write> {
        let mut writes = Vec::with_capacity(events.len());
        events.iter().for_each(|(_, _, event)| rows(event, &mut writes));
        // Plain messages have only their history rows, whose keys are distinct.
        if writes.len() == events.len() {
            return writes;
        }
        writes.retain(|write| !MentionRow::is_legacy_key(&write.key));
        newest_only(writes)
    }

    fn summary_rows(&self, batches: &[Batch]) -> Vec<Write> {
        let mut writes = Vec::new();
        for (slot, _, events) in batches {
            for event in events {
                let first = summary::first(*slot, event);
                writes.extend(first.map(|first| Write::put(&first, RoomSummary::stamp_at(event.seq))));
                writes.extend(summary::deletion(*slot, event));
            }
        }
        newest_only(writes)
    }

    /// Completes batches whose rows were written after `barrier` was taken.
    pub(super) async fn commit(&self, batches: &[Batch], barrier: Option<Barrier<'_>>, pacing: Pacing) -> Result<(), Error> {
        let trim_every = if pacing == Pacing::Regular { (SegmentLimits::current().blocks / TRIMS_PER_SEGMENT).max(1) } else { 1 };
        // With a barrier, the watermark needs a wait of its own, so trimming is left to the sweep.
        let trim_every = barrier.is_none().then_some(trim_every);
        let synced = barrier.unwrap_or_else(|| self.env.records.sync());
        synced.await.inspect_err(|error| self.fail(batches, error))?;
        self.confirmations.confirm_changes(membership_events(batches)).await.inspect_err(|error| self.fail(batches, error))?;
        let watermarks = batches.iter().map(|(slot, block, _)| Write::put(&Watermark { slot: *slot, block: *block }, *block));
        // After a failure each slot raises its own, so that one slot's fault does not hold back the others.
        let is_raised = batches.len() > 1 && self.env.records.put_max_many(watermarks.collect()).await.is_ok();
        let raises: Vec<_> = batches.iter().map(|(slot, block, _)| self.raise(*slot, *block, is_raised, trim_every)).collect();
        join_all(raises).await.into_iter().collect()
    }

    /// Also trims the journal if the watermark passes a multiple of `trim_every` blocks.
    async fn raise(&self, slot: SlotId, block: u64, is_raised: bool, trim_every: Option<u64>) -> Result<(), Error> {
        let raised = if is_raised { Ok(()) } else { self.env.records.raise(&Watermark { slot, block }, block).await };
        self.record(slot, &raised);
        raised?;
        let tail = self.tails.slot(slot);
        let is_trim_due = trim_every.is_some_and(|blocks| block / blocks > tail.watermark() / blocks);
        tail.drop_upto(block);
        (self.projected)(slot, block);
        // A failing trim may be a slow one, which would delay every round.
        if is_trim_due && !tail.trim_failure.is_set() {
            self.trim(slot, block).await;
        }
        Ok(())
    }

    pub(super) fn record(&self, slot: SlotId, result: &Result<(), Error>) {
        self.tails.slot(slot).projection_failure.record(slot, "projection", result);
        if result.is_err() {
            self.tails.commits.wake_waiters();
        }
    }

    pub(super) fn fail(&self, batches: &[Batch], error: &Error) {
        batches.iter().for_each(|(slot, ..)| self.record(*slot, &Err(error.clone())));
    }

    /// Makes many small calls, so that the store can fill each group commit around appends. Those of one step are concurrent.
    async fn write(&self, writes: Vec<Write>, pacing: Pacing) -> Result<(), Error> {
        let mut writes = writes.into_iter();
        let mut step = PACED_WRITE_DELAY;
        while writes.len() > 0 {
            let started = Instant::now();
            let paced_calls = self.paced_calls(pacing, step);
            let count = writes.len().div_ceil(ROWS_MAX).min(paced_calls.unwrap_or(usize::MAX));
            let calls: Vec<_> = (0..count).map(|_| self.env.records.put_many(writes.by_ref().take(ROWS_MAX).collect())).collect();
            try_join_all(calls).await?;
            if paced_calls.is_some() {
                tokio::time::sleep(PACED_WRITE_DELAY).await;
                step = started.elapsed();
            }
        }
        Ok(())
    }
}

fn membership_events(batches: &[Batch]) -> Vec<&Event> {
    let events = batches.iter().flat_map(|(_, _, events)| events).map(|event| &**event);
    events.filter(|event| matches!(event.body, EventBody::Created { .. } | EventBody::Member { .. })).collect()
}

/// One row per room, in the order of their keys.
fn head_rows(batches: &[Batch]) -> Vec<Write> {
    let mut heads = Vec::new();
    for (slot, _, events) in batches {
        heads.extend(events.iter().map(|event| (slot.0, event.room, Reverse(event.seq), &**event)));
    }
    heads.sort_unstable_by_key(|(slot, room, seq, _)| (*slot, *room, *seq));
    heads.dedup_by_key(|(_, room, ..)| *room);
    heads.into_iter().map(|(slot, _, _, event)| head_row(SlotId(slot), event)).collect()
}
