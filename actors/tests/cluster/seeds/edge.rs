//! A model of one node's I/O worker: applies worker commands and delivers events to the connections in each room.

use std::collections::{BTreeMap, BTreeSet};

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use schema::error::ErrorEvent;
use schema::{ConnectionId, Event, RoomId, ServerEvent, UserId};

use super::client_state::ClientState;
use super::updates::Update;
use crate::support::ClusterNode;
use crate::support::connection_id;

#[derive(Default)]
pub struct Edge {
    /// The number of worker commands handled so far.
    handled: usize,
    pub connections: BTreeMap<u32, Connection>,
}

pub struct Connection {
    pub client: ClientState,
    rooms: BTreeSet<RoomId>,
    pub is_synced: bool,
    /// The worker has closed the socket, and the client has yet to notice.
    is_closed: bool,
    /// The updates that await a response, by request ID.
    pub requests: BTreeMap<u32, Update>,
    /// The events held back between the first join and the initial sync.
    held: Vec<Vec<ServerEvent>>,
}

impl Connection {
    pub fn new(client: ClientState) -> Self {
        Self { client, rooms: BTreeSet::new(), is_synced: false, is_closed: false, requests: BTreeMap::new(), held: Vec::new() }
    }
    /// Delivers one batch.
    fn deliver<'a>(&mut self, events: impl Iterator<Item = &'a ServerEvent>) -> Result<(), String> {
        if self.is_closed {
            return Ok(());
        }
        if self.is_synced {
            return self.client.apply_all(events);
        }
        self.held.push(events.cloned().collect());
        Ok(())
    }

    /// Delivers the initial sync, then the held events that it does not include.
    fn sync<'a>(&mut self, initial_sync: impl Iterator<Item = &'a ServerEvent>) -> Result<(), String> {
        self.client.apply_all(initial_sync)?;
        self.is_synced = true;
        for events in std::mem::take(&mut self.held) {
            let last = events.iter().flat_map(durable).last();
            if last.is_none_or(|last| self.client.rooms.get(&last.room).is_none_or(|room| last.seq > room.head)) {
                self.client.apply_all(events.iter()).map_err(|error| format!("in the held events: {error}"))?;
            }
        }
        Ok(())
    }
}

fn durable(event: &ServerEvent) -> &[Event] {
    match event {
        ServerEvent::Event(event) => std::slice::from_ref(event),
        ServerEvent::Events(many) => &many.events,
        _ => &[],
    }
}

/// Something that a client receives and the test must react to.
pub enum ClientSignal {
    Synced(u32),
    Response { id: u32, refused: Option<ErrorEvent> },
    Closed(u32),
}

impl Edge {
    pub fn poll(&mut self, node: &ClusterNode) -> Result<Vec<ClientSignal>, String> {
        let commands = node.commands_since(self.handled);
        self.handled += commands.len();
        let mut signals = Vec::new();
        for command in commands {
            self.handle_command(node, command, &mut signals).map_err(|error| format!("at node {}: {error}", node.id.0))?;
        }
        Ok(signals)
    }

    fn handle_command(&mut self, node: &ClusterNode, command: WorkerCommand, signals: &mut Vec<ClientSignal>) -> Result<(), String> {
        match command {
            WorkerCommand::Join { connection, user, room } => {
                let socket = self.connections.get_mut(&connection.index).filter(|socket| socket.client.user == user);
                if !socket.is_some_and(|socket| socket.rooms.insert(room)) {
                    node.node.unsubscribe(room, 0, 1);
                }
            }
            WorkerCommand::Leave { connection, room } => {
                if self.connections.get_mut(&connection.index).is_some_and(|socket| socket.rooms.remove(&room)) {
                    node.node.unsubscribe(room, 0, 1);
                }
            }
            WorkerCommand::InitialSync { connection, user, events } => return self.handle_sync(node, (connection, user), &events, signals),
            WorkerCommand::Send { connection, event } => {
                if let Some(socket) = self.connections.get_mut(&connection.index) {
                    match event.event() {
                        ServerEvent::Ok(done) => {
                            // The frames that arrived while the update was in flight are older than it.
                            socket.requests.remove(&done.id).inspect(|update| update.show_on(&mut socket.client));
                            signals.push(ClientSignal::Response { id: done.id, refused: None })
                        }
                        ServerEvent::Error(refusal) => {
                            signals.push(ClientSignal::Response { id: refusal.id, refused: Some(refusal.clone()) })
                        }
                        event => socket.deliver([event].into_iter())?,
                    }
                }
            }
            WorkerCommand::Batch { room, events, removed } => {
                for (index, socket) in self.connections.iter_mut().filter(|(_, socket)| socket.rooms.contains(&room)) {
                    socket.deliver(events.iter().map(EncodedEvent::event)).map_err(|error| format!("connection {index}: {error}"))?;
                    if removed == Some(socket.client.user) {
                        socket.rooms.remove(&room);
                        node.node.unsubscribe(room, 0, 1);
                    }
                }
            }
            WorkerCommand::MemberRun { .. } => return Err("the simulated rooms are too small for a run of `member` events".into()),
            WorkerCommand::Ephemeral { room, event, except } => {
                if !self.connections.values().any(|socket| socket.rooms.contains(&room) && socket.client.displays(room)) {
                    event.mark_ignored();
                }
                let is_recipient = |index: u32, socket: &Connection| match event.event() {
                    _ if !socket.rooms.contains(&room) => false,
                    ServerEvent::Online(_) | ServerEvent::Typing(_) => socket.client.displays(room),
                    ServerEvent::Read(_) => socket.client.shown.is_none(),
                    _ => except != Some(connection_id(index)),
                };
                for (_, socket) in self.connections.iter_mut().filter(|(index, socket)| is_recipient(**index, socket)) {
                    socket.deliver([event.event()].into_iter())?;
                }
            }
            WorkerCommand::Close { connection, .. } => {
                self.connections.entry(connection.index).and_modify(|socket| socket.is_closed = true);
                signals.push(ClientSignal::Closed(connection.index));
            }
            WorkerCommand::CloseSubscribers { room, .. } => {
                for (index, socket) in self.connections.iter_mut().filter(|(_, socket)| socket.rooms.contains(&room)) {
                    socket.is_closed = true;
                    signals.push(ClientSignal::Closed(*index));
                }
            }
            WorkerCommand::Receipts(receipts) => {
                for socket in self.connections.values_mut().filter(|socket| socket.rooms.contains(&receipts.room)) {
                    let frames = receipts.frames_for(socket.client.user, socket.client.shown.is_some());
                    socket.deliver(frames.iter().map(EncodedEvent::event))?;
                }
            }
            WorkerCommand::ListRooms { .. } => unreachable!("the test node answers it"),
            // These clients never send `subscribe`, and have no tokens.
            WorkerCommand::Viewer(_) | WorkerCommand::Lease { .. } | WorkerCommand::RevokeKey(_) => {}
            WorkerCommand::Page { .. } | WorkerCommand::Traced { .. } | WorkerCommand::CloseSlowest { .. } | WorkerCommand::Drain(_) => {}
        }
        Ok(())
    }

    fn handle_sync(
        &mut self,
        node: &ClusterNode,
        (connection, user): (ConnectionId, UserId),
        events: &[EncodedEvent],
        signals: &mut Vec<ClientSignal>,
    ) -> Result<(), String> {
        let Some(socket) = self.connections.get_mut(&connection.index) else {
            node.node.detach(user, connection);
            return Ok(());
        };
        signals.push(ClientSignal::Synced(connection.index));
        socket.sync(events.iter().map(EncodedEvent::event)).map_err(|error| format!("connection {}: {error}", connection.index))
    }

    /// Closes a connection, from either side.
    pub fn close(&mut self, node: &ClusterNode, index: u32) -> Option<ClientState> {
        let closed = self.connections.remove(&index)?;
        closed.rooms.iter().for_each(|room| node.node.unsubscribe(*room, 0, 1));
        if closed.is_synced {
            node.node.detach(closed.client.user, connection_id(index));
        }
        Some(closed.client)
    }
}
