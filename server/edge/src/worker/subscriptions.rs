//! Starts and ends a connection's subscriptions. A connection is in a room's list once, as a member, a viewer or both.

use schema::{ConnectionId, RoomId, UserId};

use super::IoWorker;
use super::attention::user_of;
use crate::WorkerEvent;
use crate::leases::Scope;
use crate::rooms::Subscriber;
use crate::slab::{Phase, Slab};

impl IoWorker {
    pub(super) fn join(&mut self, connection: ConnectionId, user: UserId, room: RoomId) {
        // After the initial sync the user is known, so a stale ID from an earlier user's connection must not subscribe this one.
        let belongs_to_user = |slab: &mut Slab, index: u32| {
            let is_live = slab.at(index).phase == Phase::Live;
            slab.client(index).is_some_and(|client| !client.is_anonymous && (!is_live || client.user == user))
        };
        let Some(index) = self.slab.find(connection).filter(|index| belongs_to_user(&mut self.slab, *index)) else {
            return self.report_unsubscribed(room);
        };
        self.subscribe(index, room).set(Subscriber::MEMBER, true);
        // Records the user before the initial sync, because a removal may be broadcast before it.
        if let Some(client) = self.slab.client(index) {
            client.user = user;
        }
    }

    /// Makes the connection receive the room's events from the next batch on. The caller must set its role.
    pub(super) fn subscribe(&mut self, index: u32, room: RoomId) -> &mut Subscriber {
        let number = match self.subscriber_in(index, room) {
            Some((number, _)) => {
                self.send_held_events(room, number, index);
                self.report_unsubscribed(room);
                number
            }
            None => {
                self.ticks.skip_held(room, index);
                self.rooms.join(&mut self.slab, index, room)
            }
        };
        let is_focused = self.slab.client(index).is_some_and(|client| client.is_focused);
        let subscriber = self.rooms.find(&mut self.slab, index, number).expect("the connection is in the room");
        subscriber.set(Subscriber::FOCUSED, is_focused);
        if self.attention.take_pending(index, room) {
            subscriber.set(Subscriber::SHOWN, true);
        }
        subscriber
    }

    /// The room's number and the connection's entry in it.
    pub(super) fn subscriber_in(&mut self, index: u32, room: RoomId) -> Option<(u32, Subscriber)> {
        let number = self.rooms.number(room)?;
        Some((number, *self.rooms.find(&mut self.slab, index, number)?))
    }

    /// The rooms to which the connection is subscribed as a member. `None` if it has closed.
    pub(super) fn member_rooms(&mut self, connection: ConnectionId) -> Option<Vec<RoomId>> {
        let index = self.slab.find(connection).filter(|index| self.slab.at(*index).accepts_events())?;
        let mut rooms = Vec::new();
        for subscription in self.slab.at(index).subscriptions.as_slice() {
            if self.rooms.subscriber(*subscription).has(Subscriber::MEMBER) {
                rooms.push(self.rooms.id(subscription.room));
            }
        }
        Some(rooms)
    }

    pub(super) fn remove_member(&mut self, room: RoomId, user: UserId) {
        let removed = self.select(room, |subscriber, slab| subscriber.has(Subscriber::MEMBER) && user_of(slab, subscriber) == Some(user));
        removed.into_iter().for_each(|index| self.end_role(index, room, Subscriber::MEMBER));
    }

    pub(super) fn select(&mut self, room: RoomId, is_selected: impl Fn(Subscriber, &mut Slab) -> bool) -> Vec<u32> {
        let Some(number) = self.rooms.number(room) else { return Vec::new() };
        let selected = self.rooms.at(number).members.iter().filter(|subscriber| is_selected(**subscriber, &mut self.slab));
        selected.map(|subscriber| subscriber.index()).collect()
    }

    /// Ends the connection's subscription as a member or as a viewer, after the events that it has been granted so far.
    pub(super) fn end_role(&mut self, index: u32, room: RoomId, role: u32) {
        let Some((number, subscriber)) = self.subscriber_in(index, room).filter(|(_, subscriber)| subscriber.has(role)) else { return };
        self.send_held_events(room, number, index);
        if role == Subscriber::VIEWER {
            self.leases.remove(index, Scope::Viewer(number));
        }
        if subscriber.has((Subscriber::MEMBER | Subscriber::VIEWER) & !role) {
            self.rooms.find(&mut self.slab, index, number).into_iter().for_each(|subscriber| subscriber.set(role, false));
            return self.count_viewers(room, -i32::from(role == Subscriber::VIEWER));
        }
        if subscriber.has(Subscriber::SHOWN) {
            self.attention.add_pending(index, room);
        }
        // The pending output names the room by its number, which may be reused.
        self.flush_writes();
        self.leave(index, number);
    }

    pub(super) fn leave(&mut self, index: u32, number: u32) {
        let is_viewer = self.rooms.find(&mut self.slab, index, number).is_some_and(|subscriber| subscriber.has(Subscriber::VIEWER));
        self.leases.remove(index, Scope::Viewer(number));
        let Some(room) = self.rooms.leave(&mut self.slab, index, number) else { return };
        self.count_viewers(room, -i32::from(is_viewer));
        self.report_unsubscribed(room);
        if self.rooms.number(room).is_none() {
            self.ticks.remove_room(room);
            self.attention.remove_room(room);
        }
    }

    /// Reports the end of a subscription. Every `Join` must be matched by exactly one report, even if it was never applied.
    pub(super) fn report_unsubscribed(&mut self, room: RoomId) {
        self.emit(WorkerEvent::Unsubscribed { room, worker: self.worker_index, count: 1 });
    }
}
