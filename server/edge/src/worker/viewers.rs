//! The viewers of open rooms: anonymous connections and their limits, and the start and end of subscriptions.

use std::net::IpAddr;

use actors::worker_queue::{EncodedEvent, Lease, ViewerCommand};
use schema::access::ViewerPolicy;
use schema::client::{ClientEvent, Subscribe};
use schema::error::ErrorEvent;
use schema::limits::SUBSCRIPTIONS_MAX;
use schema::server::Done;
use schema::viewer::{UnsubscribeReason, Unsubscribed};
use schema::{CloseCode, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};

use super::IoWorker;
use super::attention::user_of;
use super::batch::{FrameBatch, Kind};
use super::deliver::outbox_full;
use crate::addresses::{SocketKind, network_key};
use crate::outbox::{Class, Outbox};
use crate::rooms::Subscriber;
use crate::slab::{Phase, Slab};
use crate::{ViewerEvent, WorkerEvent};

/// The retry delay for an address that is at its limit of anonymous connections.
const CONNECTIONS_RETRY_MS: u32 = 30_000;

impl IoWorker {
    /// Handles `subscribe` in place of `hello`. The connection counts as unauthenticated until the subscription starts.
    pub(super) fn open_anonymous(&mut self, index: u32, request: Subscribe) {
        let Some(client) = self.slab.client(index) else { return };
        let shared = &self.shared;
        let address = client.address;
        let permit =
            shared.addresses.try_acquire(address, SocketKind::Anonymous).ok_or((ErrorCode::TooManyConnections, CONNECTIONS_RETRY_MS));
        let is_due = || shared.anonymous_connects.admit(rate_key(address), None, self.now_ms).map_err(|ms| (ErrorCode::RateLimited, ms));
        match permit.and_then(|permit| is_due().map(|()| permit)) {
            Ok(permit) => permit.forget(),
            Err((code, retry_after_ms)) => {
                self.metrics.refused_anonymous.increment(1);
                self.send_event(
                    index,
                    &ServerEvent::Error(ErrorEvent { retry_after_ms: Some(retry_after_ms), ..ErrorEvent::new(request.id, code) }),
                );
                return self.close(index, CloseCode::Busy);
            }
        }
        client.is_anonymous = true;
        let entry = self.slab.at(index);
        (entry.phase, entry.outbox) = (Phase::Syncing, Some(Box::new(Outbox::new(self.now, true))));
        let connection = self.id(index);
        let level = u16::from(self.slab.at(index).level);
        self.emit(WorkerEvent::Viewer(ViewerEvent::Subscribe { connection, user: None, level, is_first: true, request }));
    }

    /// Applies the limits of anonymous connections to a request.
    pub(super) fn admit_anonymous(&mut self, index: u32, event: &ClientEvent) -> Result<(), (ErrorCode, Option<u32>)> {
        match event {
            ClientEvent::Unsubscribe(_) => return Ok(()),
            ClientEvent::Subscribe(_) | ClientEvent::Renew(_) => {}
            ClientEvent::History(_) | ClientEvent::Messages(_) if self.views_room_of(index, event) => {}
            ClientEvent::History(_) | ClientEvent::Messages(_) => return Err((ErrorCode::NotFound, None)),
            _ => return Err((ErrorCode::Unauthenticated, None)),
        }
        let Some(address) = self.slab.client(index).map(|client| client.address) else { return Ok(()) };
        let admitted = self.shared.anonymous_requests.admit(rate_key(address), None, self.now_ms);
        admitted.map_err(|retry_after_ms| (ErrorCode::RateLimited, Some(retry_after_ms)))
    }

    pub(super) fn views_room_of(&mut self, index: u32, event: &ClientEvent) -> bool {
        let room = match event {
            ClientEvent::History(request) => request.room,
            ClientEvent::Messages(request) => request.room,
            _ => return false,
        };
        self.subscriber_in(index, room).is_some_and(|(_, subscriber)| subscriber.has(Subscriber::VIEWER))
    }

    pub(super) fn handle_viewer_command(&mut self, command: ViewerCommand) {
        match command {
            ViewerCommand::Start { connection, id, lease, subscribed } => self.start_viewing(connection, id, lease, subscribed),
            ViewerCommand::Stop { connection, id, room } => {
                if let Some(index) = self.slab.find(connection) {
                    self.end_role(index, room, Subscriber::VIEWER);
                    self.send_encoded(index, done(id, room, None));
                }
            }
            ViewerCommand::Restrict { room, policy } => self.end_viewing(room, UnsubscribeReason::Closed, |subscriber, slab| {
                let is_signed_in = slab.client(subscriber.index()).is_some_and(|client| !client.is_anonymous);
                policy < ViewerPolicy::required(subscriber.has(Subscriber::TOKEN), is_signed_in)
            }),
            ViewerCommand::Ban { room, user } => {
                self.end_viewing(room, UnsubscribeReason::Banned, |subscriber, slab| user_of(slab, subscriber) == Some(user));
            }
        }
    }

    fn start_viewing(&mut self, connection: ConnectionId, id: u32, lease: Option<Lease>, subscribed: EncodedEvent) {
        let (room, head, _) = subscribed.event().subscription_start().expect("a subscription starts with `subscribed` or `snapshot`");
        let has_space = self.has_space_for_snapshot(connection);
        let Some(index) = self.slab.find(connection) else { return self.report_unsubscribed(room) };
        if !has_space {
            self.send_encoded(index, EncodedEvent::new(outbox_full(id)));
            return self.report_unsubscribed(room);
        }
        let was_viewer = self.subscriber_in(index, room).is_some_and(|(_, subscriber)| subscriber.has(Subscriber::VIEWER));
        if !was_viewer && self.viewed_rooms(index) >= SUBSCRIPTIONS_MAX {
            let message = format!("a connection can view at most {SUBSCRIPTIONS_MAX} rooms");
            self.send_encoded(
                index,
                EncodedEvent::new(ServerEvent::Error(ErrorEvent { message, ..ErrorEvent::new(id, ErrorCode::TooLong) })),
            );
            return self.report_unsubscribed(room);
        }
        let subscriber = self.subscribe(index, room);
        subscriber.set(Subscriber::VIEWER, true);
        subscriber.set(Subscriber::TOKEN, lease.is_some());
        self.count_viewers(room, i32::from(!was_viewer));
        self.send_start(index, room, vec![done(id, room, Some(head)), subscribed]);
        self.set_lease(connection, Some(room), lease.unwrap_or_default());
    }

    /// A snapshot cannot be refused once its subscription has started, so half of the outbox must be free of responses before that.
    fn has_space_for_snapshot(&mut self, connection: ConnectionId) -> bool {
        let Some(index) = self.slab.find(connection) else { return true };
        if self.slab.at(index).phase != Phase::Live {
            return true;
        }
        self.flush_writes();
        let response_bytes = self.slab.at(index).outbox.as_ref().map_or(0, |outbox| outbox.response_bytes());
        response_bytes <= self.shared.limits.outbox_bytes_max / 2
    }

    fn send_start(&mut self, index: u32, room: RoomId, frames: Vec<EncodedEvent>) {
        if self.slab.at(index).phase == Phase::Syncing {
            self.go_live(index, frames);
            // `subscribed` has no protocol level, so this is how an anonymous client learns that it need not ping.
            if self.slab.at(index).gets_heartbeats() {
                self.send_heartbeat(index);
            }
            return;
        }
        self.delivery.send(index, FrameBatch::many(frames, Kind::Chunk(Class::Direct)));
        self.on_response(index, None);
        // Queuing the pending output may itself switch the room to pull mode.
        self.flush_writes();
        if let (Some(number), Some(outbox)) = (self.rooms.number(room), &mut self.slab.at(index).outbox) {
            outbox.end_pull(number);
        }
    }

    fn viewed_rooms(&mut self, index: u32) -> usize {
        let subscriptions = self.slab.at(index).subscriptions.as_slice();
        subscriptions.iter().filter(|subscription| self.rooms.subscriber(**subscription).has(Subscriber::VIEWER)).count()
    }

    fn end_viewing(&mut self, room: RoomId, reason: UnsubscribeReason, is_affected: impl Fn(Subscriber, &mut Slab) -> bool) {
        let event = EncodedEvent::new(ServerEvent::Unsubscribed(Unsubscribed { room, reason }));
        let notice = FrameBatch::one(event, Kind::Chunk(Class::Direct));
        let Some(number) = self.rooms.number(room) else { return };
        let affected = self.select(room, |subscriber, slab| subscriber.has(Subscriber::VIEWER) && is_affected(subscriber, slab));
        for &index in &affected {
            self.send_held_events(room, number, index);
            if self.slab.at(index).accepts_events() {
                self.delivery.send(index, notice.clone());
            }
        }
        affected.into_iter().for_each(|index| self.end_role(index, room, Subscriber::VIEWER));
    }

    pub(super) fn count_viewers(&mut self, room: RoomId, change: i32) {
        if change != 0 {
            self.metrics.viewers.increment(change);
            *self.viewer_changes.entry(room).or_default() += change;
        }
    }

    /// Reports the iteration's changes in the numbers of viewers.
    pub(super) fn report_viewers(&mut self) {
        for (room, change) in std::mem::take(&mut self.viewer_changes) {
            self.emit(WorkerEvent::Viewer(ViewerEvent::Count { room, worker: self.worker_index, change }));
        }
    }

    /// Whether the connection is anonymous and has nothing left to view, so that it must be closed.
    pub(super) fn is_unused(&mut self, index: u32) -> bool {
        let entry = self.slab.at(index);
        let is_idle = entry.phase == Phase::Live && entry.in_flight == 0 && entry.subscriptions.as_slice().is_empty();
        is_idle && self.slab.client(index).is_some_and(|client| client.is_anonymous)
    }
}

pub(super) fn rate_key(address: IpAddr) -> UserId {
    UserId::from_bytes(network_key(address).octets())
}

fn done(id: u32, room: RoomId, seq: Option<u64>) -> EncodedEvent {
    EncodedEvent::new(ServerEvent::Ok(Done { id, room: Some(room), seq, ordinal: None, at: None }))
}
