//! Reads and redacts the events of rooms.

use std::collections::HashMap;
use std::sync::Arc;

use actors::history::SelectedMessages;
use schema::client::RequestHeader;
use schema::error::RequestError;
use schema::fate::Removal;
use schema::future::boxed;
use schema::record::{Annotation, RequestKey};
use schema::rest::Page;
use schema::{Cmid, Event, RoomId, UserId, limits};
use store::records::decode;
use store::{Error, Range, RecordsExt};

use super::Host;

const EVENTS_PER_READ: u64 = 256;

impl Host {
    /// The committed events `from..=to`. Deleted messages are erased.
    pub async fn events_unchecked(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        self.node.reader().events(room, from, to).await
    }

    /// Like `events_unchecked`, but leaves out the events that a damaged room lacks. It is for work that spans rooms.
    pub(crate) async fn surviving_events_unchecked(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        self.node.reader().surviving_events(room, from, to).await
    }

    /// Whether damage keeps the room from accepting commands.
    pub(crate) async fn is_blocked_by_damage(&self, room: RoomId) -> bool {
        boxed(self.node.is_blocked_by_damage(room)).await
    }

    /// Like `events_unchecked`, for a range that is too long for one read.
    pub(crate) async fn all_events_unchecked(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        let mut events = Vec::new();
        for start in (from..=to).step_by(EVENTS_PER_READ as usize) {
            events.extend(self.events_unchecked(room, start, to.min(start + EVENTS_PER_READ - 1)).await?);
        }
        Ok(events)
    }

    pub(crate) async fn event_unchecked(&self, room: RoomId, seq: u64) -> Result<Option<Arc<Event>>, Error> {
        Ok(self.events_unchecked(room, seq, seq).await?.pop())
    }

    /// The events `from..=to` with their latest edits. A page of large messages ends early.
    pub(crate) async fn page_between_unchecked(&self, room: RoomId, from: u64, to: u64) -> Result<Option<Page>, store::Error> {
        self.node.reader().page_after(room, from - 1, to + 1 - from).await
    }

    /// The undeleted messages among `seqs`, and their latest edits and pins. Other seqs are skipped.
    pub async fn messages_at_unchecked(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        boxed(async move { self.node.reader().without_reactions().messages_at(room, seqs).await }).await
    }

    /// Like [`Self::messages_at_unchecked`], with an event for each reaction.
    pub(crate) async fn reacted_messages_unchecked(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        boxed(async move { self.node.reader().messages_at(room, seqs).await }).await
    }

    /// The messages among `seqs` as the user may read them. With `totals`, reactions are counted instead of listed.
    pub(crate) async fn messages_for(
        &self,
        user: UserId,
        room: RoomId,
        seqs: &[u64],
        totals: bool,
    ) -> Result<SelectedMessages, RequestError> {
        boxed(async move { self.node.messages_at(user, room, seqs, totals).await }).await
    }

    /// The emoji of the reactions to each of these messages.
    pub(crate) async fn reaction_emoji_unchecked(
        &self,
        room: RoomId,
        messages: &[Event],
    ) -> Result<HashMap<u64, Vec<String>>, store::Error> {
        let seqs = messages.iter().map(|message| message.seq).collect();
        self.node.reader().reaction_emoji(room, &seqs).await
    }

    pub(crate) async fn pinned_seqs_unchecked(&self, room: RoomId, limit: usize) -> Result<Vec<u64>, store::Error> {
        self.node.reader().pinned_seqs(room, limit).await
    }

    /// Whether the command with this UUIDv8 has taken effect. The tail is read first, because projection moves events from it to the store.
    pub async fn has_committed(&self, user: UserId, room: RoomId, cmid: Cmid) -> Result<bool, store::Error> {
        let tail = self.node.reader().tail(room).await?;
        let is_recent = tail.iter().any(|event| event.cmid == cmid && event.user == user);
        Ok(is_recent || self.records().get(RequestKey::key_of(room, user, cmid)).await?.is_some())
    }

    /// The event with the request's cmid. The caller must check that it is the user's.
    pub(crate) async fn find_committed_unchecked(&self, user: UserId, header: RequestHeader) -> Result<Option<Arc<Event>>, Error> {
        let reader = self.node.reader();
        reader.read_barrier(header.room).await?;
        let (floor, mut to) = match self.node.env().records.fetch::<RequestKey>(RequestKey::key_of(header.room, user, header.cmid)).await? {
            Some((key, _)) => (key.seq - 1, key.seq),
            None => {
                let head = reader.view(header.room).await?.map_or(0, |view| view.head);
                (header.after.max(head.saturating_sub(limits::CMID_SCAN_MAX)), head)
            }
        };
        while to > floor {
            let after = floor.max(to.saturating_sub(EVENTS_PER_READ));
            let events = reader.events(header.room, after + 1, to).await?;
            if let Some(event) = events.into_iter().find(|event| event.cmid == header.cmid) {
                return Ok(Some(event));
            }
            to = after;
        }
        Ok(None)
    }

    /// The message's deletion or latest edit.
    pub(crate) async fn last_change_unchecked(&self, room: RoomId, seq: u64) -> Result<Option<Event>, Error> {
        self.last_annotation(room, seq, vec![b"d".to_vec(), b"e".to_vec()]).await
    }

    /// The event that last added or removed the reaction.
    pub(crate) async fn last_reaction_unchecked(&self, room: RoomId, seq: u64, user: UserId, emoji: &str) -> Result<Option<Event>, Error> {
        self.last_annotation(room, seq, vec![[b"r", user.as_bytes().as_slice(), emoji.as_bytes()].concat()]).await
    }

    /// `kinds` are keys of `Event::annotation_key`. The tail is read first, because projection moves events from it to the store.
    async fn last_annotation(&self, room: RoomId, seq: u64, kinds: Vec<Vec<u8>>) -> Result<Option<Event>, Error> {
        let tail = self.node.reader().tail_outline(room).await?;
        let recent = tail.iter().rfind(|event| event.annotation_key().is_some_and(|(target, kind)| target == seq && kinds.contains(&kind)));
        if let Some(event) = recent {
            return Ok(Some(Event::clone(event)));
        }
        let hashed = kinds.iter().filter(|kind| kind.starts_with(b"r")).map(|kind| Annotation::hashed_key_of(room, seq, kind));
        let ranges = kinds.iter().map(|kind| Annotation::key_of(room, seq, kind)).chain(hashed).map(Range::one).collect();
        let rows = self.records().scan_all(ranges).await?;
        let stored = rows.iter().flatten().map(decode::<Annotation>).collect::<Result<Vec<_>, _>>()?;
        Ok(stored.into_iter().map(|annotation| annotation.0).max_by_key(|event| event.seq))
    }

    /// Removes the text that these events hold outside messages, as `Event::redacted` declares.
    pub(crate) async fn redact(&self, events: &[Arc<Event>], removal: Removal) -> Result<(), Error> {
        let replacements = events.iter().filter_map(|event| Some((&**event, event.redacted(removal)?))).collect();
        self.node.reader().redact(replacements).await
    }
}
