//! Reads a room's rows as they are stored: without its tail, and with any gaps.

use schema::limits::HISTORY_BUCKET;
use schema::record::{Annotation, Key, RoomFloor, RoomHead, RoomSummary};
use schema::{Event, RoomId, SlotId};
use store::records::decode;
use store::recovery::Position;
use store::{Error, Range, Records, RecordsExt, Row, Write};

use crate::history::damage::readable_events;
use crate::history::{empty_if_damaged, summary};

/// Rows or ranges per store call.
pub const PAGE_ROWS: usize = 128;

#[derive(Clone, Copy)]
pub struct StoredRoom<'a> {
    pub records: &'a dyn Records,
    pub slot: SlotId,
    pub id: RoomId,
}

impl StoredRoom<'_> {
    pub async fn events(self, from: u64, to: u64) -> Result<Vec<(Event, u64)>, Error> {
        readable_events(self.records, self.id, from, to).await
    }

    /// The readable annotations of the messages in one history bucket.
    pub async fn annotations(self, bucket: u64) -> Result<Vec<(Event, Row)>, Error> {
        let rows = empty_if_damaged(self.partition(Annotation::partition(self.id, bucket * HISTORY_BUCKET + 1)).await)?;
        Ok(rows.into_iter().filter_map(|row| Some((decode::<Annotation>(&row).ok()?.0, row))).collect())
    }

    pub async fn partition(self, key: Key) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        let mut next = Some(Range::all(key, PAGE_ROWS));
        while let Some(range) = next {
            let page = self.records.scan(range).await?;
            next = next_page(&page);
            rows.extend(page);
        }
        Ok(rows)
    }

    pub async fn floor(self) -> Result<u64, Error> {
        Ok(self.records.fetch::<RoomFloor>(RoomFloor::key_of(self.id)).await?.map_or(0, |(floor, _)| floor.through))
    }

    pub async fn head(self) -> Result<Option<Position>, Error> {
        Ok(self.records.fetch::<RoomHead>(RoomHead::key_of(self.slot, self.id)).await?.map(|(head, _)| Position::from(&head)))
    }

    /// The head, or the last event if the head's row is missing or outdated.
    pub async fn end(self) -> Result<Position, Error> {
        let mut end = self.head().await?.unwrap_or_default();
        let floor = self.floor().await?;
        loop {
            let after = end.seq.max(floor);
            let Some((last, _)) = self.events(after + 1, after + HISTORY_BUCKET).await?.pop() else { return Ok(end) };
            end = Position::from(&last);
        }
    }

    /// Whether the summary is unreadable or differs from the original rows, as of `head`.
    pub(crate) async fn has_wrong_summary(self, head: u64) -> Result<bool, Error> {
        let stored = match self.records.fetch::<RoomSummary>(RoomSummary::key_of(self.slot, self.id)).await {
            Err(Error::Corrupt(_)) => return Ok(true),
            stored => stored?,
        };
        let Some((stored, _)) = stored else { return Ok(false) };
        let original = empty_if_damaged(summary::assemble(self.records, self.slot, self.id, head).await)?;
        Ok(!original.is_some_and(|original| original.is_storable && original.summary == stored))
    }

    /// The room can gain another summary after its next event.
    pub(crate) async fn delete_summary(self, head: u64) -> Result<(), Error> {
        let key = RoomSummary::key_of(self.slot, self.id);
        let stored = empty_if_damaged(self.records.get(key.clone()).await)?;
        let stamp = RoomSummary::stamp_at(head).max(stored.map_or(0, |row| row.stamp));
        self.records.put_many(vec![Write::delete(key, stamp)]).await
    }

    /// Those of `writes` that the stored rows do not reflect.
    pub async fn outdated(self, writes: Vec<Write>) -> Result<Vec<Write>, Error> {
        let keys: Vec<Key> = writes.iter().map(|write| write.key.clone()).collect();
        let stored = read_each(self.records, &keys).await?;
        let is_needed = |write: &Write, row: Option<Row>| row.map_or(write.value.is_some(), |row| row.stamp < write.stamp);
        Ok(writes.into_iter().zip(stored).filter_map(|(write, row)| is_needed(&write, row).then_some(write)).collect())
    }
}

/// The range that follows a page of `PAGE_ROWS`, or `None` after a shorter one.
pub fn next_page(page: &[Row]) -> Option<Range> {
    let last = &page.get(PAGE_ROWS - 1)?.key;
    Some(Range::all(last.clone(), PAGE_ROWS).from([&last.sort[..], &[0]].concat()))
}

pub async fn read_each(records: &dyn Records, keys: &[Key]) -> Result<Vec<Option<Row>>, Error> {
    let mut rows = Vec::with_capacity(keys.len());
    for part in keys.chunks(PAGE_ROWS) {
        let ranges: Vec<Range> = part.iter().cloned().map(Range::one).collect();
        rows.extend(records.scan_all(ranges).await?.into_iter().map(|mut found| found.pop()));
    }
    Ok(rows)
}
