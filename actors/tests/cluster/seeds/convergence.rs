//! Checks that every client and node has converged once the faults stop.

use std::collections::BTreeMap;
use std::time::Duration;

use schema::client::Status;
use schema::{RoomId, UserId};

use super::run::Run;

/// Longer than every timeout.
const SETTLE_TIME: Duration = Duration::from_secs(90);

impl Run {
    /// Errors: a description of the first mismatch.
    pub async fn check_convergence(&mut self) -> Result<(), String> {
        let successor = self.cluster.nodes[0].id.0;
        self.reassign_slots(successor);
        self.heal();
        self.run_clients_for(SETTLE_TIME).await?;
        for user_index in 0..self.users.len() {
            if self.users[user_index].devices.len() == 1 {
                let node = self.rng.clone().pick(&self.cluster.nodes.iter().map(|node| node.id.0).collect::<Vec<_>>());
                self.connect(user_index, node.expect("a node is left"));
            }
        }
        self.run_clients_for(SETTLE_TIME).await?;
        let heads = self.heads().await?;
        for user_index in 0..self.users.len() {
            for (node, index) in self.users[user_index].devices.clone() {
                self.check_client(user_index, (node.0, index), &heads)
                    .map_err(|error| format!("{user_index} at {} as {index}: {error}", node.0))?;
            }
        }
        self.check_receipts().await
    }

    async fn heads(&self) -> Result<BTreeMap<RoomId, u64>, String> {
        let mut heads = BTreeMap::new();
        for (room, members) in &self.rooms {
            for node in &self.cluster.nodes {
                let head = node.node.head(*room).await.map_err(|code| format!("the head of {room} at {}: {code:?}", node.id.0))?;
                if *heads.entry(*room).or_insert(head) != head {
                    return Err(format!("the head of {room} is {head} at {} and {} elsewhere", node.id.0, heads[room]));
                }
            }
            let events = self.cluster.nodes[0].try_events(members[0], *room).await.map_err(|code| format!("{room}: {code:?}"))?;
            if !events.iter().map(|event| event.seq).eq(1..=heads[room]) {
                return Err(format!("{room} has gaps"));
            }
        }
        Ok(heads)
    }

    fn status(&self, user: UserId) -> Status {
        let sim_user = self.users.iter().find(|sim_user| sim_user.user == user).expect("a simulated user");
        if sim_user.devices.is_empty() { Status::Offline } else { sim_user.chosen }
    }

    fn check_client(&self, user_index: usize, (node, index): (u64, u32), heads: &BTreeMap<RoomId, u64>) -> Result<(), String> {
        let sim_user = &self.users[user_index];
        let connection = &self.edges[&cluster::NodeId(node)].connections[&index];
        if !connection.is_synced {
            return Err("never got its initial sync".into());
        }
        for (room, members) in self.rooms.iter().filter(|(_, members)| members.contains(&sim_user.user)) {
            let actual = connection.client.rooms.get(room).ok_or_else(|| format!("does not have {room}"))?;
            let online = members.iter().filter(|user| self.status(**user) != Status::Offline).count() as u32;
            let expected = (heads[room], sim_user.read.get(room).copied().unwrap_or(0), online);
            if (actual.head, actual.read, actual.online) != (expected.0, expected.1, expected.2) {
                return Err(format!(
                    "has (head, read, online) {:?} for {room}, expected {expected:?}",
                    (actual.head, actual.read, actual.online)
                ));
            }
            let beyond = actual.receipts.iter().find(|(user, seq)| **seq > self.marker_of(**user, *room));
            if let Some(beyond) = beyond {
                return Err(format!("sees a receipt in {room} that was never sent: {beyond:?}"));
            }
        }
        for other in &self.users {
            let (actual, expected) = (connection.client.statuses.get(&other.user).copied(), self.status(other.user));
            if actual != Some(expected) {
                return Err(format!("sees {} as {actual:?}, expected {expected:?}", other.user));
            }
        }
        Ok(())
    }

    fn marker_of(&self, user: UserId, room: RoomId) -> u64 {
        let sim_user = self.users.iter().find(|sim_user| sim_user.user == user);
        sim_user.and_then(|sim_user| sim_user.read.get(&room)).copied().unwrap_or(0)
    }

    /// Receipts must be equal on all nodes, and exact for online users.
    async fn check_receipts(&self) -> Result<(), String> {
        for (room, members) in &self.rooms {
            let mut first = None;
            for node in &self.cluster.nodes {
                let at = node.id.0;
                let receipts =
                    node.node.receipts(members[0], *room, None, 100).await.map_err(|code| format!("receipts at {at}: {code:?}"))?;
                let mut receipts: Vec<_> = receipts.iter().map(|receipt| (receipt.user, receipt.seq)).filter(|(_, seq)| *seq > 0).collect();
                receipts.sort_unstable();
                for (user, seq) in &receipts {
                    let (expected, is_online) = (self.marker_of(*user, *room), self.status(*user) != Status::Offline);
                    if *seq > expected || (is_online && *seq != expected) {
                        return Err(format!("node {at} reports that {user} has read {room} up to {seq}, expected {expected}"));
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
