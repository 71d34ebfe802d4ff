//! One round of projection: write the rows, wait until they are durable, then raise the watermarks.
//!
//! Invariant: events stay in the tail until their rows are durable, so rows that a power cut takes are never missed by a reader.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use schema::record::{MentionRow, Table, Watermark};
use schema::{Event, EventBody, SlotId};
use store::{Barrier, Error, RecordsExt, Write};

use super::projector::Calm;
use super::{Projector, erasure, project};
use crate::telemetry::metrics::metrics;

/// Events that are made into rows without a pause: a message on its way may wait for this thread.
const PART_EVENTS: usize = 32;
/// Rows that are written at once; and while nobody waits for them, so that no message waits for a burst.
const WRITES_MAX: usize = 2_048;
const CALM_WRITES_MAX: usize = 64;
/// After each of those.
const CALM_REST: Duration = Duration::from_millis(5);
/// Rows of one store call: what the store lets in between people's messages.
const ROWS_MAX: usize = 128;
const CONCURRENT_ERASURES: usize = 16;

/// A slot, a block, and the slot's unprojected events up to that block.
pub(super) type Batch = (SlotId, u64, Vec<Arc<Event>>);

impl Projector {
    /// `barrier` must have been taken just before the call.
    pub(super) async fn round(&self, batches: &[Batch], barrier: Option<Barrier<'_>>, calm: Calm) -> Result<(), Error> {
        let began = std::time::Instant::now();
        self.write_rows(batches, calm).await.inspect_err(|error| self.fail(batches, error))?;
        self.commit(batches, barrier).await?;
        metrics().project_seconds.record(began.elapsed().as_secs_f64());
        Ok(())
    }

    pub(super) async fn write_rows(&self, batches: &[Batch], calm: Calm) -> Result<(), Error> {
        let (mut writes, mut heads, mut since_yield) = (Vec::new(), Vec::new(), 0);
        for (slot, _, events) in batches {
            for part in events.chunks(PART_EVENTS) {
                let mut rows = project(*slot, part.iter().map(|e| &**e));
                if self.reader.is_upgraded() {
                    rows.retain(|write| !MentionRow::is_legacy_key(&write.key));
                }
                let (of_heads, others): (Vec<Write>, Vec<Write>) = rows.into_iter().partition(|write| write.key.table == Table::RoomHeads);
                heads.extend(of_heads);
                writes.extend(others);
                since_yield += part.len();
                // `is_calm` visits every slot, and a yield polls the I/O driver: neither is done for each small batch.
                if writes.len() >= WRITES_MAX || writes.len() >= CALM_WRITES_MAX && self.is_calm(calm) {
                    self.write(std::mem::take(&mut writes), calm).await?;
                } else if since_yield >= PART_EVENTS {
                    tokio::task::yield_now().await;
                } else {
                    continue;
                }
                since_yield = 0;
            }
        }
        self.write(writes, calm).await?;
        // Who finds a room's head finds all other rows of what happened up to it.
        self.write(heads, calm).await?;
        let events = batches.iter().flat_map(|(_, _, events)| events);
        let deletions: Vec<Arc<Event>> = events.filter(|event| matches!(event.body, EventBody::Delete { .. })).cloned().collect();
        for part in deletions.chunks(CONCURRENT_ERASURES) {
            let reads: Vec<_> = part.iter().map(|delete| erasure::rows(&*self.reader.records, delete)).collect();
            let writes = try_join_all(reads).await?.concat();
            self.write(writes, calm).await?;
        }
        Ok(())
    }

    /// Completes batches whose rows were written after `barrier` was taken.
    pub(super) async fn commit(&self, batches: &[Batch], barrier: Option<Barrier<'_>>) -> Result<(), Error> {
        // With a barrier, the watermark needs a wait of its own, so trimming is left to the sweep.
        let may_trim = barrier.is_none();
        let synced = barrier.unwrap_or_else(|| self.reader.records.sync());
        synced.await.inspect_err(|error| self.fail(batches, error))?;
        // Side by side: the store makes one group of what the slots ask for.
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

    /// In many small calls at once: the store takes as many of them in one group as messages leave room for. Calmly one after the other.
    async fn write(&self, writes: Vec<Write>, calm: Calm) -> Result<(), Error> {
        let mut writes = writes.into_iter().peekable();
        let mut calls = Vec::new();
        while writes.peek().is_some() {
            let call = self.reader.records.put_many(writes.by_ref().take(ROWS_MAX).collect());
            if self.is_calm(calm) {
                call.await?;
                tokio::time::sleep(CALM_REST).await;
            } else {
                calls.push(call);
            }
        }
        try_join_all(calls).await.map(drop)
    }
}
