//! Automatic client behaviour: retrying unacknowledged updates. A client never reconnects or fetches by itself, which would hide a fault.

use std::time::Duration;

use cluster::NodeId;
use futures_util::FutureExt;
use schema::client::Watch;
use schema::error::ErrorEvent;
use schema::{ClientEvent, ErrorCode};
use tokio::time::Instant;

use super::client_state::ClientState;
use super::edge::ClientSignal;
use super::run::Run;
use super::updates::Update;
use crate::support::connection_id;

/// For a room that the device lists although its session does not, because the removal is on its way.
const NOT_FOUND_RETRY_MS: u32 = 500;

impl Run {
    pub fn poll_clients(&mut self) -> Result<(), String> {
        let finished: Vec<_> = self.connects.extract_if(.., |(.., connect)| connect.is_finished()).collect();
        for (node, index, connect) in finished {
            if let Some(Ok(Err(_))) = connect.now_or_never() {
                self.close(node, index);
            }
        }
        let finished: Vec<_> = self.rest_calls.extract_if(.., |(.., call)| call.is_finished()).collect();
        for (_, user_index, update, call) in finished {
            if let Some(Ok(true)) = call.now_or_never() {
                self.record(format!("{user_index} has stored {update:?} over REST"));
                self.users[user_index].expected.on_acknowledged(update, None);
            }
        }
        let mut signals = Vec::new();
        for (node, edge) in &mut self.edges {
            signals.extend(edge.poll(self.cluster.node(node.0))?.into_iter().map(|signal| (*node, signal)));
        }
        for (node, signal) in signals {
            match signal {
                ClientSignal::Synced(index) => self.on_synced(node, index),
                ClientSignal::Response { id, refused } => self.on_response(id, refused)?,
                ClientSignal::Closed(index) => {
                    self.record(format!("{index} is closed"));
                    self.close(node, index);
                }
            }
        }
        (0..self.users.len()).for_each(|user_index| self.retry_updates(user_index));
        Ok(())
    }

    fn on_response(&mut self, id: u32, refused: Option<ErrorEvent>) -> Result<(), String> {
        let Some((user_index, (node, _), update)) = self.pending.remove(&id) else { return Ok(()) };
        let Some(refusal) = refused else {
            self.record(format!("{user_index} got the acknowledgement of {update:?}"));
            self.users[user_index].expected.on_acknowledged(update, Some(node));
            return Ok(());
        };
        let after_ms = match refusal.retry_after_ms {
            Some(after_ms) if refusal.code.is_temporary() => after_ms,
            _ if refusal.code == ErrorCode::NotFound && update.room() != Some(self.rooms[0]) => NOT_FOUND_RETRY_MS,
            _ => return Err(format!("{user_index} got a permanent error for {update:?}: {refusal:?}")),
        };
        if self.users[user_index].last_refusal.replace((update.clone(), refusal.code)) != Some((update.clone(), refusal.code)) {
            self.record(format!("{user_index} got {:?} for {update:?}", refusal.code));
        }
        self.users[user_index].unsent.push((Instant::now() + Duration::from_millis(after_ms.into()), update));
        Ok(())
    }

    fn retry_updates(&mut self, user_index: usize) {
        let Some(&(node, index)) = self.users[user_index].devices.last() else { return };
        let Some(connection) = self.edges[&node].connections.get(&index).filter(|connection| connection.is_synced) else { return };
        let (client, sim_user) = (&connection.client, &mut self.users[user_index]);
        let is_room_gone = |update: &Update| update.room().is_some_and(|room| !client.rooms.contains_key(&room));
        for (_, update) in sim_user.unsent.extract_if(.., |(_, update)| is_room_gone(update)) {
            sim_user.expected.on_given_up(&update);
        }
        let due: Vec<_> = sim_user.unsent.extract_if(.., |(due, update)| *due <= Instant::now() && update.can_be_sent_by(client)).collect();
        due.into_iter().for_each(|(_, update)| self.send_update(user_index, (node, index), update));
    }

    /// Sends what a client sends after `ready`.
    fn on_synced(&mut self, node: NodeId, index: u32) {
        let Some(user_index) = self.users.iter().position(|sim_user| sim_user.devices.contains(&(node, index))) else { return };
        let users = self.users.iter().map(|sim_user| sim_user.user).collect();
        self.send_event(user_index, (node, index), |id| ClientEvent::Watch(Watch { id, users }));
    }

    /// The user's updates that are not acknowledged yet.
    pub fn open_updates(&self, user_index: usize) -> impl Iterator<Item = &Update> {
        let pending = self.pending.values().filter(move |(index, ..)| *index == user_index).map(|(.., update)| update);
        let over_rest = self.rest_calls.iter().filter(move |(_, index, ..)| *index == user_index).map(|(_, _, update, _)| update);
        pending.chain(over_rest).chain(self.users[user_index].unsent.iter().map(|(_, update)| update))
    }

    pub fn send_update(&mut self, user_index: usize, (node, index): (NodeId, u32), update: Update) {
        if let Some(connection) = self.edges.get_mut(&node).and_then(|edge| edge.connections.get_mut(&index)) {
            update.show_on(&mut connection.client);
            connection.requests.insert(self.last_id + 1, update.clone());
        }
        self.send_event(user_index, (node, index), |id| update.event(id));
        self.pending.insert(self.last_id, (user_index, (node, index), update));
    }

    pub fn send_event(&mut self, user_index: usize, (node, index): (NodeId, u32), event: impl FnOnce(u32) -> ClientEvent) {
        self.last_id += 1;
        self.cluster.node(node.0).node.handle_client_event(self.users[user_index].user, connection_id(index), event(self.last_id));
    }

    pub fn synced_client(&self, (node, index): (NodeId, u32)) -> Option<&ClientState> {
        self.edges[&node].connections.get(&index).filter(|connection| connection.is_synced).map(|connection| &connection.client)
    }

    pub fn close(&mut self, node: NodeId, index: u32) {
        let client = self.edges.get_mut(&node).and_then(|edge| edge.close(self.cluster.node(node.0), index));
        self.requeue_pending(|device| device == (node, index));
        for sim_user in &mut self.users {
            sim_user.devices.retain(|device| *device != (node, index));
            if let Some(client) = client.as_ref().filter(|client| client.user == sim_user.user) {
                sim_user.resume_heads = client.rooms.iter().map(|(room, state)| (*room, state.head)).collect();
            }
        }
    }

    pub fn requeue_pending(&mut self, filter: impl Fn((NodeId, u32)) -> bool) {
        for (_, (user_index, _, update)) in self.pending.extract_if(.., |_, (_, device, _)| filter(*device)) {
            self.users[user_index].unsent.push((Instant::now(), update));
        }
    }
}
