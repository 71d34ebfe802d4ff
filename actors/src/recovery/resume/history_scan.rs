//! Audits small rooms as one scan of all history passes them, so that they cost no statement of their own.
//!
//! The scan can only pass a room. Any other room is left to `verify`, which reads it again.

use std::collections::VecDeque;

use futures_util::TryStreamExt;
use schema::limits::HISTORY_BUCKET;
use schema::record::{HistoryRow, Installation, RetentionRow, Table};
use schema::{Event, RoomId};
use store::records::decode;
use store::{Error, Row};

use super::Resumption;
use super::audit::Audit;
use super::checkpoint::Progress;
use super::survey::room_in;
use super::verify::is_placeholder;
use crate::recovery::repair::Repair;

/// Pages of several partitions alternate, and the audit of a room whose last events are missing never ends. The oldest one is dropped.
const OPEN_AUDITS_MAX: usize = 128;

/// Removes the intact rooms that have one history partition and no retention. It needs the whole survey, and writes nothing.
pub(crate) async fn skip_small_rooms(resumption: Resumption<'_>, old: &Installation, progress: &mut Progress) -> Result<(), Error> {
    let Some(mut pages) = resumption.records.table_pages(Table::History) else { return Ok(()) };
    let total = progress.rooms.len();
    let mut passed = 0;
    let mut open: VecDeque<(RoomId, Audit)> = VecDeque::new();
    while let Some(page) = pages.try_next().await? {
        for rows in page.chunk_by(|left, right| left.key.partition == right.key.partition) {
            let Some(room) = room_in(&rows[0].key.partition) else { continue };
            let Some(extent) = progress.rooms.get_mut(&room) else { continue };
            // History may be newer than all other tables, so a pass holds only if no further row follows.
            extent.has_passed_scan = false;
            if extent.has_retention || extent.floor > 0 || extent.end().seq > HISTORY_BUCKET {
                continue;
            }
            let repair = resumption.repair_of(old, room, *extent);
            let mut audit = match open.iter().position(|(id, _)| *id == room).and_then(|index| open.remove(index)) {
                Some((_, audit)) => audit,
                None => Audit::new(repair.room.slot, room, *extent, RetentionRow::default()),
            };
            if !original_events(repair, rows).is_some_and(|events| audit.add(events)) {
                continue;
            }
            if audit.has_reached_end() {
                extent.has_passed_scan = audit.finish().is_some_and(|indexes| indexes.is_empty());
                passed += usize::from(extent.has_passed_scan);
            } else {
                if open.len() == OPEN_AUDITS_MAX {
                    open.pop_front();
                }
                open.push_back((room, audit));
            }
        }
        (resumption.on_progress)("reading history", passed, total);
    }
    progress.rooms.retain(|_, extent| !extent.has_passed_scan);
    progress.skipped_rooms += total - progress.rooms.len();
    Ok(())
}

/// `None` if a row is unreadable, or if an interrupted run has replaced its event.
fn original_events(repair: Repair<'_>, rows: &[Row]) -> Option<Vec<(Event, u64)>> {
    let original = |row: &Row| {
        let HistoryRow(event) = decode::<HistoryRow>(row).ok()?;
        (!is_placeholder(repair, &event)).then_some((event, row.stamp))
    };
    rows.iter().map(original).collect()
}
