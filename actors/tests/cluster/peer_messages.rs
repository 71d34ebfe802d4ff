//! The peer traffic of a post: one message to each node with connected members, whatever their number.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use schema::peer::{Outcome, PeerMessage};
use schema::{RoomId, ServerEvent, UserId};

use crate::support::ClusterNode;
use crate::support::{TestCluster, user};

const POSTS: u64 = 20;

#[tokio::test(start_paused = true)]
async fn post_costs_one_message_per_subscribed_node() {
    let cluster = TestCluster::new(3).await;
    for members in [10, 100, 200] {
        let users: Vec<_> = (0..members).map(user).collect();
        let room = room_with_connections(&cluster, &users, &[1, 2, 3]).await;
        let local = messages_for_posts(&cluster, room, users[0], 1, &[1, 2, 3]).await;
        assert_eq!(local, once_per_post([("shown", 2), ("shown", 3)]), "{members} members, local post");
        let remote = messages_for_posts(&cluster, room, users[1], 2, &[1, 2, 3]).await;
        assert_eq!(remote, once_per_post([("requests", 1), ("answered", 2), ("shown", 2), ("shown", 3)]), "{members} members, remote post");
    }
}

#[tokio::test(start_paused = true)]
async fn response_shares_the_frame_of_its_event() {
    let cluster = TestCluster::new(2).await;
    let users = [user(0), user(1)];
    let room = room_with_connections(&cluster, &users, &[1, 2]).await;
    tokio::time::sleep(std::time::Duration::from_secs(20)).await; // poll: paused time, until the online counts have been sent
    let before = cluster.node(1).link_message_count();
    let seq = cluster.node(2).post(users[1], room, 1, "hello").await.unwrap().seq;
    cluster.node(2).wait_for_broadcast(room, seq).await;
    assert_eq!(cluster.node(1).link_message_count() - before, 1);
}

#[tokio::test(start_paused = true)]
async fn node_without_members_receives_no_room_events() {
    let cluster = TestCluster::new(3).await;
    let users: Vec<_> = (0..30).map(user).collect();
    let room = room_with_connections(&cluster, &users, &[2]).await;
    assert_eq!(messages_for_posts(&cluster, room, users[0], 1, &[2]).await, once_per_post([("shown", 2)]));
    let remote = messages_for_posts(&cluster, room, users[0], 3, &[2]).await;
    assert_eq!(remote, once_per_post([("requests", 1), ("answered", 3), ("shown", 2)]), "the entry node gets the response but no event");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_message_is_skipped_and_later_ones_are_handled() {
    let cluster = TestCluster::new(2).await;
    let ann = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, ann, &[]).await;
    cluster.node(2).send_bytes(1, schema::wire::to_msgpack(&std::collections::BTreeMap::from([("greeted", [7])])).to_vec());
    assert_eq!(cluster.node(2).post(ann, room, 1, "behind it").await.unwrap().seq, 2);
}

/// Creates a room on node 1 and connects its users round-robin to `nodes`. Every connection is subscribed on return.
async fn room_with_connections(cluster: &TestCluster, users: &[UserId], nodes: &[u64]) -> RoomId {
    let room = cluster.create_group(1, 1, users[0], &users[1..]).await;
    for (user, &node) in users.iter().zip(nodes.iter().cycle()) {
        let connection = unused_connection_index();
        let ready = cluster.node(node).attach(*user, connection, Vec::new()).await;
        // The session owner may be receiving the join just now.
        if ready.rooms.iter().all(|state| state.room != room) {
            let is_room_state = |event: &ServerEvent| matches!(event, ServerEvent::Room(state) if state.room == room).then_some(());
            cluster.node(node).wait_for_event(connection, is_room_state).await;
        }
    }
    room
}

fn unused_connection_index() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Sends `POSTS` posts, waiting for each broadcast, and counts the peer messages by kind and destination. Online counts have their own
/// schedule and are ignored.
async fn messages_for_posts(
    cluster: &TestCluster,
    room: RoomId,
    author: UserId,
    from: u64,
    nodes: &[u64],
) -> BTreeMap<(&'static str, u64), u64> {
    let mut head = cluster.node(from).try_events(author, room).await.expect("a page").last().expect("an event").seq;
    tokio::time::sleep(std::time::Duration::from_millis(1)).await; // poll: paused time advances once the set-up's tasks are idle
    cluster.nodes.iter().for_each(|node| drop(node.take_sent()));
    for n in 0..POSTS {
        head = cluster.node(from).post(author, room, head, &n.to_string()).await.expect("the post commits").seq;
        for node in nodes {
            cluster.node(*node).wait_for_broadcast(room, head).await;
        }
    }
    let mut counts = BTreeMap::new();
    for (to, message) in cluster.nodes.iter().flat_map(ClusterNode::take_sent) {
        if let Some(kind) = message_kind(&message, room) {
            *counts.entry((kind, to.0)).or_default() += 1;
        }
    }
    counts
}

fn message_kind(message: &PeerMessage, expected_room: RoomId) -> Option<&'static str> {
    match message {
        PeerMessage::Requests { room, requests, .. } if *room == expected_room && requests.len() == 1 => Some("requests"),
        PeerMessage::Outcomes { outcomes } if matches!(outcomes[..], [(_, Outcome::Committed(_))]) => Some("answered"),
        PeerMessage::Events { room, events, .. } if *room == expected_room && events.len() == 1 => Some("shown"),
        PeerMessage::Online { .. } | PeerMessage::Ephemeral { event: ServerEvent::Online(_), .. } => None,
        other => panic!("unexpected message for a post: {other:?}"),
    }
}

fn once_per_post<const N: usize>(messages: [(&'static str, u64); N]) -> BTreeMap<(&'static str, u64), u64> {
    messages.map(|key| (key, POSTS)).into()
}

#[tokio::test(start_paused = true)]
async fn repeated_subscribe_requests_share_one_read_and_response() {
    let cluster = TestCluster::new(2).await;
    let room = cluster.create_group(2, 2, cluster.user_owned_by(2), &[]).await;
    cluster.node(2).take_sent();
    cluster.node(2).node.reader().forget_room(room);
    cluster.store.stall_reads(true);
    let subscribe = |request_id| cluster.node(1).send(2, &PeerMessage::Subscribe { room, known: None, request_id, view: None });
    (0..5).for_each(|_| subscribe(7));
    tokio::time::sleep(std::time::Duration::from_millis(100)).await; // poll: paused time, until all requests have arrived
    cluster.store.stall_reads(false);
    tokio::time::sleep(std::time::Duration::from_millis(100)).await; // poll: until they are confirmed
    subscribe(8);
    tokio::time::sleep(std::time::Duration::from_millis(100)).await; // poll: a different request ID is a new request
    let confirmed: Vec<u64> = cluster
        .node(2)
        .take_sent()
        .into_iter()
        .filter_map(|(_, message)| if let PeerMessage::Subscribed { request_id, .. } = message { Some(request_id) } else { None })
        .collect();
    assert_eq!(confirmed, [7, 8]);
}
