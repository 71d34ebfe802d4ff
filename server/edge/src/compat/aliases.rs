//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::io::Write;
use std::net::IpAddr;
use std::sync::Arc;
use actors::worker_queue::WorkerQueue;
use schema::{ConnectionId, UserId};
use crate::{Addresses, IoWorkers, Listener, Prepared, Users, WorkerEventSink, WorkerMode};
use crate::addresses::{AddressPermit, SocketKind};
use crate::heartbeat::Tick;
use crate::outbox::{Chunk, Outbox};
use crate::parser::Parser;
use crate::tls::Session;

pub mod edge {
    #[deprecated(note = "use `WorkerEvent`")] pub use crate::WorkerEvent as Up;
    #[deprecated(note = "use `WorkerMode`")] pub use crate::WorkerMode as Voice;
    #[deprecated(note = "use `Listener`")] pub type Door = crate::Listener;
    #[deprecated(note = "use `IoWorkers`")] pub type Lots = crate::IoWorkers;
    #[deprecated(note = "use `WorkerEventSink`")] pub type UpFn = crate::WorkerEventSink;
}

pub mod edge_decode {
    use schema::ClientEvent;
    use crate::decode::EventPolicy;
    #[deprecated(note = "use `event_policy`")]
    pub fn manner(event: &ClientEvent) -> EventPolicy { crate::decode::event_policy(event) }
    #[deprecated(note = "use `EventPolicy`")] pub type Manner = crate::decode::EventPolicy;
}

pub mod edge_heartbeat {
    #[deprecated(note = "use `Timer`")] pub type Mark = crate::heartbeat::Timer;
}

pub mod edge_outbox {
    #[deprecated(note = "use `OutboxLimits`")] pub type Bounds = crate::outbox::OutboxLimits;
}

pub mod edge_parser {
    #[deprecated(note = "use `ParserLimits`")] pub type Bounds = crate::parser::ParserLimits;
}

impl Addresses {
    #[deprecated(note = "use `try_acquire`")]
    pub fn enter(self: &Arc<Self>, address: IpAddr, kind: SocketKind) -> Option<AddressPermit> { self.try_acquire(address, kind) }
    #[deprecated(note = "use `release`")] pub fn leave(&self, address: IpAddr, kind: SocketKind) { self.release(address, kind) }
}

impl IoWorkers {
    #[deprecated(note = "use `queues`")] pub fn outlets(&self) -> &[WorkerQueue] { self.queues() }
}

impl Listener {
    #[deprecated(note = "use `set_accept_sockets`")] pub fn take_sockets(&self, accept: bool) { self.set_accept_sockets(accept) }
}

impl Prepared {
    #[deprecated(note = "use `queues`")] pub fn outlets(&self) -> Vec<WorkerQueue> { self.queues() }
    #[deprecated(note = "use `start_with_mode`")]
    pub fn start_as(self, mode: WorkerMode, sink: WorkerEventSink) -> std::io::Result<IoWorkers> { self.start_with_mode(mode, sink) }
}

impl Users {
    #[deprecated(note = "use `add_connection`")]
    pub fn enter(&self, user: UserId, connection: ConnectionId, now_ms: u64) -> Option<ConnectionId> {
        self.add_connection(user, connection, now_ms)
    }
    #[deprecated(note = "use `remove_connection`")]
    pub fn leave(&self, user: UserId, connection: ConnectionId, now_ms: u64) { self.remove_connection(user, connection, now_ms) }
}

impl Outbox {
    #[deprecated(note = "use `prepare_close`")] pub fn cut(&mut self, keep_queued: bool) { self.prepare_close(keep_queued) }
    #[deprecated(note = "use `push_initial_sync`")]
    pub fn greet(&mut self, sync: Chunk, synced_head: impl Fn(u32) -> u64) { self.push_initial_sync(sync, synced_head) }
    #[deprecated(note = "use `leave_room`")] pub fn part(&mut self, room: u32) { self.leave_room(room) }
    #[deprecated(note = "use `push_partial`")]
    pub fn push_begun(&mut self, chunk: Chunk, written: usize) { self.push_partial(chunk, written) }
    #[deprecated(note = "use `advance`")] pub fn wrote(&mut self, bytes: usize, now: Tick) { self.advance(bytes, now) }
}

impl Parser {
    #[deprecated(note = "use `has_partial`")] pub fn has_tail(&self) -> bool { self.has_partial() }
}

impl Session {
    #[deprecated(note = "use `is_flushed`")] pub fn has_left(&self) -> bool { self.is_flushed() }
    #[deprecated(note = "use `send_close_notify`")]
    pub fn say_goodbye(&mut self, socket: impl Write) -> std::io::Result<bool> { self.send_close_notify(socket) }
}

impl AddressPermit {
    #[deprecated(note = "use `forget`")] pub fn keep(self) { self.forget() }
}
