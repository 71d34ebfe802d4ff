//! Reads the tables that refer to events, to find every room and the highest seq that it has used.

use std::collections::BTreeMap;

use schema::record::{ERASURE_STAMP, Key, MemberRow, RoomSummary, Table};
use schema::wire::from_msgpack;
use schema::{RoomId, UserId};
use serde::Deserialize;
use store::recovery::{LostEvents, Position};
use store::{Error, Range, Records, Row, Write, retry_bulk};

use super::Resumption;
use crate::history::damage::scan_readable;
use crate::history::project::repair::{PAGE_ROWS, next_page};

/// A row in one of these proves that its room existed.
const ROOM_TABLES: [Table; 10] = [
    Table::RoomHeads,
    Table::History,
    Table::Annotations,
    Table::Rooms,
    Table::RoomSettings,
    Table::RoomSizes,
    Table::Members,
    Table::RoomList,
    Table::Channels,
    Table::RequestKeys,
];
/// `Markers` comes last, because its rows are compared with what the others show.
const OTHER_TABLES: [Table; 9] = [
    Table::Removals,
    Table::Mentions,
    Table::DroppedEvents,
    Table::FeedCursors,
    Table::Threads,
    Table::ThreadReplies,
    Table::RoomFiles,
    Table::Retention,
    Table::Markers,
];
/// Clients choose their read markers, so one that is further ahead of all other rows is ignored.
const MARKER_LEAD_MAX: u64 = 4_096;
/// The partition of a request key: a room and a user. A database lists it with the sort key appended.
const REQUEST_PARTITION_BYTES: usize = 32;

/// What the tables reveal about one room.
#[derive(Clone, Copy, Default)]
pub struct Extent {
    last: Position,
    last_read: u64,
    pub user: Option<UserId>,
}

impl Extent {
    pub fn end(self) -> Position {
        Position { seq: self.last.seq.max(self.last_read), ..self.last }
    }

    fn include(&mut self, table: Table, reference: &Reference) {
        if table != Table::Markers {
            self.last.seq = self.last.seq.max(reference.seq);
        } else if (self.last.seq + 1..=self.last.seq + MARKER_LEAD_MAX).contains(&reference.seq) {
            self.last_read = self.last_read.max(reference.seq);
        } else {
            return;
        }
        self.last.ordinal = self.last.ordinal.max(reference.ordinal);
        self.last.at = self.last.at.max(reference.at);
        self.user = self.user.or(reference.user.filter(|user| *user != UserId::SYSTEM));
    }
}

/// The fields that the surveyed records have in common.
#[derive(Deserialize)]
struct Reference {
    room: RoomId,
    user: Option<UserId>,
    #[serde(default, alias = "cursor")]
    seq: u64,
    #[serde(default)]
    ordinal: u64,
    #[serde(default)]
    at: u64,
}

impl Reference {
    fn of(row: &Row) -> Option<Self> {
        let mut reference: Self = from_msgpack(&row.value).ok()?;
        let is_stamped_with_seq = match row.key.table {
            Table::History | Table::Mentions | Table::RoomFiles | Table::Retention => false,
            // Viewer settings share the table.
            Table::Rooms => row.key.partition.len() == size_of::<RoomId>(),
            Table::RoomHeads if RoomSummary::is_key(&row.key) => false,
            _ => row.stamp < 2 * ERASURE_STAMP,
        };
        if is_stamped_with_seq {
            reference.seq = row.stamp % ERASURE_STAMP;
        }
        (reference.seq > 0).then_some(reference)
    }
}

pub async fn rooms(resumption: Resumption<'_>) -> Result<BTreeMap<RoomId, Extent>, Error> {
    let mut rooms: BTreeMap<RoomId, Extent> = BTreeMap::new();
    for (done, table) in ROOM_TABLES.into_iter().chain(OTHER_TABLES).enumerate() {
        let mut pages = TablePages::new(resumption.records, table);
        while let Some(rows) = pages.read().await? {
            (resumption.on_progress)("reading tables", done, ROOM_TABLES.len() + OTHER_TABLES.len());
            for reference in rows.iter().filter_map(Reference::of) {
                if ROOM_TABLES.contains(&table) || rooms.contains_key(&reference.room) {
                    rooms.entry(reference.room).or_default().include(table, &reference);
                }
            }
        }
    }
    Ok(rooms)
}

/// Deletes the rows of lost events that would do harm: a request key acknowledges a retry without running it, and a room list entry
/// admits a user whom the room does not know. `lost` must be sorted.
pub async fn remove_lost_references(resumption: Resumption<'_>, lost: &[LostEvents]) -> Result<(), Error> {
    if lost.is_empty() {
        return Ok(());
    }
    let records = resumption.records;
    let tables = [Table::RequestKeys, Table::RoomList];
    for (done, table) in tables.into_iter().enumerate() {
        let mut pages = TablePages::new(records, table);
        while let Some(rows) = pages.read().await? {
            (resumption.on_progress)("removing references to lost events", done, tables.len());
            for row in rows {
                let Some(Reference { room, user: Some(user), seq, .. }) = Reference::of(&row) else { continue };
                let range = lost.get(lost.partition_point(|range| (range.room, range.last) < (room, seq)));
                if range.is_some_and(|range| range.room == room && range.first <= seq)
                    && (table == Table::RequestKeys || retry_bulk(|| records.get(MemberRow::key_of(room, user))).await?.is_none())
                {
                    retry_bulk(|| records.put_many(vec![Write::delete(row.key.clone(), row.stamp)])).await?;
                }
            }
        }
    }
    Ok(())
}

/// All rows of a table. Of history, only the last row of each partition.
struct TablePages<'a> {
    records: &'a dyn Records,
    last_partition: Key,
    pending: Vec<Range>,
}

impl<'a> TablePages<'a> {
    fn new(records: &'a dyn Records, table: Table) -> Self {
        Self { records, last_partition: Key::new(table, &[], &[]), pending: Vec::new() }
    }

    async fn read(&mut self) -> Result<Option<Vec<Row>>, Error> {
        if self.pending.is_empty() {
            let partitions = retry_bulk(|| self.records.partitions(self.last_partition.clone(), PAGE_ROWS)).await?;
            let Some(last) = partitions.last() else { return Ok(None) };
            self.last_partition = last.clone();
            self.pending = partitions.into_iter().map(first_page).collect();
        }
        let pages = retry_bulk(|| scan_readable(self.records, self.pending.clone())).await?;
        self.pending = pages.iter().filter_map(|page| next_page(page)).collect();
        Ok(Some(pages.into_iter().flatten().collect()))
    }
}

fn first_page(mut key: Key) -> Range {
    match key.table {
        Table::History => Range::all(key, 1).newest_first(),
        Table::RequestKeys if key.partition.len() > REQUEST_PARTITION_BYTES => {
            key.sort = key.partition.split_off(REQUEST_PARTITION_BYTES);
            Range::one(key)
        }
        _ => Range::all(key, PAGE_ROWS),
    }
}
