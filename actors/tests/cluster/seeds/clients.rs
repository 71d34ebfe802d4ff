//! Automatic client behaviour: retrying unacknowledged updates and catching up after a reconnect.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::NodeId;
use schema::client::{Presence, Read, Watch};
use schema::{ClientEvent, RoomId};
use tokio::time::Instant;

use super::client_state::ClientState;
use super::edge::ClientSignal;
use super::run::{Run, Update};
use crate::support::connection_id;

impl Run {
    pub fn poll_clients(&mut self) -> Result<(), String> {
        let (finished, connects) = std::mem::take(&mut self.connects).into_iter().partition(|(.., connect)| connect.is_finished());
        self.connects = connects;
        for (node, index, connect) in finished {
            if let Some(Err(_)) = futures_util::FutureExt::now_or_never(connect).and_then(Result::ok) {
                self.close(node, index);
            }
        }
        let mut signals = Vec::new();
        for (node, edge) in &mut self.edges {
            signals.extend(edge.poll(self.cluster.node(node.0))?.into_iter().map(|signal| (*node, signal)));
        }
        for (node, signal) in signals {
            match signal {
                ClientSignal::Synced(index) => self.on_synced(node, index),
                ClientSignal::Response { id, refused } => {
                    if let (Some((user_index, _, update)), Some(refusal)) = (self.pending.remove(&id), refused) {
                        let Some(after_ms) = refusal.retry_after_ms.filter(|_| refusal.code.is_temporary()) else {
                            return Err(format!("{user_index} got a permanent error for {update:?}: {refusal:?}"));
                        };
                        self.record(format!("{user_index} got a temporary error for {update:?}"));
                        self.users[user_index].unsent.push((Instant::now() + Duration::from_millis(after_ms.into()), update));
                    }
                }
                ClientSignal::Closed(index) => {
                    self.record(format!("{index} is closed"));
                    self.close(node, index);
                }
            }
        }
        for user_index in 0..self.users.len() {
            if let Some((node, index, client)) = self.synced_client(user_index) {
                // A device does not mark as read an event that it has not received.
                let heads: BTreeMap<RoomId, u64> = client.rooms.iter().map(|(room, state)| (*room, state.head)).collect();
                let is_seen = |update: &Update| !matches!(update, Update::Read(room, seq) if heads.get(room).is_none_or(|upto| upto < seq));
                let is_due = |(due, update): &mut (Instant, Update)| *due <= Instant::now() && is_seen(update);
                let due: Vec<_> = self.users[user_index].unsent.extract_if(.., is_due).collect();
                due.into_iter().for_each(|(_, update)| self.send_update(user_index, (node, index), update));
            }
        }
        Ok(())
    }

    /// Sends what a client sends after `ready`.
    pub fn on_synced(&mut self, node: NodeId, index: u32) {
        let Some(user_index) = self.users.iter().position(|sim_user| sim_user.devices.contains(&(node, index))) else { return };
        let users = self.users.iter().map(|sim_user| sim_user.user).collect();
        self.send_event(user_index, (node, index), |id| ClientEvent::Watch(Watch { id, users }));
        let rooms = self.edges[&node].connections[&index].client.rooms.clone();
        for (room, upto) in self.users[user_index].read.clone() {
            if rooms.get(&room).is_some_and(|state| state.read < upto && state.head >= upto) {
                self.record(format!("{user_index} resends the marker of {room} up to {upto}"));
                self.send_update(user_index, (node, index), Update::Read(room, upto));
            }
        }
    }

    /// Sends the update unless it is superseded. It is retried until it is acknowledged.
    pub fn send_update(&mut self, user_index: usize, to: (NodeId, u32), update: Update) {
        let is_current = match update {
            Update::Read(room, seq) => self.users[user_index].read.get(&room) == Some(&seq),
            Update::Status(status) => self.users[user_index].chosen == status,
        };
        if is_current {
            if let Update::Read(room, seq) = update {
                // The sending device shows the marker at once, and the server notifies the user's other devices.
                let (node, index) = to;
                let connection = self.edges.get_mut(&node).and_then(|edge| edge.connections.get_mut(&index));
                connection.and_then(|connection| connection.client.rooms.get_mut(&room)).expect("the client has the room").read = seq;
            }
            // All but the first event are messages.
            self.send_event(user_index, to, |id| match update {
                Update::Read(room, seq) => ClientEvent::Read(Read { id, room, seq, ordinal: seq - 1 }),
                Update::Status(status) => ClientEvent::Presence(Presence { id, status }),
            });
            self.pending.insert(self.last_id, (user_index, to, update));
        }
    }

    pub fn send_event(&mut self, user_index: usize, (node, index): (NodeId, u32), event: impl FnOnce(u32) -> ClientEvent) {
        self.last_id += 1;
        self.cluster.node(node.0).node.handle_client_event(self.users[user_index].user, connection_id(index), event(self.last_id));
    }

    pub fn synced_client(&self, user_index: usize) -> Option<(NodeId, u32, &ClientState)> {
        let (node, index) = *self.users[user_index].devices.last()?;
        let connection = self.edges[&node].connections.get(&index).filter(|connection| connection.is_synced)?;
        Some((node, index, &connection.client))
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
