//! A backlog in one node's output slows down the inputs that feed it, on every node.

use std::collections::BTreeSet;
use std::time::Duration;

use schema::client::{ClientEvent, RoomCommand, Typing};
use schema::error::RequestError;
use schema::peer::PeerMessage;
use schema::{ErrorCode, RoomId, UserId};
use store::sim::Fault;

use crate::support::{TestCluster, connection_id, header, post};

const LATE: Duration = Duration::from_secs(1);

/// Posts through node `entry` until a post is refused.
async fn flood(cluster: &TestCluster, entry: u64, user: UserId, room: RoomId) -> RequestError {
    let mut head = 1;
    for _ in 0..2_000 {
        match cluster.node(entry).submit(user, header(room, head), post("flood")).await.unwrap() {
            Ok(committed) => head = committed.seq,
            Err(refusal) => return refusal,
        }
    }
    panic!("no post was refused");
}

/// The nodes to which `sender` has sent a notice of this kind since the last call.
fn notified(cluster: &TestCluster, sender: u64, notice: &str) -> BTreeSet<u64> {
    let sent = cluster.node(sender).take_sent().into_iter();
    sent.filter(|(_, message)| matches!(message, PeerMessage::Notice { kind, .. } if kind == notice)).map(|(to, _)| to.0).collect()
}

/// Makes the runtime, which all nodes share, late by 100 ms in every turn.
async fn run_late(seconds: u64) {
    for _ in 0..10 * seconds {
        tokio::time::advance(Duration::from_millis(100)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn late_runtime_is_reported_only_to_peers_that_sent_work() {
    let cluster = TestCluster::new(4).await;
    let ada = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 2, ada, &[]).await;
    tokio::time::sleep(Duration::from_secs(40)).await; // poll: paused time, until no peer waits for the set-up
    run_late(10).await;
    assert!((1..=4).all(|node| notified(&cluster, node, "node.late").is_empty()));

    for _ in 0..10 {
        drop(cluster.node(1).submit(ada, header(room, 1), post("work")));
        run_late(1).await;
    }
    assert_eq!(notified(&cluster, 2, "node.late"), BTreeSet::from([1]));

    run_late(40).await;
    (1..=4).for_each(|node| drop(cluster.node(node).take_sent()));
    run_late(10).await;
    assert!((1..=4).all(|node| notified(&cluster, node, "node.late").is_empty()), "a notice is not work");
}

#[tokio::test(start_paused = true)]
async fn late_output_is_reported_only_to_owners_that_send_events() {
    let cluster = TestCluster::new(4).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(3));
    let room = cluster.create_group(1, 2, ada, &[bob]).await;
    cluster.node(3).attach(bob, 1, Vec::new()).await;
    cluster.node(3).set_output_delay(LATE);
    flood(&cluster, 1, ada, room).await;
    assert_eq!(notified(&cluster, 3, "node.pressure"), BTreeSet::from([2]));
}

#[tokio::test(start_paused = true)]
async fn late_output_refuses_posts_on_the_entry_node_the_owner_and_a_subscriber() {
    for late in 1..=3 {
        let cluster = TestCluster::new(3).await;
        let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(3));
        let room = cluster.create_group(1, 2, ada, &[bob]).await;
        cluster.node(3).attach(bob, 1, Vec::new()).await;
        cluster.node(late).set_output_delay(LATE);
        let refusal = flood(&cluster, 1, ada, room).await;
        assert_eq!(refusal.code, ErrorCode::Busy, "node {late}");
        assert!(refusal.retry_after_ms.is_some_and(|ms| ms >= 500), "{refusal:?}");

        cluster.node(1).execute(ada, header(room, 1), RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
        let removal = cluster.node(1).execute(ada, header(room, 1), RoomCommand::Kick { user: bob }).await.unwrap();
        cluster.node(3).wait_for_broadcast(room, removal.seq).await;

        cluster.node(late).set_output_delay(Duration::ZERO);
        tokio::time::sleep(Duration::from_millis(200)).await; // poll: paused time, during which the last report expires
        cluster.node(1).post(ada, room, removal.seq, "again").await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_subscriber_does_not_slow_down_other_rooms() {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let (shared, own) = (cluster.create_group(1, 1, ada, &[bob]).await, cluster.create_group(1, 1, ada, &[]).await);
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    cluster.node(2).set_output_delay(LATE);
    flood(&cluster, 1, ada, shared).await;
    for after in 1..300 {
        cluster.node(1).post(ada, own, after, "unaffected").await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn typing_gives_way_until_the_overload_ends() {
    let cluster = TestCluster::new(2).await;
    let (ada, node) = (cluster.user_owned_by(1), cluster.node(1));
    let room = cluster.create_group(1, 2, ada, &[]).await;
    let is_typing_forwarded = async || {
        node.node.handle_client_event(ada, connection_id(1), ClientEvent::Typing(Typing { room, on: true }));
        tokio::time::sleep(Duration::from_millis(200)).await; // poll: paused time, until the batch is sent
        node.take_sent().iter().any(|(_, message)| matches!(message, PeerMessage::Typing { .. }))
    };
    node.set_output_delay(LATE);
    flood(&cluster, 1, ada, room).await;
    assert!(!is_typing_forwarded().await);
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time
    assert!(is_typing_forwarded().await);
}

#[tokio::test(start_paused = true)]
async fn a_late_runtime_shows_in_health_but_refuses_no_single_post() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, ada, &[]).await;
    let node = &cluster.node(1).node;
    // Every turn of the runtime takes this long.
    for _ in 0..40 {
        tokio::time::advance(Duration::from_millis(400)).await;
    }
    assert!(node.check_delay().is_err() && node.is_overloaded());
    cluster.node(1).post(ada, room, 1, "accepted").await.unwrap();
    tokio::time::sleep(LATE).await; // poll: paused time
    assert!(node.check_delay().is_ok() && !node.is_overloaded());
}

/// Posts to one room after another for 60 turns of the runtime, each of which takes `turn`. A write takes `write_turns` of them. Returns
/// the refusals.
async fn post_at_pace(turn: Duration, write_turns: usize, posts_per_turn: usize) -> Vec<RequestError> {
    let cluster = TestCluster::new(1).await;
    let ada = cluster.user_owned_by(1);
    let mut rooms = Vec::new();
    for _ in 0..20 {
        rooms.push(cluster.create_group(1, 1, ada, &[]).await);
    }
    cluster.store.set_faults(|_| Fault::Slow);
    let mut rooms = rooms.iter().cycle();
    let mut responses = Vec::new();
    for number in 1..=60 {
        for room in rooms.by_ref().take(posts_per_turn) {
            responses.push(cluster.node(1).submit(ada, header(*room, 1), post("hello")));
        }
        if number % write_turns == 0 {
            cluster.store.release_all();
        }
        tokio::time::advance(turn).await;
    }
    responses.into_iter().filter_map(|mut response| response.try_recv().ok()?.err()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_late_runtime_refuses_posts_that_would_wait_for_seconds() {
    let refusals = post_at_pace(Duration::from_millis(400), 6, 8).await;
    assert!(refusals.len() > 100, "{} posts were refused", refusals.len());
    assert!(refusals.iter().all(|refusal| refusal.code == ErrorCode::Busy && refusal.retry_after_ms.is_some()), "{refusals:?}");
}

#[tokio::test(start_paused = true)]
async fn a_late_runtime_refuses_no_light_traffic() {
    let refusals = post_at_pace(Duration::from_millis(400), 2, 1).await;
    assert!(refusals.is_empty(), "{refusals:?}");
}
