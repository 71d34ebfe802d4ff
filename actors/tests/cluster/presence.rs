//! Presence, online counts and read receipts stay correct while sessions and rooms move.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Presence, Read, Status, Watch};
use schema::record::{Marker, Table};
use schema::{ClientEvent, RoomId, ServerEvent, UserId};
use store::RecordsExt;
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestCluster, connection_id, user};

/// Longer than the offline delay.
const SETTLE_TIME: Duration = Duration::from_secs(60);

async fn settle() {
    tokio::time::sleep(SETTLE_TIME).await; // poll: paused time, until nothing happens any more
}

fn reports_status(event: &ServerEvent, subject: UserId, status: Status) -> bool {
    matches!(event, ServerEvent::Presence(presence) if presence.users.iter().any(|user| user.user == subject && user.status == status))
}

/// Connects Bob, whose session is on node 3, to `node`. Ann watches him from node 2.
async fn watch_bob(cluster: TestCluster, node: u64) -> (TestCluster, UserId) {
    let (ann, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(3));
    cluster.create_group(2, 2, ann, &[bob]).await;
    cluster.node(2).attach(ann, 1, Vec::new()).await;
    cluster.node(node).attach(bob, 1, Vec::new()).await;
    cluster.node(2).node.handle_client_event(ann, connection_id(1), ClientEvent::Watch(Watch { id: 9, users: vec![bob] }));
    cluster.node(2).wait_for_event(1, |event| reports_status(event, bob, Status::Online).then_some(())).await;
    (cluster, bob)
}

fn times_offline(cluster: &TestCluster, subject: UserId) -> usize {
    cluster.node(2).count_commands(
        |command| matches!(command, WorkerCommand::Send { event, .. } if reports_status(event.event(), subject, Status::Offline)),
    )
}

#[tokio::test(start_paused = true)]
async fn user_stays_online_while_the_session_moves() {
    let (cluster, bob) = watch_bob(TestCluster::new(3).await, 1).await;
    settle().await;
    let before = times_offline(&cluster, bob);
    for to in [1, 2, 3, 2] {
        cluster.move_slots(to, |slot, _| slot == cluster.session_slot(bob));
        settle().await;
    }
    // The new session owner gets the table last.
    cluster.move_slots_without_notifying(1, |slot, _| slot == cluster.session_slot(bob), 1);
    tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time, while only the other nodes have the table
    cluster.move_slots(1, |_, _| false);
    settle().await;
    cluster.node(1).node.handle_client_event(bob, connection_id(1), ClientEvent::Presence(Presence { id: 3, status: Status::Busy }));
    cluster.node(2).wait_for_event(1, |event| reports_status(event, bob, Status::Busy).then_some(())).await;
    assert_eq!(times_offline(&cluster, bob), before);
}

#[tokio::test(start_paused = true)]
async fn user_lost_with_the_session_owner_goes_offline() {
    for successor in [1, 2] {
        let (mut cluster, bob) = watch_bob(TestCluster::new(3).await, 3).await;
        let (before, ann) = (times_offline(&cluster, bob), cluster.user_owned_by(2));
        cluster.fail_over(3, successor);
        // The watcher joins another room meanwhile, while Bob's rooms are unknown.
        cluster.create_group(2, 2, ann, &[]).await;
        settle().await;
        assert_eq!(times_offline(&cluster, bob), before + 1, "the new session owner is node {successor}");
    }
}

#[tokio::test(start_paused = true)]
async fn second_move_does_not_extend_the_offline_delay() {
    let (mut cluster, bob) = watch_bob(TestCluster::new(3).await, 3).await;
    let before = times_offline(&cluster, bob);
    cluster.fail_over(3, 1);
    tokio::time::sleep(Duration::from_secs(15)).await; // poll: paused time, within the reconnect window
    cluster.move_slots(2, |slot, _| slot == cluster.session_slot(bob));
    tokio::time::sleep(Duration::from_secs(4)).await; // poll: still within the window
    assert_eq!(times_offline(&cluster, bob), before);
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: 21 s in all
    assert_eq!(times_offline(&cluster, bob), before + 1);
}

#[tokio::test(start_paused = true)]
async fn remote_watch_reports_the_real_status_first() {
    let (cluster, bob) = watch_bob(TestCluster::new(3).await, 1).await;
    assert_eq!(times_offline(&cluster, bob), 0);
    let (cluster, bob) = watch_bob(TestCluster::without_offline_delay(3).await, 1).await;
    cluster.node(1).node.detach(bob, connection_id(1));
    settle().await;
    let (before, ann) = (times_offline(&cluster, bob), cluster.user_owned_by(2));
    assert_eq!(before, 1);
    cluster.node(2).node.handle_client_event(ann, connection_id(1), ClientEvent::Watch(Watch { id: 10, users: Vec::new() }));
    cluster.node(2).node.handle_client_event(ann, connection_id(1), ClientEvent::Watch(Watch { id: 11, users: vec![bob] }));
    settle().await;
    assert_eq!(times_offline(&cluster, bob), before + 1);
}

#[tokio::test(start_paused = true)]
async fn disconnect_during_a_session_move_is_reported_as_offline() {
    let (cluster, bob) = watch_bob(TestCluster::without_offline_delay(3).await, 1).await;
    settle().await;
    let before = times_offline(&cluster, bob);
    // The new session owner lacks the table, so the attach request is retried.
    cluster.move_slots_without_notifying(2, |slot, _| slot == cluster.session_slot(bob), 2);
    cluster.node(1).wait_for_attach_request(bob, 2).await;
    cluster.node(1).node.detach(bob, connection_id(1));
    cluster.move_slots(2, |_, _| false);
    settle().await;
    assert_eq!(times_offline(&cluster, bob), before + 1);
}

#[tokio::test(start_paused = true)]
async fn online_count_stays_correct_while_slots_move() {
    let cluster = TestCluster::without_offline_delay(3).await;
    let users: Vec<_> = (1..=3).map(|n| cluster.user_owned_by(n)).collect();
    let room = cluster.create_group(1, 1, users[0], &users).await;
    for (n, user) in (1..=3).zip(&users) {
        cluster.node(n).attach(*user, 1, Vec::new()).await;
    }
    settle().await;
    let before = online_counts(&cluster, room).len();
    // Each second move keeps the owner and changes only the grant.
    for to in [2, 2, 3, 3, 1, 1] {
        cluster.move_slots(to, |slot, _| users.iter().any(|user| cluster.session_slot(*user) == slot));
        settle().await;
    }
    // The room moves too, so its new owner must collect all counts.
    for to in [2, 3, 1] {
        cluster.move_slots(to, |_, _| true);
        settle().await;
    }
    let sent = online_counts(&cluster, room).split_off(before);
    assert!(sent.iter().all(|count| *count == 3), "no intermediate count may be sent: {sent:?}");
    cluster.node(3).node.detach(users[2], connection_id(1));
    settle().await;
    assert_eq!(online_counts(&cluster, room).last(), Some(&2));
}

/// The online counts sent to node 1's connections.
fn online_counts(cluster: &TestCluster, room: RoomId) -> Vec<u32> {
    let counts = std::cell::RefCell::new(Vec::new());
    cluster.node(1).count_commands(|command| match command {
        WorkerCommand::Ephemeral { room: id, event, .. } if *id == room => {
            if let ServerEvent::Online(online) = event.event() {
                counts.borrow_mut().push(online.count);
            }
            false
        }
        _ => false,
    });
    counts.into_inner()
}

#[tokio::test(start_paused = true)]
async fn initial_sync_has_the_online_count_on_every_node() {
    let cluster = TestCluster::new(3).await;
    let users: Vec<_> = (1..=3).map(|n| cluster.user_owned_by(n)).collect();
    cluster.create_group(1, 1, users[0], &users).await;
    for (n, user) in (1..=3).zip(&users) {
        cluster.node(n).attach(*user, 1, Vec::new()).await;
    }
    settle().await;
    for n in 1..=3 {
        assert_eq!(cluster.node(n).attach(users[0], 2, Vec::new()).await.rooms[0].online, 3, "node {n}");
    }
}

#[tokio::test(start_paused = true)]
async fn read_receipt_survives_a_concurrent_room_move() {
    let cluster = TestCluster::new(2).await;
    let (ann, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(1));
    let bob = (1..=u8::MAX)
        .map(crate::support::user)
        .find(|user| *user != bob && cluster.owner(cluster.session_slot(*user)) == NodeId(1))
        .unwrap();
    let room = cluster.create_group(1, 1, ann, &[bob]).await;
    cluster.node(1).attach(ann, 1, Vec::new()).await;
    cluster.node(1).attach(bob, 2, Vec::new()).await;
    let seq = cluster.node(1).post(ann, room, 1, "read").await.unwrap().seq;
    settle().await;
    cluster.node(1).node.handle_client_event(bob, connection_id(2), ClientEvent::Read(Read { id: 4, room, seq, ordinal: 1 }));
    cluster.node(1).wait_for_event(2, |event| matches!(event, ServerEvent::Ok(done) if done.id == 4).then_some(())).await;
    cluster.move_slots(2, |slot, _| slot == cluster::slot_of(cluster::Kind::Room, room.as_bytes(), crate::support::SLOTS));
    let delivered = cluster.node(1).wait_for_ephemeral(room, |event| match event {
        ServerEvent::Read(read) => read.marks.iter().any(|mark| mark.user == bob && mark.seq == seq).then_some(()),
        _ => None,
    });
    tokio::time::timeout(SETTLE_TIME, delivered).await.expect("the author sees that it was read");
}

/// Bob, whose session is on node 2, sets a read marker through `at_node`. The store does not accept it.
async fn with_unsaved_marker(at_node: u64) -> (TestCluster, UserId, RoomId, u64) {
    let cluster = TestCluster::new(2).await;
    let (ann, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ann, &[bob]).await;
    let seq = cluster.node(1).post(ann, room, 1, "read").await.unwrap().seq;
    cluster.node(at_node).attach(bob, 1, Vec::new()).await;
    let is_marker = |op: &Op| matches!(op, Op::PutMax { key, .. } if key.table == Table::Markers);
    cluster.store.set_faults(move |op| if is_marker(op) { Fault::Dropped } else { Fault::None });
    cluster.node(at_node).node.handle_client_event(bob, connection_id(1), ClientEvent::Read(Read { id: 4, room, seq, ordinal: 1 }));
    cluster.node(at_node).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(done) if done.id == 4).then_some(())).await;
    (cluster, bob, room, seq)
}

#[tokio::test(start_paused = true)]
async fn unsaved_receipt_is_readable_on_every_node() {
    let (cluster, bob, room, seq) = with_unsaved_marker(1).await;
    tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time, until the receipt reaches the room's owner
    for n in 1..=2 {
        let receipts = cluster.node(n).node.receipts(bob, room, None, 10).await.unwrap();
        assert_eq!(receipts.iter().map(|receipt| (receipt.user, receipt.seq)).collect::<Vec<_>>(), [(bob, seq)], "node {n}");
    }
}

#[tokio::test(start_paused = true)]
async fn typing_notice_ends_when_the_rooms_owner_fails() {
    let mut cluster = TestCluster::new(3).await;
    let (ann, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let typing = |count| move |event: &ServerEvent| matches!(event, ServerEvent::Typing(typing) if typing.count == count).then_some(());
    let room = cluster.create_group(1, 1, ann, &[bob]).await;
    cluster.node(1).attach(ann, 1, Vec::new()).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    cluster.node(1).node.handle_client_event(ann, connection_id(1), ClientEvent::Typing(schema::client::Typing { room, on: true }));
    cluster.node(2).wait_for_ephemeral(room, typing(1)).await;
    cluster.fail_over(1, 3);
    tokio::time::timeout(SETTLE_TIME, cluster.node(2).wait_for_ephemeral(room, typing(0))).await.expect("the typing notice ends");
}

#[tokio::test(start_paused = true)]
async fn unsaved_marker_survives_a_session_owner_failure() {
    let (mut cluster, bob, _, seq) = with_unsaved_marker(1).await;
    // The marker cannot have reached the store.
    cluster.fail_over(2, 1);
    settle().await;
    assert_eq!(cluster.node(1).attach(bob, 2, Vec::new()).await.rooms[0].read_seq, seq);
}

#[tokio::test(start_paused = true)]
async fn unsaved_marker_is_saved_after_its_session_moves() {
    let (cluster, bob, room, seq) = with_unsaved_marker(1).await;
    cluster.move_slots(1, |slot, _| slot == cluster.session_slot(bob));
    settle().await;
    cluster.store.set_faults(|_| Fault::None);
    settle().await;
    let saved = cluster.store.fetch::<Marker>(Marker::key_of(bob, room)).await.unwrap();
    assert_eq!(saved.map(|(marker, _)| marker.seq), Some(seq));
}

#[tokio::test(start_paused = true)]
async fn new_session_owner_learns_a_marker_once_it_is_saved() {
    let (cluster, bob, _, seq) = with_unsaved_marker(2).await;
    let links = [(NodeId(1), NodeId(2)), (NodeId(2), NodeId(1))];
    links.into_iter().for_each(|(from, to)| cluster.net.cut(from, to));
    cluster.move_slots(1, |slot, _| slot == cluster.session_slot(bob));
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, longer than the handover timeout
    assert_eq!(cluster.node(1).attach(bob, 2, Vec::new()).await.rooms[0].read_seq, 0, "the marker is not available yet");
    links.into_iter().for_each(|(from, to)| cluster.net.heal(from, to));
    settle().await;
    cluster.store.set_faults(|_| Fault::None);
    let delivered = cluster.node(1).wait_for_event(2, |event| match event {
        ServerEvent::Read(read) => read.marks.iter().any(|mark| mark.user == bob && mark.seq == seq).then_some(()),
        _ => None,
    });
    tokio::time::timeout(SETTLE_TIME, delivered).await.expect("the other device receives the marker");
}

#[tokio::test(start_paused = true)]
async fn mention_during_a_partition_is_delivered_afterwards() {
    let cluster = TestCluster::new(3).await;
    let (ann, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(3));
    let room = cluster.create_group(2, 2, ann, &[bob]).await;
    cluster.node(1).attach(bob, 1, Vec::new()).await;
    settle().await;
    let links = [(NodeId(1), NodeId(3)), (NodeId(3), NodeId(1))];
    links.into_iter().for_each(|(from, to)| cluster.net.cut(from, to));
    tokio::time::sleep(Duration::from_secs(4)).await; // poll: paused time, until both nodes detect the partition
    cluster.node(2).post(ann, room, 1, &format!("<@{bob}>")).await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time, until the mention reaches the session
    links.into_iter().for_each(|(from, to)| cluster.net.heal(from, to));
    let mention = cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Notify(notify) if notify.seq == 2).then_some(()));
    tokio::time::timeout(SETTLE_TIME, mention).await.expect("the mention is delivered");
}

#[tokio::test(start_paused = true)]
async fn statuses_that_change_together_share_a_frame() {
    let cluster = TestCluster::new(2).await;
    let ann = cluster.user_owned_by(1);
    let others = (1..=u8::MAX).map(user).filter(|other| cluster.owner(cluster.session_slot(*other)) == NodeId(2));
    let others: Vec<UserId> = others.take(30).collect();
    cluster.create_group(1, 1, ann, &others).await;
    cluster.node(1).attach(ann, 1, Vec::new()).await;
    for (connection, other) in (1..).zip(&others) {
        cluster.node(2).attach(*other, connection, Vec::new()).await;
    }
    settle().await;
    let all_are = async |status| {
        for other in &others {
            cluster.node(1).wait_for_event(1, |event| reports_status(event, *other, status).then_some(())).await;
        }
    };

    let before = cluster.node(2).link_message_count();
    cluster.node(1).node.handle_client_event(ann, connection_id(1), ClientEvent::Watch(Watch { id: 9, users: others.clone() }));
    all_are(Status::Online).await;
    for (connection, other) in (1..).zip(&others) {
        let busy = ClientEvent::Presence(Presence { id: 3, status: Status::Busy });
        cluster.node(2).node.handle_client_event(*other, connection_id(connection), busy);
    }
    all_are(Status::Busy).await;
    let frames = cluster.node(2).link_message_count() - before;
    assert!(frames <= 10, "{frames} frames for 60 statuses");
}

#[tokio::test(start_paused = true)]
async fn watcher_on_another_node_gets_the_last_seen_time() {
    let (cluster, bob) = watch_bob(TestCluster::new(3).await, 1).await;
    cluster.node(1).node.detach(bob, connection_id(1));
    settle().await;
    let last_seen = cluster.node(2).find_all(|command| match command {
        WorkerCommand::Send { event, .. } => match event.event() {
            ServerEvent::Presence(presence) => presence.users.first().map(|user| (user.status, user.last_seen.is_some())),
            _ => None,
        },
        _ => None,
    });
    assert_eq!(last_seen.last(), Some(&(Status::Offline, true)));
}
