//! Nodes on one store, each with a runtime of its own, so that a test can kill one. The test assigns the slots.

use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::{ClusterContext, Config, Node};
use cluster::{Kind, NodeId, Placement, Ring, Table, slot_of};
use features::{Host, feed};
use schema::client::RoomCommand;
use schema::{Cmid, RoomId, RoomKind, RoomSettings, UserId};
use store::{Journal, Records};
use tokio::runtime::Runtime;
use uuid::Uuid;

/// Only ends a test that hangs.
pub const DEADLINE: Duration = Duration::from_secs(120);
pub const NEVER: Duration = Duration::from_secs(3_600);
pub const SLOTS: u16 = 4;
pub const AUTHOR: UserId = UserId::from_bytes([1; 16]);

pub type Store = (Arc<dyn Journal>, Arc<dyn Records>);

pub fn store<S: Journal + Records>(store: Arc<S>) -> Store {
    (store.clone(), store)
}

pub struct Process {
    pub host: Host,
    pub ring: Arc<Ring>,
    pub node: Node,
    pub runtime: Runtime,
}

pub struct Cluster {
    pub nodes: Vec<Process>,
    table: Table,
}

impl Cluster {
    /// The first node owns every slot.
    pub fn start(nodes: u64, connect: impl Fn() -> Store) -> Self {
        Self::with_config(nodes, &Config::default(), connect)
    }

    /// For tests that count store calls. The projector has no timer, so it runs only in `project` and `settle`.
    pub fn with_manual_projection(nodes: u64, connect: impl Fn() -> Store) -> Self {
        Self::with_config(nodes, &Config { projection_interval: (NEVER, NEVER), ..Config::default() }, connect)
    }

    fn with_config(nodes: u64, config: &Config, connect: impl Fn() -> Store) -> Self {
        rlimit::increase_nofile_limit(u64::MAX).unwrap();
        let table = Table::single_node(NodeId(0), 1, SLOTS);
        let start = |id| {
            let (runtime, ring) = (Runtime::new().unwrap(), Arc::new(Ring::new(NodeId(id), table.clone())));
            let (among, (journal, records)) = (ClusterContext { ring: ring.clone(), peers: Arc::default() }, connect());
            let config = Config { slots: SLOTS, ..config.clone() };
            let node = runtime.block_on(Node::start_in_cluster(among, config, journal, records, Vec::new())).unwrap();
            Process { host: Host::new(node.clone()), ring, node, runtime }
        };
        Self { nodes: (0..nodes).map(start).collect(), table }
    }

    /// Gives each slot to the node with that id.
    pub fn assign(&mut self, owners: [u64; SLOTS as usize]) {
        self.table.version += 1;
        for (placement, owner) in self.table.slots.iter_mut().zip(owners.map(NodeId)).filter(|(placement, owner)| placement.owner != *owner)
        {
            *placement = Placement::new(owner, self.table.version);
        }
        for process in &self.nodes {
            let before = process.ring.table();
            process.ring.update(self.table.clone());
            process.runtime.block_on(async {
                process.node.apply_table(&before);
                process.node.wait_until_serving().await.unwrap();
            });
        }
    }

    /// Stops every task of the node where it is, without saving anything.
    pub fn kill(&mut self, id: u64) {
        self.nodes.retain(|process| process.ring.node() != NodeId(id));
    }

    /// Moves everything from the journals to history.
    pub fn project(&self) {
        self.nodes.iter().for_each(|process| process.runtime.block_on(process.node.flush()).unwrap());
    }

    /// Waits until the feed consumer and the projector have handled every commit. The first node must own every slot.
    pub fn settle(&self, consumer: &str) {
        let Process { host, runtime, .. } = &self.nodes[0];
        // A barrier's own timeout is shorter than `DEADLINE`.
        until(&format!("`{consumer}` has caught up"), || runtime.block_on(feed::barrier(host, consumer)).is_ok());
        self.project();
    }

    pub fn create_room(&self, number: u8) -> RoomId {
        let room = RoomId::from_bytes([number; 16]);
        self.submit(room, RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() });
        room
    }

    pub fn post(&self, room: RoomId) -> u64 {
        self.submit(room, RoomCommand::Post { text: "hello".into(), reply: None, origin: None })
    }

    fn submit(&self, room: RoomId, command: RoomCommand) -> u64 {
        let owner = self.nodes.iter().find(|process| process.ring.is_local(slot_of(Kind::Room, room.as_bytes(), SLOTS))).unwrap();
        let cmid = Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes()));
        owner.runtime.block_on(owner.host.submit(AUTHOR, room, cmid, command)).unwrap().seq
    }
}

#[track_caller]
pub fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + DEADLINE;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(10)); // poll
    }
}
