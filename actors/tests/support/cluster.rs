//! A cluster of nodes on an in-memory network and one store. Each node has one fake I/O worker that tests inspect.

use std::collections::BTreeMap;
use std::time::Duration;

use actors::Config;
use cluster::link::{SimNet, Status};
use cluster::{Kind, NodeId, Placement, Table, slot_of};
use parking_lot::Mutex;
use schema::client::RoomCommand;
use schema::record::{ExpiredRange, ExpiredRanges};
use schema::{RoomId, RoomKind, RoomSettings, SlotId, UserId};
use store::sim::SimStore;
use store::{Records, Write};
use uuid::Uuid;

use super::{ClusterNode, header, user};

pub const SLOTS: u16 = 8;
const NEVER: Duration = Duration::from_secs(3_600);

pub struct TestCluster {
    pub net: SimNet,
    pub store: SimStore,
    pub nodes: Vec<ClusterNode>,
    pub table: Mutex<Table>,
    slots: u16,
    config: Config,
}

impl TestCluster {
    /// Assigns the slots round-robin.
    pub async fn new(count: u64) -> Self {
        Self::with_config(count, Config::default()).await
    }
    /// Like `new`, but events stay in the tails until they are flushed.
    pub async fn without_projection(count: u64) -> Self {
        Self::with_config(count, Config { projection_interval: (NEVER, NEVER), ..Config::default() }).await
    }
    /// Like `new`, but a user goes offline as soon as the last connection closes.
    pub async fn without_offline_delay(count: u64) -> Self {
        Self::with_config(count, Config { offline_after: Duration::ZERO, ..Config::default() }).await
    }
    async fn with_config(count: u64, config: Config) -> Self {
        Self::with_slots(count, Config { slots: SLOTS, ..config }).await
    }
    /// Uses the number of slots in `config`.
    pub async fn with_slots(count: u64, config: Config) -> Self {
        let (net, store) = (SimNet::default(), SimStore::default());
        let slots = (0..config.slots).map(|slot| Placement::new(NodeId(u64::from(slot) % count + 1), 1)).collect();
        let table = Table { version: 1, slots };
        let addresses: BTreeMap<NodeId, String> = (1..=count).map(|n| (NodeId(n), n.to_string())).collect();
        let mut nodes = Vec::new();
        for id in addresses.keys() {
            nodes.push(ClusterNode::start((&net, &store), *id, &table, &addresses, config.clone()).await);
        }
        for (node, other) in nodes.iter().flat_map(|node| nodes.iter().map(move |other| (node, other.id))) {
            if let Some(mut status) = node.mesh.status(other) {
                status.wait_for(|status| *status != Status::Unreachable).await.unwrap();
            }
        }
        Self { net, store, nodes, table: Mutex::new(table), slots: config.slots, config }
    }

    /// Starts a new node without slots, or a new process of a crashed node.
    pub async fn start_node(&mut self, n: u64) {
        let ids = self.nodes.iter().map(|node| node.id).chain([NodeId(n)]);
        let addresses: BTreeMap<NodeId, String> = ids.map(|id| (id, id.0.to_string())).collect();
        let table = self.table.lock().clone();
        let started = ClusterNode::start((&self.net, &self.store), NodeId(n), &table, &addresses, self.config.clone()).await;
        for node in &self.nodes {
            self.net.heal(node.id, NodeId(n));
            self.net.heal(NodeId(n), node.id);
            node.mesh.set_peers(&addresses);
        }
        self.nodes.push(started);
    }

    pub fn node(&self, n: u64) -> &ClusterNode {
        self.nodes.iter().find(|node| node.id == NodeId(n)).expect("the node exists")
    }

    /// A new room ID in a slot that node `n` owns.
    pub fn room_owned_by(&self, n: u64) -> RoomId {
        self.id_owned_by(n, Kind::Room, RoomId, |id| *id.as_bytes())
    }
    pub fn user_owned_by(&self, n: u64) -> UserId {
        let owned = |id: &UserId| self.owner(slot_of(Kind::User, id.as_bytes(), self.slots)) == NodeId(n);
        (1..=u8::MAX).map(user).find(owned).expect("enough test users")
    }
    fn id_owned_by<T>(&self, n: u64, kind: Kind, make: impl Fn(Uuid) -> T, bytes: impl Fn(&T) -> [u8; 16]) -> T {
        loop {
            let id = make(Uuid::now_v7());
            if self.owner(slot_of(kind, &bytes(&id), self.slots)) == NodeId(n) {
                return id;
            }
        }
    }
    pub fn session_slot(&self, user: UserId) -> SlotId {
        slot_of(Kind::User, user.as_bytes(), self.slots)
    }
    pub fn owner(&self, slot: SlotId) -> NodeId {
        self.table.lock().slots[usize::from(slot.0)].owner
    }

    /// Hands the matching slots over to node `to`, and applies the new table on all nodes.
    pub fn move_slots(&self, to: u64, filter: impl Fn(SlotId, NodeId) -> bool) {
        self.move_slots_without_notifying(to, filter, 0);
    }
    /// Like `move_slots`, but node `uninformed` keeps its old table.
    pub fn move_slots_without_notifying(&self, to: u64, filter: impl Fn(SlotId, NodeId) -> bool, uninformed: u64) {
        let mut table = self.table.lock();
        table.version += 1;
        let grant = table.version;
        for (slot, placement) in (0..).map(SlotId).zip(&mut table.slots) {
            if filter(slot, placement.owner) {
                *placement = Placement { from: Some((placement.owner, placement.grant)), ..Placement::new(NodeId(to), grant) };
            }
        }
        self.nodes.iter().filter(|node| node.id != NodeId(uninformed)).for_each(|node| node.apply_table(&table));
    }

    /// Crashes node `n` and gives its slots to `successor`.
    pub fn fail_over(&mut self, n: u64, successor: u64) {
        self.crash(n);
        self.reassign_slots(successor, n);
    }
    /// Removes node `n` without reassigning its slots.
    pub fn crash(&mut self, n: u64) {
        // Its tasks keep running, and must not dial again when a new process heals the links.
        self.nodes.extract_if(.., |node| node.id == NodeId(n)).for_each(|node| node.mesh.set_peers(&BTreeMap::new()));
        for node in &self.nodes {
            // Isolates the node's remaining tasks.
            [(node.id, NodeId(n)), (NodeId(n), node.id)].into_iter().for_each(|(from, to)| self.net.cut(from, to));
            self.net.break_between(node.id, NodeId(n));
        }
    }
    /// Node `n`, if it still runs, keeps its old table.
    pub fn reassign_slots(&self, successor: u64, n: u64) {
        let mut table = self.table.lock();
        table.version += 1;
        let grant = table.version;
        // A failover has no handover, so `from` stays unset.
        table.slots.iter_mut().filter(|slot| slot.owner == NodeId(n)).for_each(|slot| *slot = Placement::new(NodeId(successor), grant));
        self.nodes.iter().filter(|node| node.id != NodeId(n)).for_each(|node| node.apply_table(&table));
    }

    /// Posts two messages in a new room, and has them expire as retention would. The last has the seq 3 and the ordinal 2.
    pub async fn post_expired_messages(&self, room: RoomId, author: UserId) {
        for head in [1, 2] {
            self.nodes[0].post(author, room, head, "expired").await.unwrap();
        }
        let expired = ExpiredRanges { room, ranges: vec![ExpiredRange { after: 1, after_ordinal: 0, seq: 3, ordinal: 2 }] };
        self.store.put_many(vec![Write::put(&expired, 1)]).await.unwrap();
        self.nodes.iter().for_each(|node| node.node.reader().forget_expired_ranges(room));
    }

    /// Creates a group room on node `owned_by` through `entry_node`.
    pub async fn create_group(&self, entry_node: u64, owned_by: u64, owner: UserId, members: &[UserId]) -> RoomId {
        let room = self.room_owned_by(owned_by);
        let command = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: members.to_vec() };
        assert_eq!(self.node(entry_node).execute(owner, header(room, 0), command).await.unwrap().seq, 1);
        room
    }
}
