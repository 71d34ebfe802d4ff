//! A user with many rooms, spread over the nodes: the room list crosses the link, and the inbox asks each owner once.

use std::cmp::Reverse;

use actors::node::InboxQuery;
use schema::client::Status;
use schema::peer::{PeerMessage, PeerRequest, PeerResponse, ReadMarker, SessionRoom};
use schema::record::{DraftRow, MemberRow, RoomHead, RoomListEntry, RoomRow};
use schema::wire::to_msgpack;
use schema::{Role, RoomId, RoomKind, UserId, limits};
use store::{Records, Write};
use uuid::Uuid;

use crate::support::TestCluster;

const LINK_BYTES_MAX: usize = 2 * actors::routing::FRAME_BYTES - 1_024;

/// Stores groups in which `user` has a draft. Their IDs are below those of created rooms, and the nth was last active at time n.
async fn seed_rooms(cluster: &TestCluster, user: UserId, count: u64) {
    let mut writes = Vec::new();
    for number in 1..=count {
        let (room, role) = (RoomId(Uuid::from_u128(number.into())), Role::Member);
        let slot = cluster.node(1).node.reader().slot(room);
        writes.extend([
            Write::put(&RoomRow { room, kind: RoomKind::Group, pair: None }, 1),
            Write::put(&RoomHead { slot, room, head: 1, ordinal: 0, at: number, sent_at: None }, 1),
            Write::put(&MemberRow { room, user, role, seq: 1 }, 1),
            Write::put(&RoomListEntry { user, room, role, seq: 1 }, 1),
            Write::put(&DraftRow { user, room, text: "unsent".into(), unread_from: None }, 1),
        ]);
    }
    cluster.store.put_many(writes).await.unwrap();
}

#[test]
fn ten_thousand_busy_rooms_fit_in_one_link_frame() {
    let marker = ReadMarker { seq: 1_000_000, ordinal: 1_000_000, delivered: 1_000_000 };
    let session_room = SessionRoom {
        room: RoomId::default(),
        role: Role::Moderator,
        since: 1_000_000,
        marker,
        unread_from: None,
        mentions: Vec::new(),
        draft: String::new(),
    };
    assert!(to_msgpack(&PeerResponse::Rooms { rooms: vec![session_room; 10_000] }).len() < LINK_BYTES_MAX);
}

#[test]
fn the_presence_of_a_user_at_the_room_limit_fits_in_one_link_frame() {
    let (user, rooms) = (UserId::default(), vec![RoomId::default(); limits::CONNECTED_ROOMS_MAX]);
    let seen = PeerMessage::Presence { user, status: Status::Offline, last_seen: Some(u64::MAX), rooms: rooms.clone() };
    assert!(to_msgpack(&seen).len() < LINK_BYTES_MAX);
    assert!(to_msgpack(&PeerRequest::Presence { user, rooms, users: vec![user; limits::PAGE_MAX] }).len() < LINK_BYTES_MAX);
}

/// The list exceeds both one store call and one link frame.
#[tokio::test(start_paused = true)]
async fn a_connection_on_another_node_gets_every_room() {
    const SEEDED: u64 = 12_000;
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(1);
    seed_rooms(&cluster, user, SEEDED).await;
    let last = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).node.flush().await.unwrap();
    let ready = cluster.node(2).attach(user, 1, Vec::new()).await;
    assert_eq!(ready.rooms.len() as u64, SEEDED + 1);
    assert_eq!(ready.rooms.iter().filter(|state| state.draft == "unsent").count() as u64, SEEDED);
    cluster.node(1).post(user, last, 1, "heard").await.unwrap();
    cluster.node(2).wait_for_broadcast(last, 2).await;
    let routed = cluster.node(2).node.reader().routed_rooms_of(user).await.unwrap();
    assert_eq!(routed.map(|rooms| rooms.len() as u64), Some(SEEDED + 1));
}

#[tokio::test(start_paused = true)]
async fn every_node_orders_the_inbox_by_the_activity_at_the_owners() {
    const SEEDED: u64 = 600;
    let cluster = TestCluster::without_projection(3).await;
    let (user, other) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    seed_rooms(&cluster, user, SEEDED).await;
    for owner in 1..=3 {
        let room = cluster.create_group(1, owner, other, &[user]).await;
        cluster.node(1).post(other, room, 1, "hello").await.unwrap();
    }
    let mut expected = cluster.node(1).node.rooms(user).await.unwrap();
    expected.sort_by_key(|state| Reverse((state.at, state.room)));
    let expected: Vec<_> = expected.iter().take(5).map(|state| (state.room, Some(state.ordinal))).collect();
    let first_page = async |node| {
        let (page, _) = cluster.node(node).node.inbox(user, InboxQuery { limit: 5, ..InboxQuery::default() }).await.unwrap();
        page.iter().map(|entry| (entry.state.room, entry.state.unread)).collect::<Vec<_>>()
    };
    for node in 1..=3 {
        let before = cluster.node(node).rpc_count();
        assert_eq!(first_page(node).await, expected, "node {node}");
        assert!(cluster.node(node).rpc_count() - before < 50, "the RPCs must not grow with the user's rooms");
    }
}

/// The user's whole list would take more than one response.
#[tokio::test(start_paused = true)]
async fn one_room_is_read_without_the_others() {
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(1);
    seed_rooms(&cluster, user, 12_000).await;
    let room = cluster.create_group(2, 2, user, &[]).await;
    cluster.node(2).node.flush().await.unwrap();
    let before = cluster.node(2).rpc_count();
    assert_eq!(cluster.node(2).node.room(user, room).await.unwrap().room, room);
    assert_eq!(cluster.node(2).rpc_count() - before, 1);
}

#[tokio::test(start_paused = true)]
async fn rooms_of_another_kind_are_read_only_once() {
    const SEEDED: u64 = 200;
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(1);
    seed_rooms(&cluster, user, SEEDED).await;
    let node = cluster.node(1);
    assert!(node.node.listed_rooms_of_kinds(user, &[RoomKind::Workspace]).await.unwrap().is_empty());
    let before = node.rpc_count();
    assert!(node.node.listed_rooms_of_kinds(user, &[RoomKind::Workspace]).await.unwrap().is_empty());
    assert_eq!(node.rpc_count(), before);
    assert_eq!(node.node.listed_rooms_of_kinds(user, &[RoomKind::Group]).await.unwrap().len() as u64, SEEDED);
    assert!(node.rpc_count() > before, "reading the rooms takes RPCs");
}
