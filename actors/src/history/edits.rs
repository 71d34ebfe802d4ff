//! Keeps edited-out text from the readers who must not get it: viewers always, and everybody after a redaction or without edit history.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use schema::record::{Annotation, RequestKey};
use schema::{Cmid, Event, EventBody, RoomId, UserId};
use store::records::decode;
use store::{Error, Range};

use super::{Reader, empty_if_damaged};

/// Whether the event is a deletion, or an edit that removes the message's earlier text from the store.
pub(crate) fn removes_text(event: &Event, keeps_edit_history: bool) -> bool {
    match event.body {
        EventBody::Delete { .. } => true,
        // A repeated import recognises its own edits.
        EventBody::Edit { .. } => event.is_redaction() || (!keeps_edit_history && !event.is_imported_edit()),
        _ => false,
    }
}

/// The latest text edit of each message, by the message's seq.
pub(super) struct LatestEdits<'a>(HashMap<u64, &'a Event>);

impl<'a> LatestEdits<'a> {
    pub fn among(events: impl IntoIterator<Item = &'a Event>) -> Self {
        let mut edits: HashMap<u64, &Event> = HashMap::new();
        for event in events {
            if let EventBody::Edit { target, .. } = event.body
                && edits.get(&target).is_none_or(|known| known.seq < event.seq)
            {
                edits.insert(target, event);
            }
        }
        Self(edits)
    }

    /// The event without its text, if one of the edits has replaced that text.
    pub(crate) fn supersede(&self, event: &Event) -> Option<Event> {
        let message = event.body.edited().unwrap_or(event.seq);
        event.superseded_by(self.0.get(&message)?)
    }

    pub fn apply(&self, events: &mut [Event]) {
        for event in events {
            if let Some(superseded) = self.supersede(event) {
                *event = superseded;
            }
        }
    }
}

impl Reader {
    /// With `false`, every edit removes the earlier text, and users get only the current text of messages that were edited before.
    pub fn set_edit_history(&self, is_kept: bool) {
        self.keeps_edit_history.store(is_kept, Ordering::Relaxed);
    }

    pub(crate) fn keeps_edit_history(&self) -> bool {
        self.keeps_edit_history.load(Ordering::Relaxed)
    }

    /// Whether the user's pages hold only current text. Viewers read as the system user.
    pub(super) fn hides_edit_history(&self, user: UserId) -> bool {
        user == UserId::SYSTEM || !self.keeps_edit_history()
    }

    /// Whether the event is an edit that removes the message's earlier text from the store.
    pub(super) fn removes_earlier_text(&self, event: &Event) -> bool {
        matches!(event.body, EventBody::Edit { .. }) && removes_text(event, self.keeps_edit_history())
    }

    /// Copies a page's contiguous `events` without edited-out text. `annotations` are the page's, and `tail` was read before them.
    pub(super) async fn current_versions(
        &self,
        events: &[Arc<Event>],
        annotations: &[Event],
        tail: &[Arc<Event>],
    ) -> Result<Vec<Event>, Error> {
        let Some(first) = events.first() else { return Ok(Vec::new()) };
        // The marks do not cover the messages below the page, whose edits can lie within it.
        let below: BTreeSet<u64> = events.iter().filter_map(|event| event.body.edited()).filter(|target| *target < first.seq).collect();
        let ranges: Vec<Range> = below.into_iter().map(|target| Range::one(Annotation::key_of(first.room, target, b"e"))).collect();
        let rows = if ranges.is_empty() { Vec::new() } else { self.env.records.scan_all(ranges).await? };
        let stored = rows.iter().flatten().map(decode).collect::<Result<Vec<Annotation>, Error>>()?;

        let known = events.iter().chain(tail).map(|event| &**event).chain(annotations);
        let edits = LatestEdits::among(known.chain(stored.iter().map(|row| &row.0)));
        Ok(events.iter().map(|event| edits.supersede(event).unwrap_or_else(|| Event::clone(event))).collect())
    }

    /// The events that a resuming member gets. They end at the room's `head`, so they include every edit that supersedes one of them.
    /// There are none if the room is damaged.
    pub(crate) async fn resumed_events(&self, room: RoomId, from: u64, head: u64) -> Result<Vec<Arc<Event>>, Error> {
        let events = empty_if_damaged(self.events(room, from, head).await)?;
        if self.keeps_edit_history() {
            return Ok(events);
        }
        let edits = LatestEdits::among(events.iter().map(|event| &**event));
        Ok(events.iter().map(|event| edits.supersede(event).map_or_else(|| Arc::clone(event), Arc::new)).collect())
    }

    /// Whether the user's edit with this UUIDv8 has taken effect.
    pub async fn has_edit(&self, room: RoomId, user: UserId, cmid: Cmid) -> Result<bool, Error> {
        let is_recent = self.tail_outline(room).await?.iter().any(|event| event.cmid == cmid);
        Ok(is_recent || self.env.records.get(RequestKey::key_of(room, user, cmid)).await?.is_some())
    }
}
