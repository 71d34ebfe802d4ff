//! Rooms and sessions move by handover or failover, and no client sees an error.

use std::time::Duration;

use schema::client::Read;
use schema::peer::PeerMessage;
use schema::{ClientEvent, ServerEvent};

use crate::support::{TestCluster, connection_id, header, post};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moved_room_continues_without_gaps_on_every_node() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    let mut head = 1;
    for round in 0..6 {
        for (n, user) in [(1, ada), (2, bob), (3, bob)] {
            head = cluster.node(n).post(user, room, head, &format!("{round} at {n}")).await.unwrap().seq;
        }
        let owner = round % 3 + 1;
        cluster.move_slots(owner, |_, _| true);
    }
    assert_eq!(head, 19);
    for n in [1, 2] {
        assert_eq!(cluster.node(n).wait_for_broadcast(room, head).await.len() as u64, head - 1, "node {n}");
    }
    assert_eq!(cluster.node(3).events(ada, room).await.len() as u64, head);
}

#[tokio::test(start_paused = true)]
async fn handed_over_room_accepts_a_post_without_store_reads() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    cluster.node(1).post(ada, room, 1, "here").await.unwrap();
    cluster.node(1).node.flush().await.unwrap();
    cluster.move_slots(2, |_, _| true);
    cluster.node(1).wait_for_sent(|to, message| to.0 == 2 && matches!(message, PeerMessage::RoomHandover { .. })).await;
    // This read waits until node 2 serves the room.
    assert_eq!(cluster.node(2).events(ada, room).await.len(), 2);
    cluster.store.fail_reads(usize::MAX);
    assert_eq!(cluster.node(1).post(ada, room, 2, "there").await.map(|committed| committed.seq), Ok(3));
}

#[tokio::test(start_paused = true)]
async fn a_handover_does_not_wait_for_the_append_gap_and_commits_its_posts_once() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    let bob = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    let gap_ms = 60_000;
    let gap = Duration::from_millis(gap_ms.into());
    cluster.nodes.iter().for_each(|node| node.node.set_append_gap_ms(gap_ms..=gap_ms));
    let started = tokio::time::Instant::now();
    cluster.node(1).post(ada, room, 1, "starts the gap").await.unwrap();
    let mut waiting = cluster.node(2).submit(bob, header(room, 2), post("waits"));
    tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time
    assert!(waiting.try_recv().is_err());

    cluster.node(1).node.flush().await.unwrap();
    cluster.move_slots(2, |_, _| true);
    assert_eq!(waiting.await.unwrap().unwrap().seq, 3);
    assert!(started.elapsed() < gap / 10, "{:?}", started.elapsed());
    // The old owner's timer fires meanwhile.
    tokio::time::sleep(gap).await; // poll: paused time
    assert_eq!(cluster.node(1).events(ada, room).await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_in_flight_during_a_move_commit_exactly_once() {
    let cluster = TestCluster::new(3).await;
    let ada = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    cluster.node(2).attach(ada, 1, Vec::new()).await;
    let mut receivers = Vec::new();
    for n in 0..300 {
        receivers.push(cluster.node(2).submit(ada, header(room, 1), post(&n.to_string())));
        if n % 50 == 25 {
            cluster.move_slots(if n % 100 == 25 { 3 } else { 1 }, |_, _| true);
        }
        tokio::task::yield_now().await;
    }
    let mut seqs = Vec::new();
    for receiver in receivers {
        seqs.push(receiver.await.expect("answered").expect("no client sees an error").seq);
    }
    seqs.sort_unstable();
    assert!(seqs.iter().copied().eq(2..=301), "each once: {seqs:?}");
    cluster.node(2).wait_for_broadcast(room, 301).await;
}

/// An activation that reads missed events must not wait for its successor.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn room_survives_moves_that_are_faster_than_its_load() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    for n in [1, 2] {
        cluster.node(n).attach(ada, 1, Vec::new()).await;
    }
    let mut head = 1;
    for round in 0..20 {
        for n in 0..60 {
            cluster.move_slots(n % 2 + 1, |_, _| true);
            for _ in 0..n % 7 {
                tokio::task::yield_now().await;
            }
        }
        head = cluster.node(round % 2 + 1).post(ada, room, head, &round.to_string()).await.expect("no client sees an error").seq;
    }
    assert_eq!(cluster.node(2).events(ada, room).await.len() as u64, head);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_survive_a_node_failure() {
    let mut cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(3, 3, ada, &[bob]).await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    let mut head = 1;
    for n in 0..10 {
        head = cluster.node(1).post(ada, room, head, &n.to_string()).await.unwrap().seq;
    }
    cluster.fail_over(3, 2);
    let after = cluster.node(1).post(ada, room, head, "and on").await.unwrap();
    assert_eq!(after.seq, head + 1);
    for n in [1, 2] {
        assert_eq!(cluster.node(n).wait_for_broadcast(room, after.seq).await.len() as u64, after.seq - 1);
        assert_eq!(cluster.node(n).events(bob, room).await.len() as u64, after.seq);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_owner_broadcasts_missed_events_that_were_already_projected() {
    let mut cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    cluster.node(1).post(ada, room, 1, "heard").await.unwrap();
    cluster.node(2).wait_for_broadcast(room, 2).await;
    let (one, two) = (cluster.node(1).id, cluster.node(2).id);
    cluster.net.cut(one, two);
    cluster.node(1).post(ada, room, 2, "not heard").await.unwrap();
    cluster.node(1).node.flush().await.unwrap();
    cluster.fail_over(1, 2);
    assert_eq!(cluster.node(2).wait_for_broadcast(room, 3).await.len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moved_session_keeps_its_connections() {
    let cluster = TestCluster::new(3).await;
    let user = cluster.user_owned_by(3);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    cluster.node(2).attach(user, 2, Vec::new()).await;
    cluster.node(1).post(user, room, 1, "one").await.unwrap();
    cluster.node(1).wait_for_broadcast(room, 2).await;
    cluster.move_slots(2, |_, owner| owner == cluster.node(3).id);
    let invited = cluster.create_group(1, 1, user, &[]).await;
    for (n, connection) in [(1, 1), (2, 2)] {
        let entered = |event: &ServerEvent| matches!(event, ServerEvent::Room(state) if state.room == invited).then_some(());
        cluster.node(n).wait_for_event(connection, entered).await;
    }
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Read(Read { id: 4, room, seq: 2, ordinal: 1 }));
    let has_marker = |event: &ServerEvent| matches!(event, ServerEvent::Read(read) if read.marks[0].seq == 2).then_some(());
    cluster.node(2).wait_for_event(2, has_marker).await;
}

#[tokio::test(start_paused = true)]
async fn markers_and_rooms_move_with_the_session_without_lookups() {
    let cluster = TestCluster::new(3).await;
    let user = cluster.user_owned_by(3);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the new links are quiet
    cluster.node(1).post(user, room, 1, "one").await.unwrap();
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Read(Read { id: 4, room, seq: 2, ordinal: 1 }));
    cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(done) if done.id == 4).then_some(())).await;
    for to in [2, 3] {
        cluster.move_slots(to, |slot, _| slot == cluster.session_slot(user));
        let ready = cluster.node(1).attach(user, to as u32, Vec::new()).await;
        assert_eq!(ready.rooms.iter().map(|state| (state.room, state.read_seq)).collect::<Vec<_>>(), [(room, 2)]);
    }
    assert!(!cluster.node(2).has_looked_up_memberships(user), "the new owner looked up the user's memberships");
}
