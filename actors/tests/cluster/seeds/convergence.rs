//! Checks the promise of the protocol guide once the faults stop, and later everything that waits for a timeout.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schema::client::{Delivered, Status};
use schema::mention::Mentions;
use schema::server::RoomState;
use schema::{ClientEvent, RoomId, UserId};

use super::client_state::ClientState;
use super::run::Run;
use super::updates::Update;
use crate::support::{header, post};

pub const FINAL_TEXT: &str = "after the faults";
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(10);
const DELIVERY_TIME: Duration = Duration::from_millis(200);
const RECEIPT_TIME: Duration = Duration::from_secs(3);
/// Longer than every timeout.
const SETTLE_TIME: Duration = Duration::from_secs(65);

/// A room according to its events.
struct TrueRoom {
    head: u64,
    members: BTreeSet<UserId>,
    mentions: Vec<Mentions>,
}

type TrueRooms = BTreeMap<RoomId, TrueRoom>;

impl Run {
    /// Errors: a description of the first mismatch.
    pub async fn check_convergence(&mut self) -> Result<(), String> {
        self.run_clients_for(self.paused_until - tokio::time::Instant::now()).await?;
        let successor = self.cluster.nodes[0].id.0;
        self.reassign_slots(successor);
        self.heal();
        self.cluster.nodes.iter().for_each(|node| node.limit_cpu(Duration::ZERO));
        self.run_clients_for(CONVERGENCE_TIMEOUT).await?;
        for room in self.rooms.clone() {
            let posted = self.cluster.node(successor).execute(self.users[0].user, header(room, 1), post(FINAL_TEXT)).await;
            posted.map_err(|code| format!("the post in {room}: {code:?}"))?;
        }
        self.run_clients_for(DELIVERY_TIME).await?;
        self.record("the promise is due".into());
        self.check_users(&self.true_rooms().await?).await?;

        // New connections must agree too, and they send the updates that had no device left.
        for user_index in 1..self.users.len() {
            let node = self.rng.pick(&self.cluster.nodes.iter().map(|node| node.id.0).collect::<Vec<_>>());
            self.connect(user_index, node.expect("a node is left"));
        }
        self.run_clients_for(SETTLE_TIME).await?;
        self.record("every timeout has passed".into());
        for user_index in (0..self.users.len()).filter(|index| !self.users[*index].devices.is_empty()) {
            if let Some(update) = self.open_updates(user_index).next() {
                return Err(format!("{user_index} still waits for the acknowledgement of {update:?}"));
            }
        }
        let rooms = self.true_rooms().await?;
        self.check_users(&rooms).await?;
        self.check_online(&rooms)?;
        self.check_receipts(&rooms).await?;
        self.check_live_receipts(successor).await
    }

    /// Every device of an author gets the receipts of a new message, whichever room it displays.
    async fn check_live_receipts(&mut self, node: u64) -> Result<(), String> {
        let room = self.rooms[0];
        // The owner sends a member's first receipt to everyone, because it cannot tell which messages that covers.
        for author in [0, 1] {
            let posted = self.cluster.node(node).execute(self.users[author].user, header(room, 1), post("hello")).await;
            let seq = posted.map_err(|code| format!("the post in {room}: {code:?}"))?.seq;
            self.run_clients_for(DELIVERY_TIME).await?;
            self.send_event(2, self.users[2].devices[0], |_| ClientEvent::Delivered(Delivered { room, seq }));
            self.run_clients_for(RECEIPT_TIME).await?;
            for device in &self.users[author].devices {
                let deliveries = &self.synced_client(*device).expect("every device is synced").rooms[&room].deliveries;
                if deliveries.get(&self.users[2].user) != Some(&seq) {
                    return Err(format!("{author} as {} lacks the receipt of {seq} in {room}", device.1));
                }
            }
        }
        Ok(())
    }

    async fn true_rooms(&self) -> Result<TrueRooms, String> {
        let mut rooms = TrueRooms::new();
        for room in self.rooms.iter().copied() {
            let events = self.cluster.nodes[0].try_events(self.users[0].user, room).await.map_err(|code| format!("{room}: {code:?}"))?;
            let head = events.len() as u64;
            if !events.iter().map(|event| event.seq).eq(1..=head) {
                return Err(format!("{room} has gaps"));
            }
            for node in &self.cluster.nodes {
                let found = node.node.head(room).await;
                if found != Ok(head) {
                    return Err(format!("the head of {room} is {found:?} at {} and {head} elsewhere", node.id.0));
                }
            }
            let mut members = BTreeSet::new();
            for event in &events {
                actors::journal::for_each_change(event, |user, (_, role, _)| {
                    _ = if role.is_some() { members.insert(user) } else { members.remove(&user) }
                });
            }
            self.check_remembered(room, head, &members).await?;
            let mentions = events.iter().filter_map(Mentions::of).collect();
            rooms.insert(room, TrueRoom { head, members, mentions });
        }
        Ok(rooms)
    }

    /// The owner answers from its memory, and the other nodes from the store.
    async fn check_remembered(&self, room: RoomId, head: u64, members: &BTreeSet<UserId>) -> Result<(), String> {
        let users: Vec<UserId> = self.users.iter().map(|sim_user| sim_user.user).collect();
        for node in &self.cluster.nodes {
            let (reader, at) = (node.node.reader(), node.id.0);
            let view = reader.view(room).await.map_err(|error| format!("the view of {room} at {at}: {error}"))?;
            let roles = reader.roles(room, &users).await.map_err(|error| format!("the roles in {room} at {at}: {error}"))?;
            let listed: BTreeSet<UserId> = users.iter().zip(roles).filter_map(|(user, role)| role.map(|_| *user)).collect();
            let found = view.map(|view| (view.head, view.members as usize));
            if found != Some((head, members.len())) || listed != *members {
                return Err(format!("node {at} remembers {room} as {found:?} with {listed:?}, expected {head} with {members:?}"));
            }
        }
        Ok(())
    }

    /// The devices go first, because a REST call activates the session, which might repair them.
    async fn check_users(&self, rooms: &TrueRooms) -> Result<(), String> {
        for (user_index, sim_user) in self.users.iter().enumerate() {
            let mut clients = Vec::new();
            for device in &sim_user.devices {
                let name = format!("{user_index} at {} as {}", device.0.0, device.1);
                let client = self.synced_client(*device).ok_or_else(|| format!("{name} never got its initial sync"))?;
                self.check_client(client, rooms).map_err(|error| format!("{name} {error}"))?;
                clients.push((name, client));
            }
            for node in &self.cluster.nodes {
                let name = format!("REST for {user_index} at {}", node.id.0);
                let listed = node.node.rooms(sim_user.user).await.map_err(|code| format!("{name}: {code:?}"))?;
                check_room_list(sim_user.user, listed.iter().map(|state| state.room), rooms).map_err(|error| format!("{name} {error}"))?;
                for state in &listed {
                    self.check_acknowledged(user_index, state).map_err(|error| format!("{name} {error}"))?;
                    check_mentions(sim_user.user, state, &rooms[&state.room]).map_err(|error| format!("{name} {error}"))?;
                    let expired = self.expired_through(state.room);
                    clients.iter().try_for_each(|(name, client)| {
                        check_agreement(client, state, expired).map_err(|error| format!("{name} {error}"))
                    })?;
                }
            }
        }
        Ok(())
    }

    fn check_client(&self, client: &ClientState, rooms: &TrueRooms) -> Result<(), String> {
        check_room_list(client.user, client.rooms.keys().copied(), rooms)?;
        if let Some((room, state)) = client.rooms.iter().find(|(room, state)| state.head != rooms[room].head) {
            return Err(format!("has stopped hearing {room} at {} of {}", state.head, rooms[room].head));
        }
        for (room, state) in &client.rooms {
            if state.last_stated < state.highest_stated.min(self.expired_through(*room)) {
                return Err(format!("was set back to the marker {} in {room}, before its expired messages", state.last_stated));
            }
        }
        // Going offline takes longer than the promise allows.
        let connected = self.users.iter().enumerate().filter(|(_, other)| !other.devices.is_empty());
        for (user_index, other) in connected {
            let (actual, expected) = (client.statuses.get(&other.user).copied(), self.status(other.user));
            if actual.unwrap_or(Status::Offline) != expected {
                return Err(format!("sees the status of {user_index} as {actual:?}, expected {expected:?}"));
            }
        }
        Ok(())
    }

    fn check_acknowledged(&self, user_index: usize, state: &RoomState) -> Result<(), String> {
        let (expected, room) = (&self.users[user_index].expected, state.room);
        let expired = self.expired_through(room);
        let markers = expected.lowest_marker(room).max(expired)..=expected.sent_markers.get(&room).copied().unwrap_or(0).max(expired);
        if !markers.contains(&state.read_seq) {
            return Err(format!("has the marker {} in {room}, expected {markers:?}", state.read_seq));
        }
        if let Some(flag) = expected.flags.get(&room).filter(|flag| **flag != state.unread_from) {
            return Err(format!("has the unread flag {:?} in {room}, expected {flag:?}", state.unread_from));
        }
        let is_open = self.open_updates(user_index).any(|update| matches!(update, Update::Draft { .. }) && update.room() == Some(room));
        match expected.drafts.get(&room).cloned().unwrap_or(Some(String::new())) {
            Some(draft) if draft != state.draft && !is_open => {
                Err(format!("has the draft {:?} in {room}, expected {draft:?}", state.draft))
            }
            _ => Ok(()),
        }
    }

    fn status(&self, user: UserId) -> Status {
        let sim_user = self.users.iter().find(|sim_user| sim_user.user == user).expect("a simulated user");
        match sim_user.expected.chosen {
            chosen if chosen != Status::Invisible && !sim_user.devices.is_empty() => chosen,
            _ => Status::Offline,
        }
    }

    fn check_online(&self, rooms: &TrueRooms) -> Result<(), String> {
        for device in self.users.iter().flat_map(|sim_user| &sim_user.devices) {
            let client = self.synced_client(*device).expect("every device is synced");
            for (room, state) in &client.rooms {
                let online = rooms[room].members.iter().filter(|user| self.status(**user) != Status::Offline).count() as u32;
                if client.displays(*room) && state.online != online {
                    return Err(format!("{} counts {} online members in {room}, expected {online}", device.1, state.online));
                }
                if let Some(beyond) = state.receipts.iter().find(|(user, seq)| **seq > *self.markers_of(**user, *room).end()) {
                    return Err(format!("{} sees a receipt in {room} that was never sent: {beyond:?}", device.1));
                }
            }
            for (user_index, other) in self.users.iter().enumerate() {
                let (actual, expected) = (client.statuses.get(&other.user).copied(), self.status(other.user));
                if actual != Some(expected) {
                    return Err(format!("{} sees the status of {user_index} as {actual:?}, expected {expected:?}", device.1));
                }
            }
        }
        Ok(())
    }

    fn markers_of(&self, user: UserId, room: RoomId) -> std::ops::RangeInclusive<u64> {
        let expected = &self.users.iter().find(|sim_user| sim_user.user == user).expect("a simulated user").expected;
        expected.lowest_marker(room)..=expected.sent_markers.get(&room).copied().unwrap_or(0)
    }

    /// Receipts must be equal on all nodes, and include every acknowledged marker.
    async fn check_receipts(&self, rooms: &TrueRooms) -> Result<(), String> {
        for (room, TrueRoom { members, .. }) in rooms {
            let mut first = None;
            for node in &self.cluster.nodes {
                let at = node.id.0;
                let receipts = node.node.receipts(self.users[0].user, *room, None, 100).await;
                let receipts = receipts.map_err(|code| format!("receipts at {at}: {code:?}"))?;
                let receipts: BTreeMap<_, _> = receipts.iter().map(|receipt| (receipt.user, receipt.seq)).collect();
                for user in members {
                    let (seq, expected) = (receipts.get(user).copied().unwrap_or(0), self.markers_of(*user, *room));
                    if !expected.contains(&seq) {
                        return Err(format!("node {at} reports that {user} has read {room} up to {seq}, expected {expected:?}"));
                    }
                }
                if *first.get_or_insert_with(|| receipts.clone()) != receipts {
                    return Err(format!("the receipts of {room} are {receipts:?} at {at} and {first:?} elsewhere"));
                }
            }
        }
        Ok(())
    }
}

fn check_room_list(user: UserId, listed: impl Iterator<Item = RoomId>, rooms: &TrueRooms) -> Result<(), String> {
    let listed: BTreeSet<RoomId> = listed.collect();
    match rooms.iter().find(|(room, TrueRoom { members, .. })| members.contains(&user) != listed.contains(room)) {
        Some((room, _)) if listed.contains(room) => Err(format!("still lists {room}")),
        Some((room, _)) => Err(format!("does not list {room}")),
        None => Ok(()),
    }
}

/// Only the first room has mentions, and all its members date from its first event.
fn check_mentions(user: UserId, state: &RoomState, room: &TrueRoom) -> Result<(), String> {
    let unread = room.mentions.iter().filter(|mentions| mentions.seq > state.read_seq && mentions.includes(user, 1));
    let expected: Vec<u64> = unread.map(|mentions| mentions.seq).collect();
    if state.mentions != expected {
        return Err(format!("has the mentions {:?} in {}, expected {expected:?}", state.mentions, state.room));
    }
    Ok(())
}

/// A device may be ahead of the server by a marker that a crash has lost. It skips no expired messages if their lookup failed.
fn check_agreement(client: &ClientState, state: &RoomState, expired_through: u64) -> Result<(), String> {
    let (room, shown) = (state.room, &client.rooms[&state.room]);
    if shown.read.max(expired_through) < state.read_seq {
        return Err(format!("has the marker {} in {room}, and the server {}", shown.read, state.read_seq));
    }
    if shown.draft != state.draft {
        return Err(format!("has the draft {:?} in {room}, and the server {:?}", shown.draft, state.draft));
    }
    if shown.unread_from != state.unread_from {
        return Err(format!("has the unread flag {:?} in {room}, and the server {:?}", shown.unread_from, state.unread_from));
    }
    Ok(())
}
