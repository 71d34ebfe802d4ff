//! Reads a room that is not in memory with one store call, from its head and the summary beside it.
//!
//! Invariant: a stored summary reflects every projected event. The projector deletes it before it writes the head
//! of an event that changes it. A reader that finds none reads the original rows and stores a copy, whose stamp loses to the deletion by
//! any later event. A slow reader or a replaced owner therefore cannot bring an outdated summary back.

use std::sync::Arc;

use schema::record::{LastRemoval, RoomEncryption, RoomHead, RoomRow, RoomSize, RoomSummary, RoomTombstone, SettingsRow};
use schema::{Event, EventBody, RoomId, RoomKind, SlotId};
use store::records::decode;
use store::{Error, Range, Records, RecordsExt, Write};
use tokio::runtime::Handle;

use super::Reader;
use crate::journal::{View, changes_summary};

/// Summaries that a node writes at once. A room beyond that gains its summary at a later read.
pub(super) const WRITES_MAX: usize = 4_096;
/// More than the head, the summary and a database's page marker, so that the scan ends with its first page.
const ROWS_MAX: usize = 4;

/// A summary that was put together from the original rows.
pub(crate) struct Assembled {
    pub summary: RoomSummary,
    /// False if a row is missing or newer than the head, or if the room is deleted and must keep no copy of its name.
    pub is_storable: bool,
}

/// A room as of its last projection.
pub(super) struct StoredView {
    pub view: View,
    /// Its summary is stored, or is being stored.
    pub has_summary: bool,
}

/// The deletion that the event requires, if it changes what a summary holds.
pub(crate) fn deletion(slot: SlotId, event: &Event) -> Option<Write> {
    changes_summary(event).then(|| Write::delete(RoomSummary::key_of(slot, event.room), RoomSummary::deletion_stamp(event.seq)))
}

/// The summary of a room that the event creates.
pub(crate) fn first(slot: SlotId, event: &Event) -> Option<RoomSummary> {
    let EventBody::Created { kind, settings, members } = &event.body else { return None };
    Some(RoomSummary {
        slot,
        room: event.room,
        kind: *kind,
        pair: (*kind == RoomKind::Direct).then(|| (members[0].user, members[members.len() - 1].user)),
        settings: settings.clone(),
        members: members.len() as u32,
        removed: 0,
        encrypted_since: None,
    })
}

/// Returns `None` if the room has no row. `head` must have been read before.
pub(crate) async fn assemble(records: &dyn Records, slot: SlotId, room: RoomId, head: u64) -> Result<Option<Assembled>, Error> {
    let rows = [SettingsRow::key_of(room), RoomSize::key_of(room), LastRemoval::key_of(room)].map(Range::one);
    // The room's row is followed by its tombstone or else its encryption marker, if it has one.
    let rows = [Range::all(RoomRow::key_of(room), 2)].into_iter().chain(rows).collect();
    let found = records.scan_all(rows).await?;
    let [own, settings, size, removal] = &found[..] else {
        return Err(Error::Unknown("store returned an unexpected number of results".into()));
    };
    let marker = own.iter().find(|row| row.key == RoomEncryption::key_of(room));
    let encrypted_since = marker.map(decode::<RoomEncryption>).transpose()?.map(|marker| marker.since);
    let Some(RoomRow { kind, pair, .. }) = own.iter().find(|row| row.key.sort.is_empty()).map(decode).transpose()? else { return Ok(None) };
    let summary = RoomSummary {
        slot,
        room,
        kind,
        pair,
        settings: settings.first().map(decode::<SettingsRow>).transpose()?.map(|row| row.settings).unwrap_or_default(),
        members: size.first().map(decode::<RoomSize>).transpose()?.map_or(0, |row| row.members),
        removed: removal.first().map(decode::<LastRemoval>).transpose()?.map_or(0, |row| row.seq),
        encrypted_since,
    };
    let is_deleted = own.iter().any(|row| row.key == RoomTombstone::key_of(room));
    let is_complete = !settings.is_empty() && !size.is_empty();
    let is_as_of_head = settings.iter().chain(size).chain(removal).chain(marker).all(|row| row.stamp <= head);
    Ok(Some(Assembled { summary, is_storable: is_complete && is_as_of_head && !is_deleted }))
}

pub(super) fn view_of(head: RoomHead, summary: RoomSummary) -> View {
    let RoomHead { head, ordinal, at, .. } = head;
    let RoomSummary { kind, pair, settings, members, removed, encrypted_since, .. } = summary;
    View { kind, pair, settings: Arc::new(settings), members, head, ordinal, at, removed: Some(removed), online: 0, encrypted_since }
}

impl Reader {
    /// Returns `None` if the room has no head. An unreadable summary counts as missing, because the original rows replace it.
    pub(super) async fn head_and_summary(&self, room: RoomId) -> Result<Option<(RoomHead, Option<RoomSummary>)>, Error> {
        let slot = self.slot(room);
        let key = RoomHead::key_of(slot, room);
        let end = Range::one(RoomSummary::key_of(slot, room)).to;
        let rows = match self.env.records.scan(Range::all(key.clone(), ROWS_MAX).from(key.sort.clone()).to(end)).await {
            Err(Error::Corrupt(_)) => return Ok(self.env.records.fetch::<RoomHead>(key).await?.map(|(head, _)| (head, None))),
            rows => rows?,
        };
        let Some(head) = rows.first().filter(|row| row.key == key) else { return Ok(None) };
        Ok(Some((decode(head)?, rows.get(1).and_then(|row| decode(row).ok()))))
    }

    /// The room as of its last projection. `is_durable` means that its tail was just found empty. Only then is a missing summary stored,
    /// because a power cut can keep a head and lose the rows below it until the tail is projected again.
    pub(super) async fn read_stored_view(&self, room: RoomId, is_durable: bool) -> Result<Option<StoredView>, Error> {
        // The head is read first. If the other rows are newer, the events after this head set the same values again.
        let Some((head, summary)) = self.head_and_summary(room).await? else { return Ok(None) };
        if let Some(summary) = summary {
            return Ok(Some(StoredView { view: view_of(head, summary), has_summary: true }));
        }
        let Some(Assembled { summary, is_storable }) = assemble(&*self.env.records, head.slot, room, head.head).await? else {
            self.report_damage(room, &Error::Corrupt("the room has a head but no row".into()));
            return Ok(None);
        };
        let has_summary = is_storable && is_durable;
        if has_summary {
            self.store_in_background(&summary, head.head);
        }
        Ok(Some(StoredView { view: view_of(head, summary), has_summary }))
    }

    /// A read must not wait for a write, and must work on a full disk.
    fn store_in_background(&self, summary: &RoomSummary, head: u64) {
        let Ok(runtime) = Handle::try_current() else { return };
        let Ok(permit) = self.summary_writes.clone().try_acquire_owned() else { return };
        let records = self.env.records.clone();
        let write = Write::put(summary, RoomSummary::stamp_at(head));
        runtime.spawn(async move {
            // After a failure, the next read tries again.
            let _ = records.put_many(vec![write]).await;
            drop(permit);
        });
    }
}
