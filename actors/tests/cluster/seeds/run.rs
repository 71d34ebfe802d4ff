//! One seeded run: its users, rooms and random steps.

use std::collections::BTreeMap;
use std::time::Duration;

use actors::Config;
use cluster::NodeId;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use uuid::Builder;

use super::edge::Edge;
use super::updates::{Expected, Update};
use crate::sim::rng::Rng;
use crate::support::{SLOTS, TestCluster, header, user};

const NODES: u64 = 4;
const USERS: usize = 6;
const ROOMS: usize = 4;
/// How long a node may lack the newest table.
const STALE_TABLE_MAX: Duration = Duration::from_secs(4);
/// With odd seeds, a node handles about 50 frames a second.
const SLOW_CPU_PER_BYTE: Duration = Duration::from_micros(100);
/// With half of the seeds, rooms become dormant between their requests.
const SHORT_ROOM_IDLE: Duration = Duration::from_secs(1);
/// After this many steps, the owner of one room forgets it.
const STEPS_PER_EVICTION: usize = 16;
/// The possible pauses after a step, in milliseconds.
const PAUSES: [u64; 16] = [0, 0, 0, 0, 1, 1, 5, 5, 60, 60, 300, 300, 700, 2_000, 2_000, 12_000];

pub struct Run {
    pub cluster: TestCluster,
    pub rng: Rng,
    pub edges: BTreeMap<NodeId, Edge>,
    pub users: Vec<SimUser>,
    /// User 0 has created them all. The first always has all users, so that they see each other's presence. The last starts with
    /// expired messages.
    pub rooms: Vec<RoomId>,
    pub connects: Vec<(NodeId, u32, JoinHandle<Result<(), RequestError>>)>,
    /// Each with its node and user. The result is whether it succeeded.
    pub rest_calls: Vec<(NodeId, usize, Update, JoinHandle<bool>)>,
    pub membership_changes: Vec<(NodeId, JoinHandle<()>)>,
    pub last_id: u32,
    /// Unacknowledged updates by request ID, each with its user and device.
    pub pending: BTreeMap<u32, (usize, (NodeId, u32), Update)>,
    /// Since when a node has lacked the newest table. A longer lag would imply a lost majority, which `tests/net` covers.
    pub stale_table_since: Option<Instant>,
    /// A crashed node whose slots have no new owner yet.
    pub orphaned: Option<u64>,
    pub paused_until: Instant,
    /// `None` during an outage.
    pub store_healthy_since: Option<Instant>,
    /// Until this time, the acknowledgements that clients see may come from a node that has crashed.
    pub crash_noticed_at: Instant,
    started: Instant,
    pub log: Vec<String>,
}

pub struct SimUser {
    pub user: UserId,
    /// The node and index of each connection.
    pub devices: Vec<(NodeId, u32)>,
    /// The heads that the last disconnected device had.
    pub resume_heads: BTreeMap<RoomId, u64>,
    pub expected: Expected,
    /// Keeps repetitions out of the log.
    pub last_refusal: Option<(Update, ErrorCode)>,
    /// Updates to resend, each with its due time.
    pub unsent: Vec<(Instant, Update)>,
}

impl Run {
    pub async fn new(seed: u64) -> Self {
        let room_idle = if seed % 4 < 2 { SHORT_ROOM_IDLE } else { Config::default().room_idle };
        let cluster = TestCluster::with_slots(NODES, Config { slots: SLOTS, room_idle, ..Config::default() }).await;
        let mut rng = Rng::new(seed);
        if seed % 2 == 1 {
            cluster.nodes.iter().for_each(|node| node.limit_cpu(SLOW_CPU_PER_BYTE));
        }
        let mut ids: Vec<UserId> = Vec::new();
        while ids.len() < USERS {
            let id = user(rng.below(255) as u8 + 1);
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        let new_user = |user: &UserId| SimUser {
            user: *user,
            devices: Vec::new(),
            resume_heads: BTreeMap::new(),
            expected: Expected::default(),
            last_refusal: None,
            unsent: Vec::new(),
        };
        let users = ids.iter().map(new_user).collect();
        let edges = cluster.nodes.iter().map(|node| (node.id, Edge::default())).collect();
        let mut run = Self {
            cluster,
            rng,
            edges,
            users,
            rooms: Vec::new(),
            connects: Vec::new(),
            rest_calls: Vec::new(),
            membership_changes: Vec::new(),
            last_id: 0,
            pending: BTreeMap::new(),
            stale_table_since: None,
            orphaned: None,
            paused_until: Instant::now(),
            store_healthy_since: Some(Instant::now()),
            crash_noticed_at: Instant::now(),
            started: Instant::now(),
            log: Vec::new(),
        };
        for count in 0..ROOMS {
            let members = ids[..USERS - count].to_vec();
            let bytes: [u8; 10] = std::array::from_fn(|_| run.rng.next() as u8);
            let room = RoomId(Builder::from_unix_timestamp_millis(1_700_000_000_000, &bytes).into_uuid());
            let command = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members };
            run.cluster.node(1).execute(ids[0], header(room, 0), command).await.expect("the room is created");
            run.rooms.push(room);
        }
        run.cluster.post_expired_messages(run.rooms[ROOMS - 1], ids[0]).await;
        run
    }

    /// Errors: a client saw something incorrect.
    pub async fn run_steps(&mut self, count: usize) -> Result<(), String> {
        for number in 1..=count {
            self.step();
            if number % STEPS_PER_EVICTION == 0 {
                self.evict(self.rooms[number / STEPS_PER_EVICTION % ROOMS]);
            }
            let pause = self.rng.pick_from(&PAUSES).unwrap_or_default();
            self.run_clients_for(Duration::from_millis(pause)).await?;
        }
        Ok(())
    }

    pub async fn run_clients_for(&mut self, time: Duration) -> Result<(), String> {
        let started = Instant::now();
        let until = started + time;
        for _ in 0..20 {
            tokio::task::yield_now().await;
        }
        loop {
            self.poll_clients()?;
            if self.stale_table_since.is_some_and(|since| since.elapsed() >= STALE_TABLE_MAX) {
                self.distribute_table();
            }
            let now = Instant::now();
            if now >= until {
                return Ok(());
            }
            // Most frames follow a step closely.
            let interval = ((now - started) / 4).clamp(Duration::from_millis(50), Duration::from_millis(500));
            tokio::time::sleep((until - now).min(interval)).await; // poll: paused time
        }
    }

    fn step(&mut self) {
        let (user_index, room) = (self.rng.below(USERS), self.rooms[self.rng.below(ROOMS)]);
        let nodes: Vec<u64> = self.cluster.nodes.iter().map(|node| node.id.0).collect();
        let [to, other] = [(); 2].map(|()| self.rng.pick(&nodes).expect("a node is left"));
        if self.rng.chance(400) {
            self.show(user_index, room);
        }
        if self.rng.chance(150) {
            self.delay_link(to, other);
        }
        match self.rng.below(200) {
            0..22 => self.post(room, to),
            22..42 => self.read(user_index, room, None),
            42..54 => self.read(user_index, room, Some(to)),
            54..58 => self.mark_unread(user_index, room),
            58..74 => self.write_draft(user_index, room),
            74..78 => self.type_in(user_index, room),
            78..88 => self.choose_status(user_index),
            88..96 => self.change_membership(user_index, room, to, &[true]),
            96..101 => self.change_membership(user_index, room, to, &[false]),
            101..111 => self.change_membership(user_index, room, to, &[false, true]),
            111..116 => self.change_membership(user_index, room, to, &[true, false]),
            116..142 => self.connect(user_index, to),
            142..149 => self.disconnect(user_index),
            149..159 => self.move_slots(to, 0),
            159..163 => self.move_slots(to, other),
            163..170 => self.break_link(&nodes),
            170..173 => self.pause(to, other),
            173..176 => self.isolate(to, other),
            176..178 => self.drain(to, other),
            178..180 => self.fail_store(),
            180..194 => self.heal(),
            194..196 => self.crash(to),
            _ => self.reassign_slots(to),
        }
    }

    /// The seq up to which the room's messages have expired.
    pub fn expired_through(&self, room: RoomId) -> u64 {
        if room == self.rooms[ROOMS - 1] { 3 } else { 0 }
    }

    fn evict(&mut self, room: RoomId) {
        self.record(format!("the owner forgets {room}"));
        let readers = self.cluster.nodes.iter().map(|node| node.node.reader());
        readers.filter(|reader| reader.owner(room).is_none()).for_each(|reader| reader.forget_room(room));
    }

    pub fn record(&mut self, entry: String) {
        self.log.push(format!("{:>8.3} s: {entry}", self.started.elapsed().as_secs_f64()));
    }
}
