//! Handles complete client messages: first `hello` or `subscribe`, then requests, each of which is in flight until it is answered.

use actors::worker_queue::{ViewerCommand, WorkerCommand};
use schema::client::ClientEvent;
use schema::error::ErrorEvent;
use schema::heartbeat::heartbeat;
use schema::server::Pong;
use schema::wire::Format;
use schema::{CloseCode, ErrorCode, ServerEvent};

use super::IoWorker;
use crate::decode::{decode, event_policy};
use crate::frame::{Opcode, frame_bytes, write_frame};
use crate::outbox::Outbox;
use crate::slab::Phase;
use crate::workers::WorkerMode;
use crate::{ViewerEvent, WorkerEvent};

/// Pending events are passed to the sink at this count, so that one batch occupies the runtime for only a few milliseconds.
const PENDING_EVENTS_MAX: usize = 256;

impl IoWorker {
    pub(super) fn handle_message(&mut self, index: u32, text: bool, bytes: &[u8]) {
        self.tally.messages_in += 1;
        let entry = self.slab.at(index);
        let format = entry.format;
        let phase = entry.phase;
        if self.shared.mode == WorkerMode::Echo {
            let frame = frame_of(if text { Opcode::Text } else { Opcode::Binary }, bytes);
            return self.send_frame(index, frame.into());
        }
        if text != (format == Format::Json) {
            return self.close(index, CloseCode::Unsupported);
        }
        if phase == Phase::Live && bytes == heartbeat(format) {
            return self.read_window.answered();
        }
        match decode(format, bytes) {
            Ok(ClientEvent::Hello(hello)) if phase == Phase::AwaitingHello => {
                let entry = self.slab.at(index);
                entry.phase = Phase::Syncing;
                entry.outbox = Some(Box::new(Outbox::new(self.now, true)));
                let address = self.slab.client(index).map(|client| client.address).expect("an open connection has client info");
                if let Some(recent) = self.recent_rooms.get_mut(&index) {
                    recent.resume(&hello.resume);
                }
                let connection = self.id(index);
                self.emit(WorkerEvent::Hello { connection, format, address, hello });
            }
            Ok(ClientEvent::Subscribe(request)) if phase == Phase::AwaitingHello => self.open_anonymous(index, request),
            Err(refusal) if phase == Phase::AwaitingHello => self.close_with(index, CloseCode::BadHello.number(), &refusal.message),
            Ok(_) if phase == Phase::AwaitingHello => self.close(index, CloseCode::BadHello),
            Ok(ClientEvent::Heartbeat {}) => self.read_window.answered(),
            Ok(event) => self.handle_event(index, event),
            Err(refusal) => {
                self.metrics.bad_requests.increment(1);
                self.send_event(index, &ServerEvent::Error(refusal));
            }
        }
    }

    fn handle_event(&mut self, index: u32, event: ClientEvent) {
        self.read_window.received(index);
        let policy = event_policy(&event);
        let id = policy.id.unwrap_or(0);
        match &event {
            ClientEvent::Ping(ping) => return self.send_event(index, &ServerEvent::Pong(Pong { id: ping.id })),
            ClientEvent::Hello(_) => {
                let message = "`hello` was already sent; it is only valid as the first message".to_owned();
                let refusal = ErrorEvent { message, ..ErrorEvent::new(0, ErrorCode::BadRequest) };
                return self.send_event(index, &ServerEvent::Error(refusal));
            }
            _ => {}
        }
        let connection = self.id(index);
        let Some(user) = self.slab.client(index).map(|client| (!client.is_anonymous).then_some(client.user)) else { return };
        let admitted = match (user, &event) {
            (None, _) => self.admit_anonymous(index, &event).and_then(|()| self.admit_unrated(index, None, &event)),
            (Some(_), _) if !policy.is_rated => self.admit_unrated(index, user, &event),
            (Some(user), ClientEvent::Signal(signal)) => {
                self.shared.users.mark_active(user, connection, self.now_ms);
                let bytes = signal.kind.len() + signal.data.len();
                self.shared.signals.admit(user, bytes, self.now_ms).map_err(|ms| (ErrorCode::RateLimited, Some(ms)))
            }
            (Some(user), _) => {
                self.shared.users.admit(user, Some(connection), self.now_ms).map_err(|ms| (ErrorCode::RateLimited, Some(ms)))
            }
        };
        if let Err((code, retry_after_ms)) = admitted {
            self.metrics.rate_limited.increment(u64::from(code == ErrorCode::RateLimited));
            if policy.id.is_none() && self.was_just_refused(index) {
                return self.metrics.unanswered_dropped.increment(1);
            }
            return self.send_event(index, &ServerEvent::Error(ErrorEvent { retry_after_ms, ..ErrorEvent::new(id, code) }));
        }
        if policy.id.is_some() {
            self.slab.at(index).in_flight += 1;
        }
        let format = self.slab.at(index).format;
        let level = u16::from(self.slab.at(index).level);
        match (event, user) {
            (ClientEvent::Subscribe(request), _) => {
                self.emit(WorkerEvent::Viewer(ViewerEvent::Subscribe { connection, user, level, is_first: false, request }));
            }
            // Queued, because a fan-out may be in progress.
            (ClientEvent::Unsubscribe(request), _) => {
                self.commands.push(WorkerCommand::Viewer(ViewerCommand::Stop { connection, id: request.id, room: request.room }));
            }
            (ClientEvent::Renew(request), _) => self.emit(WorkerEvent::Renew { connection, user, request }),
            (ClientEvent::Show(show), _) => self.show(index, show.rooms),
            (event, _) if self.views_room_of(index, &event) => {
                self.emit(WorkerEvent::Viewer(ViewerEvent::Read { connection, user, level, format, event }));
            }
            (event, Some(user)) => self.emit(WorkerEvent::Event { connection, user, format, event }),
            (_, None) => {}
        }
    }

    /// Returns whether an event without an ID was already rejected in this second. One error per second is enough for those.
    fn was_just_refused(&mut self, index: u32) -> bool {
        let second = (self.now_ms / 1000 + 1) as u16;
        std::mem::replace(&mut self.slab.at(index).refused_at, second) == second
    }

    /// Queues an event for the actors. An iteration's events are passed on together, at the latest when it ends.
    pub(super) fn emit(&mut self, event: WorkerEvent) {
        self.pending_events.push_back(event);
        if self.pending_events.len() >= PENDING_EVENTS_MAX {
            self.flush_events();
        }
    }
    /// Passes the pending events to the sink (`hubbub::dispatch`). Unlike `flush_writes`, it writes to no socket.
    pub(super) fn flush_events(&mut self) {
        if !self.pending_events.is_empty() {
            (self.shared.sink)(&mut self.pending_events);
        }
    }

    pub(super) fn send_heartbeat(&mut self, index: u32) {
        let format = self.slab.at(index).format;
        self.send_frame(index, frame_of(opcode(format), heartbeat(format)).into());
    }

    /// Sends an event from the worker itself to one connection.
    pub(super) fn send_event(&mut self, index: u32, event: &ServerEvent) {
        if let ServerEvent::Error(refusal) = event
            && refusal.id != 0
        {
            self.tally.count_request(Some(refusal.code));
        }
        let frame = encode_frame(self.slab.at(index).format, event);
        self.send_frame(index, frame.into());
    }
}

pub(super) fn encode_frame(format: Format, event: &ServerEvent) -> Vec<u8> {
    frame_of(opcode(format), &format.encode(event))
}

fn frame_of(opcode: Opcode, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(frame_bytes(payload.len()));
    write_frame(&mut frame, opcode, payload);
    frame
}

pub(super) fn opcode(format: Format) -> Opcode {
    match format {
        Format::Json => Opcode::Text,
        Format::MessagePack => Opcode::Binary,
    }
}
