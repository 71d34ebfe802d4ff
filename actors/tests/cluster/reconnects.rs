//! Users reconnect repeatedly while slots move.

use futures_util::future::join_all;
use schema::client::Resume;
use schema::{RoomId, UserId};

use crate::support::{SLOTS, TestCluster, connection_id};

const ROUNDS: u32 = 400;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reconnecting_user_gets_all_rooms_while_slots_move() {
    let cluster = TestCluster::new(3).await;
    let users: Vec<UserId> = (1..=3).map(|n| cluster.user_owned_by(n)).collect();
    let mut rooms: Vec<RoomId> = Vec::new();
    for n in 1..=3 {
        rooms.push(cluster.create_group(n, n, users[0], &users[1..]).await);
    }
    rooms.sort_unstable();
    let mut rng_state: u32 = 7;
    let mut next = |below: u32| {
        rng_state = rng_state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (rng_state >> 16) % below
    };
    for round in 1..=ROUNDS {
        let (moved, to) = (next(1 << SLOTS), u64::from(next(3)) + 1);
        cluster.move_slots(to, |slot, _| moved >> slot.0 & 1 == 1);
        let resume = || rooms.iter().map(|room| Resume { room: *room, seq: 1 }).collect();
        let syncs = users.iter().zip(0..).map(|(user, index)| {
            let (node, connection) = (cluster.node(u64::from(next(3)) + 1), 3 * round + index);
            let resume = resume();
            async move {
                let ready = node.attach(*user, connection, resume).await;
                node.node.detach(*user, connection_id(connection));
                ready.rooms.iter().for_each(|state| node.node.unsubscribe(state.room, 0, 1));
                let mut listed: Vec<RoomId> = ready.rooms.iter().map(|state| state.room).collect();
                listed.sort_unstable();
                listed
            }
        });
        let syncs: Vec<_> = syncs.collect();
        for listed in join_all(syncs).await {
            assert_eq!(listed, rooms, "in round {round}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn initial_sync_includes_a_room_that_is_between_owners() {
    let mut cluster = TestCluster::without_projection(3).await;
    let ada = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    cluster.crash(1);
    let connect = cluster.node(2).attach(ada, 1, Vec::new());
    let (ready, ()) = tokio::join!(connect, async { cluster.reassign_slots(3, 1) });
    assert!(ready.rooms.iter().any(|state| state.room == room));
}
