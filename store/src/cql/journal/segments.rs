//! What the calls of the journal are made of: the list of segments, the end of one, and how the next comes to be.

use schema::SlotId;
use uuid::Uuid;

use super::place::{Segment, Segments};
use super::{column, signed, unsigned};
use crate::Error;
use crate::clock::now_ms;
use crate::cql::Cql;
use crate::cql::reply::is_tombstone_overflow;

/// A row of the segment list: first block, opening time, and whether the segment is being dropped.
type Listed = (i64, Option<i64>, Option<bool>);

/// The statics of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    pub epoch: u64,
    pub head: u64,
    pub last_batch: Option<Uuid>,
    pub is_sealed: bool,
}

impl Cql {
    pub(super) async fn segments(&self, slot: SlotId) -> Result<Segments, Error> {
        let rows: Vec<Listed> = match self.select(&self.statements.journal.segments, (column(slot),)).await {
            Err(error) if is_tombstone_overflow(&error) => self.repair_list(slot).await?,
            rows => rows?,
        };
        let mut segments = Segments::default();
        for (first, opened_at, dropped) in rows {
            match dropped {
                Some(true) => segments.dropped.push(unsigned(first)),
                _ => segments.kept.push(Segment { first: unsigned(first), opened_at: unsigned(opened_at.unwrap_or_default()) }),
            }
        }
        Ok(segments)
    }

    /// Older releases leave one tombstone per dropped segment, all below the live rows. This reads the live rows from the top, and
    /// covers the rest with one range tombstone.
    async fn repair_list(&self, slot: SlotId) -> Result<Vec<Listed>, Error> {
        let (mut rows, mut below) = (Vec::<Listed>::new(), i64::MAX);
        loop {
            let found: Vec<Listed> = match self.select(&self.statements.journal.segment_below, (column(slot), below)).await {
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

    /// `None`: there is no such segment (any more).
    pub(super) async fn end(&self, slot: SlotId, segment: u64) -> Result<Option<End>, Error> {
        Ok(end(self.select_serial(&self.statements.journal.end, (column(slot), signed(segment))).await?))
    }

    /// The same, right after a conditional statement on this segment was applied: nothing older can land any more.
    pub(super) async fn settled_end(&self, slot: SlotId, segment: u64) -> Result<Option<End>, Error> {
        Ok(end(self.select(&self.statements.journal.settled_end, (column(slot), signed(segment))).await?))
    }

    /// The first one of a slot that has none. `None`: it has, by now.
    pub(super) async fn first_segment(&self, slot: SlotId, epoch: u64) -> Result<Option<Segment>, Error> {
        self.begin(slot, 1, End { epoch, head: 0, last_batch: None, is_sealed: false }).await?;
        let segments = self.segments(slot).await?;
        // A slot whose first segment was dropped has others.
        let is_first = segments.dropped.is_empty() && segments.last().is_none_or(|last| last.first == 1);
        if is_first { self.list(slot, 1).await.map(Some) } else { Ok(None) }
    }

    /// The one after a sealed one, made if it is not there; whose it is, fencing and appending find out. `None`: the sealed one is
    /// gone, and what is known of the slot is too old.
    pub(super) async fn next_segment(&self, slot: SlotId, sealed: u64, epoch: u64) -> Result<Option<Segment>, Error> {
        let Some(end) = self.end(slot, sealed).await? else { return Ok(None) };
        // Dropped, and then recreated by a late `begin`.
        if !end.is_sealed {
            return Ok(None);
        }
        let next = end.head + 1;
        self.begin(slot, next, End { epoch, is_sealed: false, ..end }).await?;
        // Invariant: nothing is done with it before its predecessor was seen once more; see the top of this folder.
        if self.end(slot, sealed).await?.is_none() {
            return Ok(None);
        }
        self.list(slot, next).await.map(Some)
    }

    /// Refused where it exists, which is as good.
    async fn begin(&self, slot: SlotId, segment: u64, end: End) -> Result<(), Error> {
        let values = (column(slot), signed(segment), signed(end.epoch), signed(end.head), end.last_batch);
        self.conditional(&self.statements.journal.begin, values).await.map(drop)
    }

    /// The write is conditional so that it is as durable as the blocks that follow it.
    async fn list(&self, slot: SlotId, segment: u64) -> Result<Segment, Error> {
        let now = now_ms();
        let listed = self.conditional(&self.statements.journal.open_segment, (column(slot), signed(segment), signed(now))).await?;
        Ok(Segment { first: segment, opened_at: listed.and_then(|row| row.number("opened_at")).unwrap_or(now) })
    }
}

type Statics = (Option<i64>, Option<i64>, Option<Uuid>, Option<bool>);

fn end(rows: Vec<Statics>) -> Option<End> {
    let (epoch, head, last_batch, sealed) = rows.into_iter().next()?;
    Some(End { epoch: unsigned(epoch?), head: unsigned(head?), last_batch, is_sealed: sealed.unwrap_or_default() })
}
