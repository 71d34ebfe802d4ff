//! Drops old segments: marks the list row, deletes the partition, then deletes the row. The next trim completes an interrupted removal.

use schema::SlotId;
use schema::record::BackupHold;

use super::{Position, Segment, column, signed};
use crate::clock::now_ms;
use crate::cql::Cql;
use crate::{Error, Records, RecordsExt};

/// Deletions are dated this far ahead, so that they also cover late writes. ScyllaDB rejects more than three days.
const DELETE_AHEAD_MS: u64 = 2 * 24 * 3_600_000;

fn deletion_timestamp() -> i64 {
    signed((now_ms() + DELETE_AHEAD_MS) * 1_000)
}

impl Cql {
    pub(super) async fn trim_segments(&self, slot: SlotId, upto: u64) -> Result<(), Error> {
        // Trims are frequent and almost never have anything to drop, so the cached oldest segment is checked first.
        let oldest = self.oldest.lock().get(&slot).copied();
        if oldest.is_some_and(|oldest| oldest.first > upto || !oldest.ends_with(upto, now_ms())) {
            return Ok(());
        }
        let mut segments = self.segments(slot).await?;
        let Some(last) = segments.last() else { return Ok(()) };
        if last.first <= upto && last.ends_with(upto, now_ms()) {
            segments.live.extend(self.roll_over(slot, last, upto).await?);
        }
        let mut obsolete = segments.up_to(upto);
        // The hold is checked after the watermark rose, so a backup that starts later reads from the new watermark.
        if !obsolete.is_empty() && self.is_held_by_backup().await? {
            return Ok(());
        }
        let oldest = segments.live[obsolete.len()];
        obsolete.extend(segments.dropped.iter().filter(|first| **first < oldest.first));
        obsolete.sort_unstable();
        self.drop_segments(slot, &obsolete).await?;
        self.oldest.lock().insert(slot, oldest);
        Ok(())
    }

    /// The last segment holds the slot's head, so it needs a successor before it can be dropped. `None`: it has blocks above `upto`.
    async fn roll_over(&self, slot: SlotId, last: Segment, upto: u64) -> Result<Option<Segment>, Error> {
        let Some(state) = self.segment_state(slot, last.first).await?.filter(|state| (last.first..=upto).contains(&state.head)) else {
            return Ok(None);
        };
        if !state.is_sealed {
            let values = (column(slot), signed(last.first), signed(state.epoch), signed(state.head));
            if !last.ends_with(state.head, now_ms()) || self.conditional(slot, &self.statements.journal.seal, values).await?.is_some() {
                return Ok(None);
            }
        }
        // Cached as sealed before any node can own the successor.
        self.cache_position(slot, Some(Position { segment: last, is_sealed: true }));
        let next = self.next_segment(slot, last.first, state.epoch).await?;
        self.cache_position(slot, next.map(Position::new));
        Ok(next)
    }

    async fn is_held_by_backup(&self) -> Result<bool, Error> {
        Ok(self.fetch::<BackupHold>(BackupHold::key_of()).await?.is_some_and(|(hold, _)| hold.until > now_ms()))
    }

    /// `segments` must be the slot's oldest, in order.
    pub(super) async fn drop_segments(&self, slot: SlotId, segments: &[u64]) -> Result<(), Error> {
        let Some(newest) = segments.last() else { return Ok(()) };
        let barrier = self.write_barrier().await?;
        for first in segments {
            self.write(&self.statements.journal.mark_dropped, (column(slot), signed(*first))).await?;
            self.write(&self.statements.journal.drop, (deletion_timestamp(), column(slot), signed(*first))).await?;
        }
        // A partition that a power cut brings back must still be listed, or it would never be dropped.
        if let Some(barrier) = barrier {
            barrier.await?;
        }
        self.unlist_up_to(slot, *newest).await
    }

    /// Each range tombstone covers all earlier ones, so a read of the list crosses only the newest.
    pub(super) async fn unlist_up_to(&self, slot: SlotId, segment: u64) -> Result<(), Error> {
        self.write(&self.statements.journal.unlist_segments, (deletion_timestamp(), column(slot), signed(segment))).await
    }
}
