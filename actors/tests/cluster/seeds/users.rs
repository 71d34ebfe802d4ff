//! User actions.

use std::collections::BTreeMap;
use std::time::Duration;

use actors::{ConnectRequest, Destination, Submission};
use cluster::NodeId;
use schema::client::{Resume, RoomCommand, Show, Status, Typing};
use schema::{ClientEvent, DeviceId, LoginId, RoomId};
use tokio::sync::oneshot;

use super::client_state::{ClientState, Room};
use super::edge::Connection;
use super::run::Run;
use super::updates::Update;
use crate::support::{connection_id, header, post};

const DEVICES_MAX: usize = 3;

impl Run {
    pub fn post(&mut self, room: RoomId, node: u64) {
        self.record(format!("0 posts in {room} at {node}"));
        let text = if room == self.rooms[0] { "hello <@channel>" } else { "hello" };
        drop(self.cluster.node(node).submit(self.users[0].user, header(room, 1), post(text)));
    }

    /// Has the room's creator remove the user (`false`) or add them (`true`), each as soon as the previous change has a response.
    pub fn change_membership(&mut self, user_index: usize, room: RoomId, node: u64, changes: &'static [bool]) {
        if user_index == 0 || room == self.rooms[0] {
            return;
        }
        self.record(format!("the membership of {user_index} in {room} becomes {changes:?} at {node}"));
        let (creator, user, entry_node) = (self.users[0].user, self.users[user_index].user, self.cluster.node(node).node.clone());
        let task = tokio::spawn(async move {
            for is_member in changes {
                let command = if *is_member { RoomCommand::Invite { user } } else { RoomCommand::Kick { user } };
                let (reply, response) = oneshot::channel();
                entry_node.submit([Submission {
                    user: creator,
                    header: header(room, 1),
                    command,
                    destination: Destination::Caller(reply),
                }]);
                drop(response.await);
            }
        });
        self.membership_changes.push((NodeId(node), task));
    }

    /// One of the user's devices that lists the room, unless an earlier update of that room is open.
    fn free_device(&mut self, user_index: usize, room: RoomId) -> Option<((NodeId, u32), Room)> {
        let device = self.rng.pick_from(&self.users[user_index].devices)?;
        let state = self.synced_client(device)?.rooms.get(&room)?.clone();
        self.open_updates(user_index).all(|update| update.room() != Some(room)).then_some((device, state))
    }

    fn start_update(&mut self, user_index: usize, device: (NodeId, u32), update: Update) {
        self.record(format!("{user_index} sends {update:?} at {} as {}", device.0.0, device.1));
        // The later of two drafts or statuses wins, by the wall clock.
        std::thread::sleep(Duration::from_millis(2)); // poll: that clock is not simulated
        self.users[user_index].expected.on_started(&update);
        self.send_update(user_index, device, update);
    }

    /// Over the device's socket, or over REST at `rest_node`.
    pub fn read(&mut self, user_index: usize, room: RoomId, rest_node: Option<u64>) {
        let Some((device, Room { head: seq, ordinal: ordinal @ 1.., .. })) = self.free_device(user_index, room) else { return };
        let highest = self.users[user_index].expected.sent_markers.entry(room).or_default();
        *highest = seq.max(*highest);
        let update = Update::Read { room, seq, ordinal };
        let Some(node) = rest_node else { return self.start_update(user_index, device, update) };
        self.record(format!("{user_index} sends {update:?} over REST at {node}"));
        std::thread::sleep(Duration::from_millis(2)); // poll: as for a socket's update
        self.users[user_index].expected.on_started(&update);
        let (user, entry_node) = (self.users[user_index].user, self.cluster.node(node).node.clone());
        let call = tokio::spawn(async move { entry_node.read(user, room, seq, ordinal).await.is_ok() });
        self.rest_calls.push((NodeId(node), user_index, update, call));
    }

    pub fn mark_unread(&mut self, user_index: usize, room: RoomId) {
        if let Some((device, Room { head: from @ 1.., .. })) = self.free_device(user_index, room) {
            self.start_update(user_index, device, Update::Unread { room, from });
        }
    }

    pub fn write_draft(&mut self, user_index: usize, room: RoomId) {
        let Some((device, state)) = self.free_device(user_index, room) else { return };
        let text = if !state.draft.is_empty() && self.rng.chance(500) { String::new() } else { format!("draft {}", self.last_id) };
        self.start_update(user_index, device, Update::Draft { room, text });
    }

    pub fn choose_status(&mut self, user_index: usize) {
        let Some(device) = self.rng.pick_from(&self.users[user_index].devices) else { return };
        if self.synced_client(device).is_some() && self.open_updates(user_index).all(|update| update.room().is_some()) {
            let status = self.rng.pick_from(&[Status::Online, Status::Busy, Status::Invisible]).expect("there is a choice");
            self.start_update(user_index, device, Update::Status(status));
        }
    }

    pub fn type_in(&mut self, user_index: usize, room: RoomId) {
        if let Some((device, _)) = self.free_device(user_index, room) {
            self.send_event(user_index, device, |_| ClientEvent::Typing(Typing { room, on: true }));
        }
    }

    pub fn show(&mut self, user_index: usize, room: RoomId) {
        let Some(((node, index), _)) = self.free_device(user_index, room) else { return };
        self.record(format!("{user_index} shows {room} at {} as {index}", node.0));
        let client = &mut self.edges.get_mut(&node).and_then(|edge| edge.connections.get_mut(&index)).expect("an open connection").client;
        if client.shown.replace(room) != Some(room) {
            client.rooms.entry(room).and_modify(|state| state.online = 0);
            self.send_event(user_index, (node, index), |_| ClientEvent::Show(Show { rooms: vec![room] }));
        }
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
