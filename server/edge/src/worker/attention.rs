//! Decides which of a room's connections get an ephemeral event, and applies `show`.

use std::collections::HashMap;
use std::rc::Rc;

use actors::worker_queue::{EncodedEvent, RoutedReceipts};
use schema::client::Show;
use schema::viewer::{ALL_VIEWERS, FLOATING_REACTIONS, is_for_viewers};
use schema::{ClientEvent, ConnectionId, RoomId, ServerEvent, UserId};

use super::IoWorker;
use super::batch::{FrameBatch, Kind};
use super::fan_out::FanOut;
use crate::WorkerEvent;
use crate::outbox::Class;
use crate::rooms::Subscriber;
use crate::slab::Slab;

#[derive(Default)]
pub(super) struct Attention {
    /// For each room in which somebody types, the typist if there is only one.
    typists: HashMap<RoomId, Option<UserId>>,
    /// By connection, the rooms that it shows but does not subscribe to yet. Few connections have any.
    pending: HashMap<u32, Vec<RoomId>>,
}

pub(super) struct Ephemeral {
    pub batch: Rc<FrameBatch>,
    pub recipients: Recipients,
}

#[derive(Clone, Copy)]
pub(super) enum Recipients {
    Members {
        except: Option<u32>,
    },
    /// Members whose connections have not sent `show`.
    Unfocused,
    /// Those, and the members who show the room, except for the connections of `typist`.
    Attentive {
        typist: Option<UserId>,
    },
    /// Members who show the room.
    Showing,
    /// Subscribers with any of these flags.
    Flagged(u32),
}

impl Recipients {
    pub fn include(self, subscriber: Subscriber, slab: &mut Slab) -> bool {
        match self {
            Self::Flagged(flags) => subscriber.has(flags),
            _ if !subscriber.has(Subscriber::MEMBER) => false,
            Self::Members { except } => except != Some(subscriber.index()),
            Self::Showing => subscriber.has(Subscriber::SHOWN),
            _ if !subscriber.has(Subscriber::FOCUSED) => true,
            Self::Unfocused => false,
            Self::Attentive { typist } => subscriber.has(Subscriber::SHOWN) && typist != user_of(slab, subscriber),
        }
    }
}

impl Attention {
    pub fn remove_room(&mut self, room: RoomId) {
        self.typists.remove(&room);
    }
    pub(crate) fn remove_connection(&mut self, index: u32) {
        self.pending.remove(&index);
    }

    /// Remembers that the connection shows a room which it has left.
    pub(crate) fn add_pending(&mut self, index: u32, room: RoomId) {
        self.pending.entry(index).or_default().push(room);
    }
    /// Returns whether the connection already shows a room that it now subscribes to.
    pub(crate) fn take_pending(&mut self, index: u32, room: RoomId) -> bool {
        let Some(rooms) = self.pending.get_mut(&index) else { return false };
        rooms.extract_if(.., |shown| *shown == room).count() > 0
    }

    /// Returns the user who alone typed before and after this event. It tells that user nothing.
    fn sole_typist(&mut self, room: RoomId, users: &[UserId]) -> Option<UserId> {
        let now = (!users.is_empty()).then(|| users.first().copied().filter(|_| users.len() == 1));
        let before = match now {
            Some(typist) => self.typists.insert(room, typist),
            None => self.typists.remove(&room),
        };
        match (before, now) {
            (Some(before), Some(now)) => before.filter(|_| before == now),
            (only, None) | (None, only) => only.flatten(),
        }
    }
}

impl IoWorker {
    /// Returns the fan-out for an ephemeral event, or `None` if it has no recipient or waits for the room's tick.
    pub(super) fn accept_ephemeral(&mut self, room: RoomId, event: EncodedEvent, except: Option<ConnectionId>) -> Option<FanOut> {
        let number = self.rooms.number(room)?;
        let includes_viewers = except != Some(ALL_VIEWERS);
        // Another worker's connection may have the same slab index.
        let except = except.filter(|id| id.worker == self.worker_index).and_then(|id| self.slab.find(id));
        let recipients = match event.event() {
            _ if except.is_some() => Recipients::Members { except },
            ServerEvent::Signal(signal) if is_for_viewers(signal) => match (signal.kind == FLOATING_REACTIONS, includes_viewers) {
                (true, true) => Recipients::Flagged(Subscriber::VIEWER | Subscriber::SHOWN),
                (true, false) => Recipients::Showing,
                (false, true) => Recipients::Flagged(Subscriber::VIEWER | Subscriber::MEMBER),
                (false, false) => Recipients::Members { except },
            },
            ServerEvent::Typing(typing) => Recipients::Attentive { typist: self.attention.sole_typist(room, &typing.users) },
            ServerEvent::Online(_) => Recipients::Attentive { typist: None },
            ServerEvent::Read(_) => Recipients::Unfocused,
            ServerEvent::Viewers(_) => Recipients::Flagged(Subscriber::VIEWER | Subscriber::SHOWN),
            ServerEvent::Behind(_) => Recipients::Flagged(Subscriber::MEMBER | Subscriber::VIEWER),
            ServerEvent::Authors(_) => Recipients::Flagged(Subscriber::VIEWER),
            _ => Recipients::Members { except },
        };
        let members = &self.rooms.at(number).members;
        let mut has_any = |recipients: Recipients| members.iter().any(|subscriber| recipients.include(*subscriber, &mut self.slab));
        if matches!(recipients, Recipients::Attentive { .. } | Recipients::Unfocused) && !has_any(recipients) {
            if !has_any(Recipients::Showing) {
                event.mark_ignored();
            }
            // An earlier event that waits for the tick may still gain a recipient, and this one must then follow it.
            if !self.ticks.is_in_progress(room) && !self.is_in_background(room) {
                return None;
            }
        }
        let ephemeral = Ephemeral { batch: FrameBatch::one(event, Kind::Chunk(Class::Ephemeral)), recipients };
        self.must_wait(room, number);
        match self.ticks.hold_ephemeral(room, ephemeral) {
            Some(ephemeral) => Some(FanOut { room, ephemerals: vec![ephemeral], ..FanOut::default() }),
            None => self.take_tick_if_full(room),
        }
    }

    pub(super) fn send_receipts(&mut self, receipts: &RoutedReceipts) {
        let Some(number) = self.rooms.number(receipts.room) else { return };
        for &subscriber in self.rooms.at(number).members.iter().filter(|subscriber| subscriber.has(Subscriber::MEMBER)) {
            let is_open = self.slab.at(subscriber.index()).accepts_events();
            let Some(user) = user_of(&mut self.slab, subscriber).filter(|_| is_open) else { continue };
            for frame in receipts.frames_for(user, subscriber.has(Subscriber::FOCUSED)) {
                self.delivery.send(subscriber.index(), FrameBatch::one(frame, Kind::Chunk(Class::Ephemeral)));
            }
        }
    }

    /// It changes only flags, so a fan-out may be in progress.
    pub(super) fn show(&mut self, index: u32, mut rooms: Vec<RoomId>) {
        let Some(client) = self.slab.client(index) else { return };
        client.is_focused = true;
        let user = client.user;
        let mut newly_shown = Vec::new();
        for &subscription in self.slab.at(index).subscriptions.as_slice() {
            let room = self.rooms.id(subscription.room);
            let is_shown = rooms.extract_if(.., |shown| *shown == room).count() > 0;
            let subscriber = self.rooms.subscriber(subscription);
            if is_shown && !subscriber.has(Subscriber::SHOWN) && subscriber.has(Subscriber::MEMBER) {
                newly_shown.push(room);
            }
            subscriber.set(Subscriber::FOCUSED, true);
            subscriber.set(Subscriber::SHOWN, is_shown);
        }
        self.attention.remove_connection(index);
        rooms.into_iter().for_each(|room| self.attention.add_pending(index, room));
        if !newly_shown.is_empty() {
            let connection = self.id(index);
            let format = self.slab.at(index).format;
            self.emit(WorkerEvent::Event { connection, user, format, event: ClientEvent::Show(Show { rooms: newly_shown }) });
        }
    }
}

pub(super) fn user_of(slab: &mut Slab, subscriber: Subscriber) -> Option<UserId> {
    slab.client(subscriber.index()).map(|client| client.user)
}
