//! A room behaves the same for its members whichever node owns it.

use actors::worker_queue::WorkerCommand;
use actors::{Destination, Submission};
use cluster::{Kind, slot_of};
use schema::client::RoomCommand;
use schema::peer::{PeerMessage, UserChange};
use schema::record::{RoomRow, Watermark};
use schema::{ErrorCode, ServerEvent};
use store::{Records, RecordsExt, Write};

use crate::support::{SLOTS, TestCluster, connection_id, header, post};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_on_three_nodes_share_one_room() {
    let cluster = TestCluster::new(3).await;
    let users: Vec<_> = (1..=3).map(|n| cluster.user_owned_by(n)).collect();
    let room = cluster.create_group(2, 1, users[0], &users).await;
    for (n, user) in (1..=3).zip(&users) {
        let ready = cluster.node(n).attach(*user, 1, Vec::new()).await;
        assert_eq!(ready.rooms.iter().map(|state| (state.room, state.head)).collect::<Vec<_>>(), [(room, 1)], "node {n}");
    }
    for (n, user) in (1..=3).zip(&users) {
        let committed = cluster.node(n).post(*user, room, n, &format!("from node {n}")).await.unwrap();
        assert_eq!((committed.seq, committed.ordinal), (n + 1, n));
    }
    for n in 1..=3 {
        let broadcast = cluster.node(n).wait_for_broadcast(room, 4).await;
        assert_eq!(broadcast.len(), 3, "node {n}");
        assert_eq!(cluster.node(n).events(users[0], room).await.len(), 4, "node {n} reads the owner's unprojected events");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn remote_sender_gets_its_acknowledgement_and_the_event() {
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(2).attach(user, 7, Vec::new()).await;
    let reply = Destination::Connection { connection: connection_id(7), id: 5 };
    cluster.node(2).node.submit([Submission { user, header: header(room, 1), command: post("hello"), destination: reply }]);
    let seq = cluster
        .node(2)
        .wait_for_event(7, |event| if let ServerEvent::Ok(done) = event { done.seq.filter(|_| done.id == 5) } else { None })
        .await;
    assert_eq!(seq, 2);
    cluster.node(2).wait_for_broadcast(room, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_without_subscribers_gets_the_view_from_the_owner() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    let slot = slot_of(Kind::Room, room.as_bytes(), SLOTS);
    while cluster.store.fetch::<Watermark>(Watermark::key_of(slot)).await.unwrap().is_none() {
        tokio::task::yield_now().await;
    }
    cluster.store.put_many(vec![Write::delete(RoomRow::key_of(room), u64::MAX)]).await.unwrap();
    assert_eq!(cluster.node(2).try_events(ada, room).await.map(|events| events.len()), Ok(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn non_member_cannot_post_or_read_on_any_node() {
    let cluster = TestCluster::new(2).await;
    let (ada, eve) = (cluster.user_owned_by(1), crate::support::user(200));
    let room = cluster.create_group(1, 1, ada, &[]).await;
    for n in [1, 2] {
        assert_eq!(cluster.node(n).post(eve, room, 1, "let me in").await, Err(ErrorCode::NotFound));
        assert_eq!(cluster.node(n).try_events(eve, room).await, Err(ErrorCode::NotFound));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_retried_through_another_node_commits_once() {
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, user, &[]).await;
    let header = header(room, 1);
    let first = cluster.node(2).execute(user, header, post("once")).await.unwrap();
    assert_eq!(cluster.node(1).execute(user, header, post("once")).await.unwrap(), first);
    assert_eq!(cluster.node(2).events(user, room).await.len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_missed_during_a_link_break_are_delivered_afterwards() {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    cluster.node(1).post(ada, room, 1, "before").await.unwrap();
    cluster.node(2).wait_for_broadcast(room, 2).await;
    cluster.net.break_between(cluster.node(1).id, cluster.node(2).id);
    for n in 0..20 {
        cluster.node(1).post(ada, room, 2 + n, "meanwhile").await.unwrap();
    }
    assert_eq!(cluster.node(2).wait_for_broadcast(room, 22).await.len(), 21);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_member_stays_subscribed_until_the_removal_arrives() {
    // The session learns of the removal first, on the connection's node or on a third one.
    for session_owner in [2, 3] {
        let cluster = TestCluster::new(3).await;
        let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(session_owner));
        let (room, entry) = (cluster.create_group(1, 1, ada, &[bob]).await, cluster.node(3));
        entry.attach(bob, 1, Vec::new()).await;
        let left = PeerMessage::Changed { user: bob, room, seq: 2, change: UserChange::Left };
        cluster.node(1).send(session_owner, &left);
        // The session handles this after the removal.
        let next = cluster.create_group(1, 1, ada, &[bob]).await;
        entry.wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == next).then_some(())).await;
        assert_eq!(entry.count_commands(|command| matches!(command, WorkerCommand::Leave { .. })), 0);

        cluster.node(1).execute(ada, header(room, 1), RoomCommand::Kick { user: bob }).await.unwrap();
        entry.wait_for(|command| matches!(command, WorkerCommand::Batch { removed: Some(user), .. } if *user == bob).then_some(())).await;
    }
}
