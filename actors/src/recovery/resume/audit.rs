//! Pure. Decides from a room's history whether the rows that the survey found need a rebuild.
//!
//! Invariant: a room passes only if a rebuild would change nothing but its indexes. Each step of `Resumption::rebuild_room` therefore
//! needs a check here. The age of an event plays no part, because a table may be of any age.

use std::collections::{BTreeSet, HashMap};

use schema::record::{
    Annotation, AuthorSpan, ERASURE_STAMP, LastRemoval, Record, RetentionRow, RoomEncryption, RoomHead, RoomRow, RoomSize, RoomTombstone,
    SettingsRow, Table,
};
use schema::{Event, EventBody, RoomId, SlotId};
use store::Write;

use super::checksum::{Checksum, SummaryContent, key_hash};
use super::messages::{is_swept, redacted_copy};
use super::survey::Extent;
use crate::history::summary;
use crate::projector::author_spans;
use crate::recovery::message_rows;
use crate::recovery::repair::State;

/// The winning write to a row, without its key and value.
#[derive(Clone, Copy)]
struct Expected {
    table: Table,
    stamp: u64,
    is_deleted: bool,
}

pub struct Audit {
    slot: SlotId,
    room: RoomId,
    extent: Extent,
    retention: RetentionRow,
    /// The seq of the last event that was added.
    last: u64,
    state: State,
    /// By the hash of the key.
    rows: HashMap<u64, Expected>,
    pub author_spans: BTreeSet<AuthorSpan>,
    /// The stamps of the history rows that an erasure wrote, and whether their bodies are gone.
    rewritten: HashMap<u64, (u64, bool)>,
    /// The messages of which history has an edit, and whether one of those has plain text.
    edited: HashMap<u64, bool>,
    /// The stamp with which an event last deleted the summary.
    summary_deletion: u64,
}

impl Audit {
    pub fn new(slot: SlotId, room: RoomId, extent: Extent, retention: RetentionRow) -> Self {
        Self {
            slot,
            room,
            extent,
            retention,
            last: 0,
            state: State::default(),
            rows: HashMap::new(),
            author_spans: BTreeSet::new(),
            rewritten: HashMap::new(),
            edited: HashMap::new(),
            summary_deletion: 0,
        }
    }

    /// Takes the next events with their stamps. A dropped event without a row has stamp 0. Returns false if history itself needs a repair.
    pub fn add(&mut self, page: Vec<(Event, u64)>) -> bool {
        let mut events = Vec::with_capacity(page.len());
        for (event, stamp) in page {
            if event.seq != self.last + 1 || self.has_expired_text(&event, stamp) || !self.has_taken_effect(&event) {
                return false;
            }
            if (ERASURE_STAMP..2 * ERASURE_STAMP).contains(&stamp) && stamp - ERASURE_STAMP > self.extent.end().seq {
                return false;
            }
            self.note(&event, stamp);
            events.push(event);
        }
        message_rows(&events, self.extent.floor).iter().for_each(|write| self.expect(write));
        true
    }

    pub(crate) fn has_reached_end(&self) -> bool {
        self.last >= self.extent.end().seq
    }

    /// Returns `None` if the room needs a rebuild, and otherwise the indexes that may lack rows.
    pub fn finish(&mut self) -> Option<Vec<Table>> {
        if self.last != self.extent.end().seq || !self.is_summary_right() {
            return None;
        }
        self.state.rows_without(self.room, &[]).iter().for_each(|write| self.expect(write));
        let mut expected = Checksum::default();
        expected.add(Table::RoomHeads, key_hash(&RoomHead::key_of(self.slot, self.room)), self.last);
        for (key, row) in self.rows.iter().filter(|(_, row)| !row.is_deleted) {
            expected.add(row.table, *key, row.stamp);
        }
        for span in &self.author_spans {
            expected.add(Table::AuthorSpans, key_hash(&span.key()), 1);
        }
        (expected.rows == self.extent.checksum.rows).then(|| expected.differing_indexes(&self.extent.checksum))
    }

    fn has_expired_text(&self, event: &Event, stamp: u64) -> bool {
        let floor = self.extent.floor;
        if event.seq <= floor {
            return stamp > 0 && !event.body.outlives_floor() && event.body != EventBody::Erased;
        }
        event.body.edited().is_some_and(|target| target <= floor) || (event.body.is_message() && is_swept(&self.retention, event.seq))
    }

    /// Whether history has lost the text that the event removes, if any.
    fn has_taken_effect(&self, event: &Event) -> bool {
        let Some(target) = event.body.target().filter(|target| *target > self.extent.floor) else { return true };
        let message = self.rewritten.get(&target).filter(|(stamp, _)| *stamp >= ERASURE_STAMP + event.seq);
        if matches!(event.body, EventBody::Delete { .. }) {
            message.is_some_and(|(_, is_erased)| *is_erased) && !self.edited.contains_key(&target)
        } else {
            !event.is_redaction() || (message.is_some() && self.edited.get(&target) != Some(&true))
        }
    }

    fn note(&mut self, event: &Event, stamp: u64) {
        let floor = self.extent.floor;
        self.last = event.seq;
        self.state.apply(event);
        for span in author_spans(event) {
            self.author_spans.insert(span.bucket_start());
            self.author_spans.extend((event.seq > floor).then_some(span));
        }
        if let Some(deletion) = summary::deletion(self.slot, event) {
            self.summary_deletion = deletion.stamp;
        }
        if let Some(target) = event.body.edited() {
            *self.edited.entry(target).or_default() |= matches!(event.body, EventBody::Edit { .. });
        }
        if let EventBody::Delete { target, .. } = event.body {
            self.expect(&Write::delete(Annotation::pin_key_of(self.room, target), ERASURE_STAMP + event.seq));
        }
        if stamp >= ERASURE_STAMP {
            self.rewritten.insert(event.seq, (stamp, event.body == EventBody::Erased));
        }
        if (ERASURE_STAMP..2 * ERASURE_STAMP).contains(&stamp)
            && event.body.target().is_none_or(|target| target > floor)
            && let Some(copy) = redacted_copy(event, stamp)
        {
            self.expect(&copy);
        }
    }

    fn expect(&mut self, write: &Write) {
        let new = Expected { table: write.key.table, stamp: write.stamp, is_deleted: write.value.is_none() };
        let row = self.rows.entry(key_hash(&write.key)).or_insert(new);
        if (new.stamp, new.is_deleted) > (row.stamp, row.is_deleted) {
            *row = new;
        }
    }

    fn is_summary_right(&self) -> bool {
        let stamp = self.extent.summary_stamp;
        stamp == 0 || (stamp > self.summary_deletion && self.summary().is_some_and(|summary| summary.checksum() == self.extent.summary))
    }

    /// `None` if the room must have no summary.
    fn summary(&self) -> Option<SummaryContent> {
        let Self { room, ref state, .. } = *self;
        if state.get::<RoomTombstone>(&RoomTombstone::key_of(room)).is_some() {
            return None;
        }
        let RoomRow { kind, pair, .. } = state.get(&RoomRow::key_of(room))?;
        Some(SummaryContent {
            kind,
            pair,
            settings: state.get::<SettingsRow>(&SettingsRow::key_of(room))?.settings,
            members: state.get::<RoomSize>(&RoomSize::key_of(room))?.members,
            removed: state.get::<LastRemoval>(&LastRemoval::key_of(room)).map_or(0, |row| row.seq),
            encrypted_since: state.get::<RoomEncryption>(&RoomEncryption::key_of(room)).map(|row| row.since),
        })
    }
}
