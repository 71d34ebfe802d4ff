//! One round of projection: write the rows, wait until they are durable, then raise the watermarks.
//!
//! Invariant: events stay in the tail until their rows are durable, so a reader never misses rows that were lost in a power cut.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use schema::record::{MentionRow, Table, Watermark};
use schema::{Event, EventBody, SlotId};
use store::{Barrier, Error, RecordsExt, Write};

use super::projector::Pacing;
use super::{Projector, erasure, project};
use crate::telemetry::metrics::metrics;

/// Events converted to rows between yields, because a message in flight may be waiting for this thread.
const PART_EVENTS: usize = 32;
/// Rows written at once, normally and while pacing. Pacing keeps appends from queueing behind a burst.
const WRITES_MAX: usize = 2_048;
const PACED_WRITES_MAX: usize = 64;
/// Pause after each paced write.
const PACED_WRITE_DELAY: Duration = Duration::from_millis(5);
/// Rows per store call. The store interleaves calls of this size with appends.
const ROWS_MAX: usize = 128;
const CONCURRENT_ERASURES: usize = 16;

/// A slot, a block, and the slot's unprojected events up to that block.
pub(super) type Batch = (SlotId, u64, Vec<Arc<Event>>);

impl Projector {
    /// `barrier` must have been taken just before the call.
    pub(super) async fn run_round(&self, batches: &[Batch], barrier: Option<Barrier<'_>>, pacing: Pacing) -> Result<(), Error> {
        let started = std::time::Instant::now();
        self.write_rows(batches, pacing).await.inspect_err(|error| self.fail(batches, error))?;
        self.commit(batches, barrier).await?;
        metrics().project_seconds.record(started.elapsed().as_secs_f64());
        Ok(())
    }

    pub(super) async fn write_rows(&self, batches: &[Batch], pacing: Pacing) -> Result<(), Error> {
        let (mut writes, mut heads, mut since_yield) = (Vec::new(), Vec::new(), 0);
        for (slot, _, events) in batches {
            for part in events.chunks(PART_EVENTS) {
                let mut rows = project(*slot, part.iter().map(|e| &**e));
                if self.reader.is_upgraded() {
                    rows.retain(|write| !MentionRow::is_legacy_key(&write.key));
                }
                let (head_rows, others): (Vec<Write>, Vec<Write>) = rows.into_iter().partition(|write| write.key.table == Table::RoomHeads);
                heads.extend(head_rows);
                writes.extend(others);
                since_yield += part.len();
                // `should_pace` visits every slot, and a yield polls the I/O driver: neither is done for each small batch.
                if writes.len() >= WRITES_MAX || writes.len() >= PACED_WRITES_MAX && self.should_pace(pacing) {
                    self.write(std::mem::take(&mut writes), pacing).await?;
                } else if since_yield >= PART_EVENTS {
                    tokio::task::yield_now().await;
                } else {
                    continue;
                }
                since_yield = 0;
            }
        }
        self.write(writes, pacing).await?;
        // Heads are written last, so a reader that finds a head also finds all other rows up to it.
        self.write(heads, pacing).await?;
        let events = batches.iter().flat_map(|(_, _, events)| events);
        let deletions: Vec<Arc<Event>> = events.filter(|event| matches!(event.body, EventBody::Delete { .. })).cloned().collect();
        for part in deletions.chunks(CONCURRENT_ERASURES) {
            let reads: Vec<_> = part.iter().map(|delete| erasure::rows(&*self.reader.records, delete)).collect();
            let writes = try_join_all(reads).await?.concat();
            self.write(writes, pacing).await?;
        }
        Ok(())
    }

    /// Completes batches whose rows were written after `barrier` was taken.
    pub(super) async fn commit(&self, batches: &[Batch], barrier: Option<Barrier<'_>>) -> Result<(), Error> {
        // With a barrier, the watermark needs a wait of its own, so trimming is left to the sweep.
        let may_trim = barrier.is_none();
        let synced = barrier.unwrap_or_else(|| self.reader.records.sync());
        synced.await.inspect_err(|error| self.fail(batches, error))?;
        // Concurrent, so that the store can commit the watermarks as one group.
        let raises: Vec<_> = batches.iter().map(|(slot, block, _)| self.raise(*slot, *block, may_trim)).collect();
        join_all(raises).await.into_iter().collect()
    }

    async fn raise(&self, slot: SlotId, block: u64, may_trim: bool) -> Result<(), Error> {
        let raised = self.reader.records.raise(&Watermark { slot, block }, block).await;
        self.record(slot, &raised);
        raised?;
        let tail = self.reader.slot_tail(slot);
        tail.drop_upto(block);
        (self.projected)(slot, block);
        // A failing trim may be a slow one, which would delay every round.
        if may_trim && !tail.trim_failure.is_set() {
            self.trim(slot, block).await;
        }
        Ok(())
    }

    pub(super) fn record(&self, slot: SlotId, result: &Result<(), Error>) {
        self.reader.slot_tail(slot).projection_failure.record(slot, "projection", result);
    }

    pub(super) fn fail(&self, batches: &[Batch], error: &Error) {
        batches.iter().for_each(|(slot, ..)| self.record(*slot, &Err(error.clone())));
    }

    /// Makes many small calls, so that the store can fill each group commit around appends. They are concurrent, except while pacing.
    async fn write(&self, writes: Vec<Write>, pacing: Pacing) -> Result<(), Error> {
        let mut writes = writes.into_iter().peekable();
        let mut calls = Vec::new();
        while writes.peek().is_some() {
            let call = self.reader.records.put_many(writes.by_ref().take(ROWS_MAX).collect());
            if self.should_pace(pacing) {
                call.await?;
                tokio::time::sleep(PACED_WRITE_DELAY).await;
            } else {
                calls.push(call);
            }
        }
        try_join_all(calls).await.map(drop)
    }
}
