//! The building blocks of the journal calls: listing segments, reading a segment's state, and creating the next segment.

use schema::SlotId;
use uuid::Uuid;

use super::position::{Segment, Segments};
use super::{column, signed, unsigned};
use crate::Error;
use crate::clock::now_ms;
use crate::cql::Cql;
use crate::cql::reply::is_tombstone_overflow;

/// A row of the segment list: first block, opening time, and whether the segment is being dropped.
type ListRow = (i64, Option<i64>, Option<bool>);

/// The static columns of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentState {
    pub epoch: u64,
    pub head: u64,
    pub last_batch: Option<Uuid>,
    pub is_sealed: bool,
}

impl Cql {
    pub(super) async fn segments(&self, slot: SlotId) -> Result<Segments, Error> {
        let rows: Vec<ListRow> = match self.select(&self.statements.journal.segments, (column(slot),)).await {
            Err(error) if is_tombstone_overflow(&error) => self.repair_list(slot).await?,
            rows => rows?,
        };
        let mut segments = Segments::default();
        for (first, opened_at, dropped) in rows {
            match dropped {
                Some(true) => segments.dropped.push(unsigned(first)),
                _ => segments.live.push(Segment { first: unsigned(first), opened_at: unsigned(opened_at.unwrap_or_default()) }),
            }
        }
        Ok(segments)
    }

    /// Older releases leave one tombstone per dropped segment, all below the live rows. This reads the live rows from the top, and
    /// covers the rest with one range tombstone.
    async fn repair_list(&self, slot: SlotId) -> Result<Vec<ListRow>, Error> {
        let mut rows = Vec::<ListRow>::new();
        let mut below = i64::MAX;
        loop {
            let found: Vec<ListRow> = match self.select(&self.statements.journal.segment_below, (column(slot), below)).await {
                Err(error) if is_tombstone_overflow(&error) && !rows.is_empty() => {
                    self.unlist_up_to(slot, unsigned(below - 1)).await?;
                    Vec::new()
                }
                found => found?,
            };
            let Some(row) = found.first() else { return Ok(rows) };
            below = row.0;
            rows.insert(0, *row);
        }
    }

    pub(super) async fn is_last(&self, slot: SlotId, segment: u64) -> Result<bool, Error> {
        Ok(self.segments(slot).await?.last().is_some_and(|last| last.first == segment))
    }

    pub(super) async fn segment_state(&self, slot: SlotId, segment: u64) -> Result<Option<SegmentState>, Error> {
        Ok(parse_state(self.select_serial(&self.statements.journal.state, (column(slot), signed(segment))).await?))
    }

    /// Like `segment_state`, but with a quorum read. It is exact right after a conditional statement on this segment was applied, because
    /// no older statement can commit any more.
    pub(super) async fn settled_segment_state(&self, slot: SlotId, segment: u64) -> Result<Option<SegmentState>, Error> {
        Ok(parse_state(self.select(&self.statements.journal.settled_state, (column(slot), signed(segment))).await?))
    }

    /// Creates the first segment of an empty slot. Returns `None` if the slot has other segments by now.
    pub(super) async fn first_segment(&self, slot: SlotId, epoch: u64) -> Result<Option<Segment>, Error> {
        self.create_segment(slot, 1, SegmentState { epoch, head: 0, last_batch: None, is_sealed: false }).await?;
        let segments = self.segments(slot).await?;
        // A slot whose first segment was dropped has others.
        let is_first = segments.dropped.is_empty() && segments.last().is_none_or(|last| last.first == 1);
        if is_first { self.list_segment(slot, 1).await.map(Some) } else { Ok(None) }
    }

    /// Returns the successor of a sealed segment, and creates it if necessary. Fencing and appending determine its owner. `None` means that
    /// the sealed segment was dropped, so the caller's view of the slot is out of date.
    pub(super) async fn next_segment(&self, slot: SlotId, sealed: u64, epoch: u64) -> Result<Option<Segment>, Error> {
        let Some(state) = self.segment_state(slot, sealed).await? else { return Ok(None) };
        // The segment was dropped, and then recreated by a late `create_segment`.
        if !state.is_sealed {
            return Ok(None);
        }
        let next = state.head + 1;
        self.create_segment(slot, next, SegmentState { epoch, is_sealed: false, ..state }).await?;
        // Invariant: the new segment is used only if its predecessor still exists. The parent module explains why.
        if self.segment_state(slot, sealed).await?.is_none() {
            return Ok(None);
        }
        self.list_segment(slot, next).await.map(Some)
    }

    /// The statement is rejected if the segment exists, which is also a success.
    pub(super) async fn create_segment(&self, slot: SlotId, segment: u64, state: SegmentState) -> Result<(), Error> {
        let values = (column(slot), signed(segment), signed(state.epoch), signed(state.head), state.last_batch);
        self.urgent(slot, &self.statements.journal.create_segment, values).await.map(drop)
    }

    /// The write is conditional so that it is as durable as the blocks that follow it.
    pub(super) async fn list_segment(&self, slot: SlotId, segment: u64) -> Result<Segment, Error> {
        let now = now_ms();
        let listed = self.urgent(slot, &self.statements.journal.list_segment, (column(slot), signed(segment), signed(now))).await?;
        Ok(Segment { first: segment, opened_at: listed.and_then(|row| row.number("opened_at")).unwrap_or(now) })
    }
}

type Statics = (Option<i64>, Option<i64>, Option<Uuid>, Option<bool>);

fn parse_state(rows: Vec<Statics>) -> Option<SegmentState> {
    let (epoch, head, last_batch, sealed) = rows.into_iter().next()?;
    Some(SegmentState { epoch: unsigned(epoch?), head: unsigned(head?), last_batch, is_sealed: sealed.unwrap_or_default() })
}
