//! Finds copies of missing events. The journal has the recent events, and annotations repeat edits, deletions, reactions and pins.
//!
//! Invariant: a copy is returned without any text that was removed since.

use std::collections::BTreeMap;

use schema::fate::Removal;
use schema::record::{ERASURE_STAMP, ErasureRow, HistoryRow, RoomTombstone};
use schema::{Event, EventBody};
use store::{Error, Journal};

use super::{Repair, Scan};
use crate::history::{erased, removes_text};
use crate::recovery::journal_events;

/// With more, the repair fails until the journal is trimmed.
const UNREADABLE_BLOCKS_MAX: u32 = 64;

#[derive(Default)]
pub struct Copies {
    pub events: BTreeMap<u64, Event>,
    /// The last event that removed text from each message.
    removals: BTreeMap<u64, Event>,
}

impl Copies {
    pub async fn find(repair: Repair<'_>, scan: &Scan) -> Result<Self, Error> {
        let mut copies = Self::default();
        if scan.gaps.is_empty() {
            return Ok(copies);
        }
        if let Some(journal) = repair.journal {
            copies.read_journal(repair, scan, journal).await?;
        }
        for bucket in HistoryRow::bucket(scan.floor + 1)..=HistoryRow::bucket(repair.end.seq) {
            for (event, row) in repair.room.annotations(bucket).await? {
                let is_blank_edit = row.stamp >= ERASURE_STAMP && event.body.edited().is_some();
                copies.add(repair, scan, if is_blank_edit { erased(&event) } else { event });
            }
        }
        for event in copies.events.values_mut() {
            let Some(message) = event.body.is_message().then_some(event.seq).or(event.body.edited()) else { continue };
            let removal = copies.removals.get(&message);
            if message <= scan.floor || removal.is_some_and(|removal| matches!(removal.body, EventBody::Delete { .. })) {
                *event = erased(event);
            } else if let Some(superseded) = removal.and_then(|edit| event.superseded_by(edit)) {
                *event = superseded;
            }
        }
        Ok(copies)
    }

    async fn read_journal(&mut self, repair: Repair<'_>, scan: &Scan, journal: &dyn Journal) -> Result<(), Error> {
        let room = repair.room;
        let mut from = 1;
        let mut unreadable = 0;
        loop {
            let events = match journal_events(journal, room.slot, &mut from).await {
                Err(Error::Corrupt(_)) if unreadable < UNREADABLE_BLOCKS_MAX => {
                    unreadable += 1;
                    from += 1;
                    continue;
                }
                events => events?,
            };
            let Some(events) = events else { break };
            events.into_iter().filter(|event| event.room == room.id).for_each(|event| self.add(repair, scan, event));
        }
        // These two removals rewrite rows without an event of their own.
        let is_deleted = room.records.get(RoomTombstone::key_of(room.id)).await?.is_some();
        for event in self.events.values_mut() {
            if !is_deleted && room.records.get(ErasureRow::key_of(event.user)).await?.is_none() {
                continue;
            }
            if event.body.is_message() || event.body.edited().is_some() {
                *event = erased(event);
            } else if let Some(redacted) = event.redacted(if is_deleted { Removal::RoomDeletion } else { Removal::Erasure }) {
                *event = redacted;
            }
        }
        Ok(())
    }

    fn add(&mut self, repair: Repair<'_>, scan: &Scan, event: Event) {
        if removes_text(&event, repair.keeps_edit_history)
            && let Some(target) = event.body.target()
            && self.removals.get(&target).is_none_or(|known| known.seq < event.seq)
        {
            self.removals.insert(target, event.clone());
        }
        if scan.is_missing(event.seq) {
            self.events.insert(event.seq, event);
        }
    }
}
