//! Reads the tables that refer to events, to find every room, the highest seq that it has used, and a checksum of its rows.

use std::collections::BTreeMap;

use schema::record::{Annotation, ERASURE_STAMP, HistoryRow, Key, MemberRow, MentionRow, RetentionRow, RoomFloor, RoomSummary, Table};
use schema::wire::from_msgpack;
use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::records::decode;
use store::recovery::{LostEvents, Position};
use store::{Error, Range, Records, Row, Write, retry_bulk};
use uuid::Uuid;

use super::Resumption;
use super::checksum::{Checksum, SummaryContent, key_hash};
use super::pages::TablePages;
use crate::history::damage::scan_readable;

/// In the order of reading. `Rooms` has the floors, which decide what a checksum covers. `History` and `Markers` are compared with what
/// the tables before them show.
pub const TABLES: [Table; 20] = [
    Table::Rooms,
    Table::RoomHeads,
    Table::Annotations,
    Table::RoomSettings,
    Table::RoomSizes,
    Table::Members,
    Table::RoomList,
    Table::Channels,
    Table::RequestKeys,
    Table::History,
    Table::Removals,
    Table::Mentions,
    Table::AuthorSpans,
    Table::DroppedEvents,
    Table::FeedCursors,
    Table::Threads,
    Table::ThreadReplies,
    Table::RoomFiles,
    Table::Retention,
    Table::Markers,
];
/// A row in one of these proves that its room existed.
const ROOM_TABLES: &[Table] = TABLES.split_at(10).0;
const PAGE_PARTITIONS: usize = 512;
/// Clients choose their read markers, so one that is further ahead of all other rows is ignored.
const MARKER_LEAD_MAX: u64 = 4_096;

/// What the tables reveal about one room. One is in memory for every room.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Extent {
    seq: u64,
    ordinal: u64,
    at: u64,
    last_read: u64,
    pub user: Option<UserId>,
    pub floor: u64,
    pub has_retention: bool,
    pub checksum: Checksum,
    /// 0 if the room has no summary.
    pub summary_stamp: u64,
    /// The checksum of the summary's content.
    pub summary: u32,
    /// Provisional until the scan of history has ended.
    #[serde(skip)]
    pub has_passed_scan: bool,
}

// The manual states the memory per room.
const _: () = assert!(size_of::<Extent>() <= 96);

impl Extent {
    pub fn end(self) -> Position {
        Position { seq: self.seq.max(self.last_read), ordinal: self.ordinal, at: self.at }
    }

    /// The survey leaves history's last row to the rebuild if another table refers to the same bucket.
    pub(crate) async fn with_last_event(mut self, records: &dyn Records, room: RoomId) -> Result<Self, Error> {
        let rows = scan_readable(records, vec![last_row(HistoryRow::key_of(room, self.seq))]).await?;
        for reference in rows.iter().flatten().filter_map(Reference::of) {
            self.include(Table::History, &reference);
        }
        Ok(self)
    }

    fn include(&mut self, table: Table, reference: &Reference) {
        if table != Table::Markers {
            self.seq = self.seq.max(reference.seq);
        } else if (self.seq + 1..=self.seq + MARKER_LEAD_MAX).contains(&reference.seq) {
            self.last_read = self.last_read.max(reference.seq);
        } else {
            return;
        }
        self.ordinal = self.ordinal.max(reference.ordinal);
        self.at = self.at.max(reference.at);
        self.user = self.user.or(reference.user.filter(|user| *user != UserId::SYSTEM));
    }

    /// Whether the row is of a kind that the audit derives from history.
    fn is_derived(&self, row: &Row, reference: &Reference) -> bool {
        match row.key.table {
            Table::Rooms => row.key.partition.len() == size_of::<RoomId>(),
            Table::RoomHeads | Table::RoomSettings | Table::RoomSizes | Table::Members | Table::RoomList => true,
            Table::Channels | Table::Removals | Table::AuthorSpans => true,
            Table::Mentions => reference.seq > self.floor && !MentionRow::is_legacy_key(&row.key),
            Table::RequestKeys => reference.seq > self.floor,
            // An erased edit leaves a blank row, and history no longer says which message it belongs to.
            Table::Annotations if row.stamp >= ERASURE_STAMP => {
                decode::<Annotation>(row).ok().and_then(|Annotation(event)| event.body.edited()).is_none_or(|target| target <= self.floor)
            }
            Table::Annotations => true,
            _ => false,
        }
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
            _ => row.stamp < 2 * ERASURE_STAMP,
        };
        if is_stamped_with_seq {
            reference.seq = row.stamp % ERASURE_STAMP;
        }
        (reference.seq > 0).then_some(reference)
    }
}

/// Adds one of [`TABLES`] to `rooms`.
pub async fn read_table(
    records: &dyn Records,
    table: Table,
    rooms: &mut BTreeMap<RoomId, Extent>,
    on_page: impl Fn(),
) -> Result<(), Error> {
    on_page();
    if table == Table::History {
        return list_history(records, rooms, on_page).await;
    }
    let mut pages = TablePages::new(records, table);
    while let Some(rows) = pages.read().await? {
        rows.iter().for_each(|row| add(rooms, row));
        on_page();
    }
    Ok(())
}

/// Reads the last row of each partition that lies beyond what the other tables know.
async fn list_history(records: &dyn Records, rooms: &mut BTreeMap<RoomId, Extent>, on_page: impl Fn()) -> Result<(), Error> {
    let mut after = Key::new(Table::History, &[], &[]);
    loop {
        let mut partitions = retry_bulk(|| records.partitions(after.clone(), PAGE_PARTITIONS)).await?;
        let Some(last) = partitions.last() else { return Ok(()) };
        after = last.clone();
        // The partitions of one room compare as their buckets do.
        partitions.retain(|key| {
            let known = room_in(&key.partition).and_then(|room| Some(HistoryRow::key_of(room, rooms.get(&room)?.seq)));
            known.is_none_or(|known| key.partition > known.partition)
        });
        let ranges: Vec<Range> = partitions.into_iter().map(last_row).collect();
        if !ranges.is_empty() {
            retry_bulk(|| scan_readable(records, ranges.clone())).await?.iter().flatten().for_each(|row| add(rooms, row));
        }
        on_page();
    }
}

fn last_row(partition: Key) -> Range {
    Range::all(partition, 1).newest_first()
}

/// The room whose ID starts this part of a key.
pub(crate) fn room_in(part: &[u8]) -> Option<RoomId> {
    Uuid::from_slice(part.get(..size_of::<RoomId>())?).ok().map(RoomId)
}

fn add(rooms: &mut BTreeMap<RoomId, Extent>, row: &Row) {
    let table = row.key.table;
    if RoomSummary::is_key(&row.key) {
        if let Some(extent) = room_in(&row.key.sort).and_then(|room| rooms.get_mut(&room)) {
            extent.summary_stamp = row.stamp;
            extent.summary = decode::<RoomSummary>(row).map_or(0, |summary| SummaryContent::of(summary).checksum());
        }
        return;
    }
    if table == Table::Retention
        && let Some(room) = room_in(&row.key.partition).filter(|room| row.key == RetentionRow::key_of(*room))
        && let Some(extent) = rooms.get_mut(&room)
    {
        extent.has_retention = true;
    }
    let Some(reference) = Reference::of(row) else { return };
    if !ROOM_TABLES.contains(&table) && !rooms.contains_key(&reference.room) {
        return;
    }
    let extent = rooms.entry(reference.room).or_default();
    // A span names no event.
    if table != Table::AuthorSpans {
        extent.include(table, &reference);
    }
    if table == Table::Rooms && row.key == RoomFloor::key_of(reference.room) {
        extent.floor = decode::<RoomFloor>(row).map_or(0, |floor| floor.through);
    }
    if extent.is_derived(row, &reference) {
        extent.checksum.add(table, key_hash(&row.key), row.stamp);
    }
}

/// Deletes the rows of lost events that would do harm: a request key acknowledges a retry without running it, and a room list entry
/// admits a user whom the room does not know. `lost` must be sorted.
pub(crate) async fn remove_lost_references(resumption: Resumption<'_>, lost: &[LostEvents]) -> Result<(), Error> {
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
