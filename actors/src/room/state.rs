//! Pure. What is known of a room: the rows that history adds up to, and its newest events.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use schema::peer::AwakeRoom;
use schema::{Cmid, Event, EventBody, RoomKind, RoomSettings};

use super::members::Members;
use super::recent::Recent;
use crate::journal::weight;

/// Of a room that goes to another node: its newest events, at most so many and about so many bytes of them. One with more members is read.
const GOING_EVENTS_MAX: usize = 64;
const GOING_BYTES_MAX: usize = 64 << 10;
const GOING_MEMBERS_MAX: u32 = 1_000;

/// What the rules look at: the room as admitted.
#[derive(Debug, Default)]
pub struct State {
    pub kind: Option<RoomKind>,
    pub settings: RoomSettings,
    pub members: Members,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The channel is deleted: it accepts only removals of members.
    pub room_deleted: bool,
    /// The seq of the event that turned on end-to-end encryption.
    pub encrypted_since: Option<u64>,
    /// No member or device has changed after this seq. After a wake it may be later than the last change.
    pub recipients_changed: u64,
    recent: Recent,
    /// Invariant: the deletions in `recent`, by their own seq, and their targets. History says the same of older ones.
    deletions: VecDeque<(u64, u64)>,
    deleted: HashSet<u64>,
}

impl State {
    pub fn recent(&self, seq: u64) -> Option<&Arc<Event>> {
        self.recent.get(seq)
    }
    pub fn find(&self, cmid: Cmid) -> Option<&Arc<Event>> {
        self.recent.find(cmid)
    }
    /// The first seq that is remembered; everything from it to the head is.
    pub fn recent_first(&self) -> Option<u64> {
        self.recent.first()
    }
    pub fn is_deleted(&self, seq: u64) -> bool {
        self.deleted.contains(&seq)
    }
    /// Takes an event as it comes, admitted now or read at waking.
    pub fn take(&mut self, event: Arc<Event>, applied: u64) {
        match &event.body {
            EventBody::Created { kind, settings, .. } => {
                self.kind = Some(*kind);
                self.settings = settings.clone();
            }
            EventBody::Settings(settings) => self.settings = settings.clone(),
            EventBody::Delete { target, .. } if self.deleted.insert(*target) => self.deletions.push_back((event.seq, *target)),
            EventBody::RoomDeleted { .. } => self.room_deleted = true,
            EventBody::EncryptionEnabled {} => (self.encrypted_since, self.recipients_changed) = (Some(event.seq), event.seq),
            EventBody::Member { .. } | EventBody::DevicesChanged { .. } => self.recipients_changed = event.seq,
            EventBody::Message(_)
            | EventBody::Edit { .. }
            | EventBody::EncryptedEdit { .. }
            | EventBody::Delete { .. }
            | EventBody::React { .. }
            | EventBody::Pin { .. }
            | EventBody::Erased => {}
        }
        self.members.apply(&event);
        self.head = event.seq;
        self.ordinal = event.ordinal;
        self.at = event.at;
        self.recent.push(event, applied);
        // A deletion comes after its target: with it the ring has forgotten the message too.
        let first = self.recent.first().unwrap_or(0);
        while let Some((_, target)) = self.deletions.pop_front_if(|(seq, _)| *seq < first) {
            self.deleted.remove(&target);
        }
    }
    /// As it was at `applied`, for whoever has the room next. `None`: it changed since by more than messages, or is too much to say.
    pub fn at(&self, applied: u64) -> Option<AwakeRoom> {
        let has_changed = (applied + 1..=self.head).any(|seq| self.recent(seq).is_none_or(|event| event.body.changes_room()));
        if has_changed || self.room_deleted || self.encrypted_since.is_some() || self.members.count() > GOING_MEMBERS_MAX {
            return None;
        }
        let mut bytes = 0;
        let newest = (1..=applied).rev().map_while(|seq| self.recent(seq)).take(GOING_EVENTS_MAX);
        let newest = newest.take_while(|event| {
            bytes += weight(event);
            bytes <= GOING_BYTES_MAX
        });
        let mut events: Vec<Event> = newest.map(|event| Event::clone(event)).collect();
        events.reverse();
        events.last()?;
        Some(AwakeRoom { kind: self.kind?, settings: self.settings.clone(), members: self.members.rows().collect(), events })
    }

    /// A room as its owner before said it, and what the tail has since; up to its head. `None`: something is missing in between.
    pub fn after(before: AwakeRoom, tail: &[Arc<Event>], head: u64) -> Option<Self> {
        let known = before.events.last()?.seq;
        let newer = tail.iter().filter(|event| event.seq > known).cloned();
        let events: Vec<Arc<Event>> = before.events.into_iter().map(Arc::new).chain(newer).collect();
        if !events.iter().rev().map(|event| event.seq).eq((1..=head).rev().take(events.len())) {
            return None;
        }
        let mut state = Self { kind: Some(before.kind), settings: before.settings, ..Self::default() };
        before.members.into_iter().for_each(|(user, role, seq)| state.members.set(user, Some(role), seq));
        events.into_iter().for_each(|event| state.take(event, head));
        Some(state)
    }
}
