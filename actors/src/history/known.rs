//! Gives readers what this node remembers of the rooms that it owns. Like the local tail, that is only as current as the node's ownership,
//! which the caller must confirm.

use schema::{EventBody, Role, RoomId, UserId};

use super::Reader;
use super::owner::NO_MESSAGES;
use crate::journal::{KnownRoom, Ticket};

impl Reader {
    pub(crate) fn known(&self, room: RoomId) -> Option<KnownRoom> {
        let slot = self.slot(room);
        self.tails.slot(slot).known(room, self.local_grant(slot)?)
    }

    /// Returns `None` if this node does not serve the room.
    pub(crate) fn ticket(&self, room: RoomId) -> Option<Ticket> {
        let slot = self.slot(room);
        self.tails.slot(slot).ticket(room, self.local_grant(slot)?)
    }

    pub(super) fn remember(&self, room: RoomId, ticket: Option<Ticket>, change: impl FnOnce(&mut KnownRoom)) {
        if let Some(ticket) = ticket {
            self.tails.slot(self.slot(room)).remember(room, ticket, change);
        }
    }

    /// The members stand in for their stored rows, so they are not remembered while a change is still in the tail.
    pub(crate) fn remember_members(&self, room: RoomId, ticket: Option<Ticket>, members: impl Iterator<Item = (UserId, Role)>) {
        let outline = self.local_excerpt(room, &NO_MESSAGES).unwrap_or_default();
        if !outline.iter().any(|event| matches!(event.body, EventBody::Member { .. })) {
            self.remember(room, ticket, |known| known.set_members(members));
        }
    }

    /// Identifies the period in which this node has served the room without interruption. `None` if it does not serve the room.
    pub fn tenure(&self, room: RoomId) -> Option<u64> {
        self.ticket(room).map(|ticket| ticket.tenure)
    }

    /// Makes this node read the room's expired ranges again, which retention has stored without an event.
    pub fn forget_expired_ranges(&self, room: RoomId) {
        self.tails.slot(self.slot(room)).forget_known(room);
    }

    /// Makes this node read the room from the store again, and the slot's other rooms too. An active room does so after it has passivated.
    pub fn forget_room(&self, room: RoomId) {
        self.tails.slot(self.slot(room)).forget(room);
    }
}
