//! What a node remembers of the rooms that it owns, so that it need not read that again.
//!
//! No notice keeps an entry current. The slot's tail applies each event to the entry as it commits, and an entry counts only during the
//! *tenure* in which it was made: one uninterrupted period in which this node serves the slot.

use std::fmt;
use std::sync::Arc;

use schema::mention::Mentions;
use schema::{Event, EventBody, Role, RoomId, UserId};
use store::memory::{Bounds, Cache};

use super::{View, changes_summary};

/// The roles in a larger room are read from the store.
const MEMBERS_MAX: usize = 256;
const BOUNDS: Bounds = Bounds::up_to(512 << 20);
/// The counts of an `Arc`, and the allocator's rounding.
const ALLOCATION_BYTES: usize = 32;

/// Each part is either unknown or current as of the room's last committed event.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownRoom {
    pub view: Option<View>,
    /// Sorted by user.
    members: Option<Arc<[(UserId, Role)]>>,
    /// The seq of the newest message that ever had a mention, or 0. It is known only in a room without expired ranges.
    pub last_mention: Option<u64>,
}

impl KnownRoom {
    /// `None` if the members are unknown, and `Some(None)` for a non-member.
    pub fn role(&self, user: UserId) -> Option<Option<Role>> {
        let members = self.members.as_deref()?;
        Some(members.binary_search_by_key(&user, |(member, _)| *member).ok().map(|index| members[index].1))
    }

    pub(crate) fn set_members(&mut self, members: impl Iterator<Item = (UserId, Role)>) {
        let mut members: Vec<_> = members.take(MEMBERS_MAX + 1).collect();
        members.sort_unstable_by_key(|(user, _)| *user);
        self.members = (members.len() <= MEMBERS_MAX).then(|| members.into());
    }

    fn apply(&mut self, event: &Event) {
        // The next read then stores the summary again, which the event deletes.
        self.view.take_if(|view| changes_summary(event) || event.seq != view.head + 1);
        if let Some(view) = &mut self.view {
            view.apply(event);
        }
        if let (Some(last), Some(mentions)) = (&mut self.last_mention, Mentions::of(event)) {
            *last = mentions.seq.max(*last);
        }
        match &event.body {
            EventBody::Created { members, .. } => {
                self.view = View::created(event);
                self.set_members(members.iter().map(|member| (member.user, member.role)));
                self.last_mention = Some(0);
            }
            EventBody::Member { .. } => self.members = None,
            // Retention stores an expired range before it removes the messages.
            EventBody::Delete { .. } | EventBody::HistoryDropped { .. } => self.last_mention = None,
            _ => {}
        }
    }

    fn heap_bytes(&self) -> usize {
        let view = self.view.as_ref().map_or(0, |view| ALLOCATION_BYTES + view.heap_bytes());
        view + self.members.as_deref().map_or(0, |members| ALLOCATION_BYTES + size_of_val(members))
    }
}

/// Taken before a read. The result may be remembered only if the tail still issues the same ticket: then no event has come in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ticket {
    pub tenure: u64,
    /// From the slot's `HeadCache`, in which each event changes the room's head, and each eviction the generation.
    pub head: Option<u64>,
    pub(super) generation: u64,
}

/// Shared by all slots. It is accessed only under the lock of the room's tail.
pub struct KnownRooms(Cache<RoomId, (u64, KnownRoom)>);

impl Default for KnownRooms {
    fn default() -> Self {
        Self(Cache::new(BOUNDS, |_, (_, known): &(u64, KnownRoom)| known.heap_bytes()))
    }
}

impl fmt::Debug for KnownRooms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KnownRooms").finish_non_exhaustive()
    }
}

impl KnownRooms {
    pub(super) fn get(&self, room: RoomId, tenure: u64) -> Option<KnownRoom> {
        self.0.get(&room).filter(|(made_in, _)| *made_in == tenure).map(|(_, known)| known)
    }

    pub(super) fn update(&self, room: RoomId, tenure: u64, change: impl FnOnce(&mut KnownRoom)) {
        let mut known = self.get(room, tenure).unwrap_or_default();
        change(&mut known);
        self.0.insert(room, (tenure, known));
    }

    pub(super) fn remove(&self, room: RoomId) {
        self.0.remove(&room);
    }

    pub(super) fn apply(&self, tenure: u64, block: &[Arc<Event>]) {
        for events in block.chunk_by(|a, b| a.room == b.room) {
            let room = events[0].room;
            let is_new = matches!(events[0].body, EventBody::Created { .. });
            if let Some(mut known) = self.get(room, tenure).or_else(|| is_new.then(KnownRoom::default)) {
                events.iter().for_each(|event| known.apply(event));
                self.0.insert(room, (tenure, known));
            }
        }
    }
}
