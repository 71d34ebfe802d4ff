//! Caches room views and memberships. Every use is checked against the room's tail or stored head, so no notice has to evict an entry.

use std::time::Duration;

use schema::record::RoomHead;
use schema::{RoomId, UserId};
use store::memory::Bounds;
use store::{Error, RecordsExt};
use tokio::time::Instant;

use super::{Host, View};
use crate::platform::cache::Expiring;

/// Bounds the effect of changes that append no event, such as the purge of a deleted room.
const LIFETIME: Duration = Duration::from_secs(300);
const ROLES_AT_ONCE: usize = 100;

pub(super) struct Views {
    /// Each with the time at which it was read from the store.
    rooms: Expiring<RoomId, (View, Instant)>,
    /// Keyed by the seq of the room's last removal, so that the next removal invalidates the room's entries.
    members: Expiring<(RoomId, u64, UserId), ()>,
}

impl Views {
    pub fn new() -> Self {
        Self {
            rooms: Expiring::new(Bounds::LARGE, LIFETIME, |_, (view, _): &(View, Instant)| view.heap_bytes()),
            members: Expiring::new(Bounds::LARGE, LIFETIME, |_, _| 0),
        }
    }
}

impl Host {
    /// The room's current summary. A repeated call costs no read on the room's owner or while it has unprojected events, and otherwise one.
    pub async fn room(&self, room: RoomId) -> Result<Option<View>, Error> {
        if let Some((cached, read_at)) = self.views.rooms.get(&room)
            && let Some(view) = self.catch_up(room, cached).await?
        {
            self.views.rooms.insert(room, (view.clone(), read_at), read_at);
            return Ok(Some(view));
        }
        let read_at = Instant::now();
        let Some(view) = self.node.reader().view(room).await? else { return Ok(None) };
        self.views.rooms.insert(room, (view.clone(), read_at), read_at);
        Ok(Some(view))
    }

    /// `None` if events that the view lacks have left the tail.
    async fn catch_up(&self, room: RoomId, mut view: View) -> Result<Option<View>, Error> {
        let reader = self.node.reader();
        let tail = reader.tail_outline(room).await?;
        let is_contiguous = match tail.first() {
            Some(first) => first.seq <= view.head + 1,
            // The owner usually remembers the view.
            None if reader.owner(room).is_none() => false,
            None => {
                let stored = self.records().fetch::<RoomHead>(RoomHead::key_of(reader.slot(room), room)).await?;
                stored.is_some_and(|(stored, _)| stored.head == view.head)
            }
        };
        // As in `Reader::view`, the whole tail is applied again, because the stored rows may have been behind the stored head.
        if let (Some(first), Some(last)) = (tail.first(), tail.last())
            && (first.seq..=last.seq).contains(&view.head)
        {
            view.head = first.seq - 1;
        }
        tail.iter().for_each(|event| view.apply(event));
        Ok(is_contiguous.then_some(view))
    }

    /// Whether each user is a member, in the same order. A member is read again only after a removal from the room.
    pub async fn are_members(&self, room: RoomId, users: &[UserId]) -> Result<Vec<bool>, Error> {
        if users.is_empty() {
            return Ok(Vec::new());
        }
        // The view is read first, so a removal that the roles miss has a later seq.
        let Some(view) = self.room(room).await? else { return Ok(vec![false; users.len()]) };
        let removed = view.removed.filter(|removed| *removed <= view.head);
        let is_cached = |user: &UserId| removed.is_some_and(|removed| self.views.members.get(&(room, removed, *user)).is_some());
        let mut members: Vec<bool> = users.iter().map(is_cached).collect();
        let unknown: Vec<usize> = (0..users.len()).filter(|index| !members[*index]).collect();
        for indices in unknown.chunks(ROLES_AT_ONCE) {
            let read_at = Instant::now();
            let candidates = indices.iter().map(|index| users[*index]).collect::<Vec<_>>();
            let roles = self.roles(room, &candidates).await?;
            for (&index, role) in indices.iter().zip(roles) {
                members[index] = role.is_some();
                if let Some(removed) = removed.filter(|_| role.is_some()) {
                    self.views.members.insert((room, removed, users[index]), (), read_at);
                }
            }
        }
        Ok(members)
    }
}
