//! Pure. A bulk change of a room's members, and the few frames of it that each member gets.
//!
//! Sending every `member` event to every member would cost the square of the room's size.

use std::sync::Arc;

use schema::hash::FastMap;
use schema::server::Gap;
use schema::{Event, EventBody, ServerEvent, UserId};

use super::worker_queue::EncodedEvent;

/// Consecutive `member` events. Either all of them are removals, or none is.
#[derive(Debug)]
pub struct MemberRun {
    frames: Vec<EncodedEvent>,
    /// The positions of the events about each user, ascending.
    positions: FastMap<UserId, Vec<usize>>,
}

impl MemberRun {
    /// `events` must not be empty.
    pub fn new(events: &[Arc<Event>]) -> Self {
        debug_assert!(events.is_sorted_by(|a, b| a.seq + 1 == b.seq && Change::of(a) == Change::of(b)));
        let mut positions: FastMap<UserId, Vec<usize>> = FastMap::default();
        for (position, event) in events.iter().enumerate() {
            if let EventBody::Member { user, .. } = &event.body {
                positions.entry(*user).or_default().push(position);
            }
        }
        let frames = events.iter().map(|event| EncodedEvent::new(ServerEvent::Event(Event::clone(event)))).collect();
        Self { frames, positions }
    }

    pub fn first_seq(&self) -> u64 {
        self.event(0).seq
    }

    pub fn last_seq(&self) -> u64 {
        self.event(self.frames.len() - 1).seq
    }

    pub fn concerns(&self, user: UserId) -> bool {
        self.positions.contains_key(&user)
    }

    pub fn removes(&self, user: UserId) -> bool {
        self.concerns(user) && Change::of(self.event(0)) == Some(Change::Removal)
    }

    /// Every event, for viewers, whose protocol has no `gap`.
    pub fn all_frames(&self) -> &[EncodedEvent] {
        &self.frames
    }

    /// A `gap` and the last event, which has the new number of members.
    pub fn frames_for_others(&self) -> Vec<EncodedEvent> {
        self.select([self.frames.len() - 1])
    }

    /// The events about `user` and, unless they remove the user, the last event. Each range in between becomes a `gap`.
    pub fn frames_for(&self, user: UserId) -> Vec<EncodedEvent> {
        let own = self.positions.get(&user).map_or(&[][..], Vec::as_slice);
        let last = self.frames.len() - 1;
        let needs_last = !self.removes(user) && own.last() != Some(&last);
        self.select(own.iter().copied().chain(needs_last.then_some(last)))
    }

    fn select(&self, positions: impl IntoIterator<Item = usize>) -> Vec<EncodedEvent> {
        let mut frames = Vec::new();
        let mut next = self.first_seq();
        for position in positions {
            let event = self.event(position);
            if next < event.seq {
                frames.push(EncodedEvent::new(ServerEvent::Gap(Gap { room: event.room, from: next, to: event.seq - 1 })));
            }
            frames.push(self.frames[position].clone());
            next = event.seq + 1;
        }
        frames
    }

    fn event(&self, position: usize) -> &Event {
        &self.frames[position].events()[0]
    }
}

/// What a `member` event does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// Adds a member or changes a role.
    Grant,
    Removal,
}

impl Change {
    pub(super) fn of(event: &Event) -> Option<Self> {
        let EventBody::Member { role, .. } = &event.body else { return None };
        Some(if role.is_some() { Self::Grant } else { Self::Removal })
    }
}
