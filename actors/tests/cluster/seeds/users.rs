//! User actions.

use std::collections::BTreeMap;
use std::time::Duration;

use actors::ConnectRequest;
use cluster::NodeId;
use schema::client::{Resume, Status};
use schema::{ClientEvent, DeviceId, LoginId, RoomId};

use super::client_state::ClientState;
use super::edge::Connection;
use super::run::{Run, Update};
use crate::support::{connection_id, header, post};

const DEVICES_MAX: usize = 2;

impl Run {
    pub fn post(&mut self, user_index: usize, room: usize) {
        let Some((node, _)) = self.users[user_index].devices.first().copied() else { return };
        let (user, (room, members)) = (self.users[user_index].user, self.rooms[room].clone());
        if members.contains(&user) {
            self.record(format!("{user_index} posts in {room} at {}", node.0));
            let after = self.users[user_index].resume_heads.get(&room).copied().unwrap_or(1);
            drop(self.cluster.node(node.0).submit(user, header(room, after), post("hello")));
        }
    }

    pub fn read(&mut self, user_index: usize, room: usize) {
        let room = self.rooms[room].0;
        let Some((node, index, client)) = self.synced_client(user_index) else { return };
        let Some(upto) = client.rooms.get(&room).map(|room| room.head) else { return };
        // There is nothing to read before the first message.
        if upto > self.users[user_index].read.get(&room).copied().unwrap_or(1) {
            self.record(format!("{user_index} has read {room} up to {upto} at {}", node.0));
            self.users[user_index].read.insert(room, upto);
            self.send_update(user_index, (node, index), Update::Read(room, upto));
        }
    }

    pub fn send_room_event(&mut self, user_index: usize, event: impl FnOnce(RoomId) -> ClientEvent, room: usize) {
        let room = self.rooms[room].0;
        if let Some((node, index, _)) = self.synced_client(user_index) {
            self.send_event(user_index, (node, index), |_| event(room));
        }
    }

    pub fn toggle_status(&mut self, user_index: usize) {
        let Some((node, index, _)) = self.synced_client(user_index) else { return };
        let status = if self.users[user_index].chosen == Status::Online { Status::Busy } else { Status::Online };
        self.record(format!("{user_index} is {status:?} at {}", node.0));
        self.users[user_index].chosen = status;
        // The later of two status changes wins, by the wall clock.
        std::thread::sleep(Duration::from_millis(2)); // poll: that clock is not simulated
        self.send_update(user_index, (node, index), Update::Status(status));
    }

    pub fn connect(&mut self, user_index: usize, to: u64) {
        if self.users[user_index].devices.len() == DEVICES_MAX {
            return;
        }
        self.last_id += 1;
        let (node, index, sim_user) = (NodeId(to), self.last_id, &mut self.users[user_index]);
        let heads = if self.rng.chance(500) { sim_user.resume_heads.clone() } else { BTreeMap::new() };
        sim_user.devices.push((node, index));
        let resume = heads.iter().map(|(room, seq)| Resume { room: *room, seq: *seq }).collect();
        let connection = Connection::new(ClientState::new(sim_user.user, &heads));
        self.edges.get_mut(&node).expect("a running node").connections.insert(index, connection);
        let request = ConnectRequest {
            user: sim_user.user,
            device: DeviceId::default(),
            login: LoginId::default(),
            connection: connection_id(index),
            resume,
        };
        let entry_node = self.cluster.node(to).node.clone();
        self.connects.push((node, index, tokio::spawn(async move { entry_node.attach(request).await })));
        self.record(format!("{user_index} connects to {to} as {index}"));
    }

    pub fn disconnect(&mut self, user_index: usize) {
        if let Some((node, index)) = self.users[user_index].devices.first().copied() {
            self.record(format!("{user_index} disconnects from {} as {index}", node.0));
            self.close(node, index);
        }
    }
}
