//! While slots move between healthy nodes, `ready` lists every room that the user has joined.

use std::collections::BTreeSet;
use std::time::Duration;

use actors::Config;
use cluster::{NodeId, Placement, Table};
use futures_util::future::{join, join_all};
use schema::client::RoomCommand;
use schema::peer::{PeerMessage, UserChange};
use schema::{Role, RoomId, RoomKind, RoomSettings};
use tokio::time::sleep;
use uuid::Builder;

use crate::sim::rng::Rng;
use crate::support::{TestCluster, connection_id, header, user};

const SEEDS: u64 = 50;
const NODES: u64 = 3;
const SLOTS: u16 = 16;
const USERS: u8 = 6;
const MOVES: usize = 12;
const ROOMS_PER_USER: u32 = 4;
/// How long a node may lack the newest table.
const TABLE_LAG_MS: usize = 100;

async fn wait(ms: usize) {
    sleep(Duration::from_millis(ms as u64)).await; // poll: paused time
}

/// Moves two slots at a time. Each node learns of a move after its own delay.
async fn rebalance(cluster: &TestCluster, mut rng: Rng) {
    for _ in 0..MOVES {
        let table = next_table(cluster, &mut rng);
        let table = &table;
        let updates = cluster.nodes.iter().map(|node| {
            let lag = rng.below(TABLE_LAG_MS);
            async move {
                wait(lag).await;
                node.apply_table(table);
            }
        });
        join_all(updates).await;
        wait(20 + rng.below(200)).await;
    }
}

fn next_table(cluster: &TestCluster, rng: &mut Rng) -> Table {
    let mut table = cluster.table.lock();
    table.version += 1;
    let grant = table.version;
    for slot in BTreeSet::from([rng.below(SLOTS.into()), rng.below(SLOTS.into())]) {
        let previous = &table.slots[slot];
        let owner = NodeId(previous.owner.0 % NODES + 1);
        table.slots[slot] = Placement { from: Some((previous.owner, previous.grant)), ..Placement::new(owner, grant) };
    }
    table.clone()
}

/// Creates rooms, and connects some time after each. Returns whether each `ready` listed all of them.
async fn is_every_room_listed(cluster: &TestCluster, n: u8, mut rng: Rng) -> bool {
    let mut rooms = Vec::new();
    for round in 0..ROOMS_PER_USER {
        let node = &cluster.nodes[rng.below(cluster.nodes.len())];
        if rng.chance(500) {
            // Activates the session. This may fail while it moves.
            let _ = node.node.rooms(user(n)).await;
        }
        let room = RoomId(Builder::from_unix_timestamp_millis(rng.next() >> 24, &[n; 10]).into_uuid());
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
        node.execute(user(n), header(room, 0), create).await.unwrap();
        rooms.push(room);
        wait(2 * TABLE_LAG_MS + rng.below(600)).await;
        let node = &cluster.nodes[rng.below(cluster.nodes.len())];
        let connection = u32::from(n) * ROOMS_PER_USER + round;
        let ready = node.attach(user(n), connection, Vec::new()).await;
        if !rooms.iter().all(|room| ready.rooms.iter().any(|state| state.room == *room)) {
            return false;
        }
        node.node.detach(user(n), connection_id(connection));
    }
    true
}

#[test]
fn ready_lists_rooms_created_during_a_rebalance() {
    let failed = (0..SEEDS).filter(|seed| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let cluster = TestCluster::with_slots(NODES, Config { slots: SLOTS, ..Config::default() }).await;
            let users = (1..=USERS).map(|n| is_every_room_listed(&cluster, n, Rng::new(seed << 8 | u64::from(n))));
            let ((), results) = join(rebalance(&cluster, Rng::new(seed << 8)), join_all(users)).await;
            results.contains(&false)
        })
    });
    assert_eq!(Vec::<u64>::from_iter(failed), [0; 0], "these seeds failed");
}

#[tokio::test(start_paused = true)]
async fn active_session_lists_a_join_from_a_former_owner() {
    for is_connect in [false, true] {
        let cluster = TestCluster::without_projection(NODES).await;
        let member = cluster.user_owned_by(2);
        assert_eq!(cluster.node(2).node.rooms(member).await.unwrap(), []);
        cluster.node(3).swallow(|message| matches!(message, PeerMessage::Changed { .. }));
        let room = cluster.create_group(3, 3, member, &[]).await;
        // Node 1 appears to be the room's former owner.
        cluster.node(1).send(2, &PeerMessage::Changed { user: member, room, seq: 1, change: UserChange::Joined { role: Role::Owner } });
        wait(100).await;
        let rooms = match is_connect {
            true => cluster.node(1).attach(member, 1, Vec::new()).await.rooms,
            false => cluster.node(1).node.rooms(member).await.unwrap(),
        };
        assert_eq!(Vec::from_iter(rooms.iter().map(|state| state.room)), [room], "connect: {is_connect}");
    }
}
