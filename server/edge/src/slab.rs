//! An I/O worker's connections, in two flat arrays: 64 bytes each for the state that a delivery touches, and the client's identity. State
//! that most connections lack is boxed. Flat arrays avoid the heap fragmentation of one box per connection.
//!
//! An index is reused with a new generation, so that output for a closed connection cannot reach its successor. Other nodes and the actors
//! may still hold IDs from an earlier worker, so each worker starts at a random generation. This file performs no I/O.

use std::net::{IpAddr, TcpStream};

use schema::heartbeat::HEARTBEAT_LEVEL;
use schema::wire::Format;
use schema::{ConnectionId, UserId};

use super::heartbeat::{Tick, Timer};
use super::leases::KeyNumber;
use super::outbox::Outbox;
use super::parser::Parser;
use super::rooms::Subscriptions;
use super::tls::Session;

/// A connection's state, which only moves forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    AwaitingHello,
    /// The first message has arrived and its response is pending. The socket is not read meanwhile.
    Syncing,
    Live,
    /// A close frame is queued or sent. Further input is discarded.
    Closing,
    /// The socket is closed. The entry is freed at the end of the iteration.
    Closed,
}

#[derive(Debug)]
pub struct Entry {
    /// `None` if the entry is free or its connection is closed.
    pub socket: Option<TcpStream>,
    pub generation: u16,
    pub phase: Phase,
    /// The number of requests that have no response yet. Reading pauses at `requests_in_flight_max`.
    pub in_flight: u8,
    pub format: Format,
    /// The client's protocol level.
    pub level: u8,
    /// The socket may have unread bytes that no further poll event will report.
    pub unread: bool,
    /// The peer has stopped sending.
    pub peer_closed: bool,
    /// The node is draining, and the connection closes as soon as its requests are answered.
    pub draining: bool,
    /// The worker has sent `heartbeat`, and no byte has arrived since.
    pub awaits_response: bool,
    /// The second in which an event without an ID was last rejected, or 0 if none was. It wraps after 18 hours.
    pub refused_at: u16,
    /// When the last byte arrived. Before `hello`, when the connection opened; with `awaits_response`, when the heartbeat was sent; while
    /// closing, when closing started.
    pub last_activity: Tick,
    /// The time of the next deadline check. Earlier timers that are still on the wheel are ignored.
    pub check_at: Tick,
    pub parser: Parser,
    pub outbox: Option<Box<Outbox>>,
    pub subscriptions: Subscriptions,
    pub tls: Option<Box<Session>>,
}

#[derive(Debug)]
pub struct ClientInfo {
    /// Nil until the first subscription or the initial sync, and on an anonymous connection.
    pub user: UserId,
    pub address: IpAddr,
    /// The connection began with `subscribe` instead of `hello`. It counts as `SocketKind::Anonymous`.
    pub is_anonymous: bool,
    /// The connection has sent `show`.
    pub is_focused: bool,
    /// The API key that issued the token of the connection's login.
    pub key: Option<KeyNumber>,
}

impl Entry {
    fn vacant(generation: u16) -> Self {
        Self {
            socket: None,
            generation,
            phase: Phase::Closed,
            in_flight: 0,
            format: Format::Json,
            level: 1,
            refused_at: 0,
            unread: false,
            peer_closed: false,
            draining: false,
            awaits_response: false,
            last_activity: Tick(0),
            check_at: Tick(0),
            parser: Parser::default(),
            outbox: None,
            subscriptions: Subscriptions::None,
            tls: None,
        }
    }
    /// Returns whether the connection's phase allows it to receive room events. This does not check room membership.
    pub(crate) fn accepts_events(&self) -> bool {
        matches!(self.phase, Phase::Syncing | Phase::Live)
    }
    /// Returns whether the client expects the server to send the heartbeats.
    pub(crate) fn gets_heartbeats(&self) -> bool {
        u16::from(self.level) >= HEARTBEAT_LEVEL
    }
    /// Restarts the connection's silence.
    pub(crate) fn mark_active(&mut self, now: Tick) {
        self.last_activity = now;
        self.awaits_response = false;
    }
}

#[derive(Debug)]
pub struct Slab {
    /// The generation of an index that has never been used.
    first_generation: u16,
    entries: Vec<Entry>,
    /// Parallel to `entries`. `None` marks a free index.
    clients: Vec<Option<ClientInfo>>,
    free: Vec<u32>,
}

impl Slab {
    pub fn new(first_generation: u16) -> Self {
        Self { first_generation, entries: Vec::new(), clients: Vec::new(), free: Vec::new() }
    }
    pub fn insert(&mut self, socket: TcpStream, format: Format, client: ClientInfo, now: Tick) -> u32 {
        let index = self.free.pop().unwrap_or_else(|| {
            grow(&mut self.entries);
            grow(&mut self.clients);
            self.entries.push(Entry::vacant(self.first_generation));
            self.clients.push(None);
            self.entries.len() as u32 - 1
        });
        let entry = &mut self.entries[index as usize];
        (entry.socket, entry.phase, entry.format, entry.last_activity) = (Some(socket), Phase::AwaitingHello, format, now);
        self.clients[index as usize] = Some(client);
        index
    }

    /// Returns the number of entries in use.
    pub(crate) fn occupied(&self) -> u32 {
        (self.entries.len() - self.free.len()) as u32
    }
    /// Frees an entry and returns its client, or `None` if it was already free.
    pub fn free(&mut self, index: u32) -> Option<ClientInfo> {
        let client = self.clients[index as usize].take()?;
        let entry = &mut self.entries[index as usize];
        *entry = Entry::vacant(entry.generation.wrapping_add(1));
        self.free.push(index);
        Some(client)
    }

    /// Returns `None` if the index is free.
    pub fn client(&mut self, index: u32) -> Option<&mut ClientInfo> {
        self.clients[index as usize].as_mut()
    }

    /// The index must be in use, or have been freed in this iteration.
    pub fn at(&mut self, index: u32) -> &mut Entry {
        &mut self.entries[index as usize]
    }
    pub fn get(&mut self, index: u32) -> Option<&mut Entry> {
        self.entries.get_mut(index as usize).filter(|entry| entry.phase != Phase::Closed)
    }
    /// Returns the connection's index, unless it is closing or closed.
    pub fn find(&self, connection: ConnectionId) -> Option<u32> {
        let entry = self.entries.get(connection.index as usize)?;
        (entry.generation == connection.generation && entry.phase < Phase::Closing).then_some(connection.index)
    }
    pub(crate) fn get_for_timer(&mut self, timer: Timer) -> Option<&mut Entry> {
        self.get(timer.index).filter(|entry| entry.generation == timer.generation)
    }
    pub(crate) fn index_count(&self) -> u32 {
        self.entries.len() as u32
    }
}

/// Grows a full list by an eighth. Doubling would leave nearly half of a large worker's memory unused.
pub fn grow<T>(list: &mut Vec<T>) {
    if list.len() == list.capacity() {
        list.reserve_exact(list.len() / 8 + 4);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_takes_64_bytes_of_the_slab() {
        assert!(size_of::<Entry>() <= 64, "{}", size_of::<Entry>());
        assert!(size_of::<Option<ClientInfo>>() <= 40, "{}", size_of::<Option<ClientInfo>>());
    }
}
