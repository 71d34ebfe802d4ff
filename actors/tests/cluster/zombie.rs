//! An owner that keeps running with a stale table after its rooms moved, and a node that claims a table version that does not exist.

use cluster::NodeId;
use schema::ErrorCode;
use schema::client::RoomCommand;

use crate::support::{TestCluster, header, post};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stale_owner_acknowledges_nothing_and_its_request_commits_once() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(1), 1);
    // The new owner has fenced the slot by the time it responds.
    assert_eq!(cluster.node(2).post(bob, room, 1, "at the next owner").await.unwrap().seq, 2);
    let mut pending = cluster.node(1).submit(ada, header(room, 1), post("at the one before"));
    assert_eq!(cluster.node(3).post(bob, room, 2, "at a third").await.unwrap().seq, 3);
    assert!(pending.try_recv().is_err(), "the stale owner must not acknowledge");
    cluster.node(1).apply_table(&cluster.table.lock().clone());
    assert_eq!(pending.await.unwrap().expect("the request commits at the new owner").seq, 4);
    let seqs: Vec<_> = cluster.node(2).events(bob, room).await.iter().map(|event| event.seq).collect();
    assert_eq!(seqs, [1, 2, 3, 4]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fake_future_table_version_does_not_affect_other_nodes() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(2).fake_table_version(u64::MAX);
    let mut head = 1;
    for (n, user) in [(3, bob), (2, bob), (1, ada)] {
        head = cluster.node(n).post(user, room, head, "still here").await.unwrap().seq;
    }
    // All nodes still accept the next real table, whose version is lower.
    cluster.move_slots(3, |_, _| true);
    for (n, user) in [(1, ada), (2, bob), (3, ada)] {
        head = cluster.node(n).post(user, room, head, "after a move").await.unwrap().seq;
    }
    assert_eq!(head, 7);
}

#[tokio::test]
async fn stale_owner_rejects_nothing_permanently() {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(1), 1);
    assert_eq!(cluster.node(2).post(ada, room, 1, "at the next owner").await.unwrap().seq, 2);
    let react = || RoomCommand::React { target: 2, emoji: "+1".into(), on: true };
    assert_eq!(cluster.node(1).execute(ada, header(room, 1), react()).await.unwrap_err(), ErrorCode::Unavailable, "node 1 lacks the post");
    cluster.node(1).apply_table(&cluster.table.lock().clone());
    assert_eq!(cluster.node(1).execute(ada, header(room, 1), react()).await.unwrap().seq, 3);
}

#[tokio::test]
async fn owner_that_skipped_a_table_reads_the_events_it_missed() {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    assert_eq!(cluster.node(1).events(ada, room).await.len(), 1);
    cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(1), 1);
    assert_eq!(cluster.node(2).post(bob, room, 1, "at the next owner").await.unwrap().seq, 2);
    // Node 1 receives only the second of the two tables.
    cluster.move_slots(1, |_, _| true);
    assert_eq!(cluster.node(1).events(ada, room).await.len(), 2);
    assert_eq!(cluster.node(1).attach(bob, 2, Vec::new()).await.rooms[0].head, 2);
    cluster.node(1).wait_for_broadcast(room, 2).await;
}
