//! Publishes committed events to subscribers and to the sessions they affect.

use std::sync::Arc;

use schema::mention::Mentions;
use schema::peer::UserChange;
use schema::{Event, RoomId};

use crate::delivery::subscribers::AddressedResponse;
use crate::room::Rooms;

impl Rooms {
    /// Broadcasts applied events to the room's subscribers, and notifies the sessions of the affected users.
    pub fn publish(self: &Arc<Self>, room: RoomId, events: &[Arc<Event>]) {
        self.publish_with_responses(room, events, Vec::new());
    }

    /// Like [`Self::publish`], but sends the senders' responses ahead of the events.
    pub(crate) fn publish_with_responses(self: &Arc<Self>, room: RoomId, events: &[Arc<Event>], responses: Vec<AddressedResponse>) {
        // Remote sessions go first, because an acknowledged client may at once connect to another node and must find the room there.
        self.sessions.notify_members(events, |user| self.env.router.session_owner(user).is_some());
        self.subscribers.broadcast_with_responses(room, events, responses);
        self.sessions.notify_members(events, |user| self.env.router.session_owner(user).is_none());
        self.remove_other_spellings(room, events);
        for Mentions { seq, author, users, .. } in events.iter().filter_map(|event| Mentions::of(event)) {
            users.into_iter().for_each(|user| self.sessions.notify(user, room, seq, UserChange::Mentioned { by: author }));
        }
    }
}
