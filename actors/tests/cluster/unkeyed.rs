//! A request whose caller sent no key stores none, and still takes effect once when its entry node resends it.

use std::time::Duration;

use cluster::NodeId;
use schema::UserId;
use schema::client::RoomCommand;
use schema::record::RequestKey;
use store::Records;

use crate::support::{TestCluster, post, user};

/// More than a new owner loads, so that it has to search history.
const LATER_POSTS: u64 = 150;
/// More than a new owner loads and then searches for a non-member.
const BEYOND_NON_MEMBER_SEARCH: u64 = 1_300;

#[tokio::test(start_paused = true)]
async fn a_reply_that_is_lost_across_a_takeover_causes_no_duplicate() {
    for (later_posts, is_subscribed) in [(0, false), (LATER_POSTS, false), (LATER_POSTS, true)] {
        let mut cluster = TestCluster::new(3).await;
        let room = cluster.create_group(2, 2, user(1), &[]).await;
        if is_subscribed {
            cluster.node(1).attach(user(1), 1, Vec::new()).await;
        }
        let header = cluster.node(1).node.unkeyed_header(room, &post("once")).await;
        cluster.net.cut(NodeId(2), NodeId(1));
        let mut response = cluster.node(1).submit(user(1), header, post("once"));
        tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time
        assert_eq!(cluster.node(2).node.head(room).await, Ok(2));
        for after in 2..2 + later_posts {
            cluster.node(2).post(user(1), room, after, "later").await.unwrap();
        }
        cluster.node(2).node.flush().await.unwrap();
        assert!(response.try_recv().is_err(), "the reply is lost");

        cluster.fail_over(2, 3);
        assert_eq!(response.await.unwrap().unwrap().seq, 2);
        assert_eq!(cluster.node(3).node.head(room).await, Ok(2 + later_posts));
        assert_eq!(cluster.store.get(RequestKey::key_of(room, user(1), header.cmid)).await.unwrap(), None);
    }
}

#[tokio::test(start_paused = true)]
async fn a_non_members_request_is_found_beyond_the_short_search_range() {
    for (sender, command, stores_key) in [(UserId::SYSTEM, post("once"), false), (user(2), RoomCommand::Leave, true)] {
        let mut cluster = TestCluster::new(3).await;
        let room = cluster.create_group(2, 2, user(1), &[user(2)]).await;
        let header = cluster.node(1).node.unkeyed_header(room, &command).await;
        let seq = cluster.node(1).execute(sender, header, command.clone()).await.unwrap().seq;
        for after in seq..seq + BEYOND_NON_MEMBER_SEARCH {
            cluster.node(2).post(user(1), room, after, "later").await.unwrap();
        }
        cluster.node(2).node.flush().await.unwrap();

        cluster.fail_over(2, 3);
        assert_eq!(cluster.node(1).execute(sender, header, command).await.unwrap().seq, seq);
        assert_eq!(cluster.store.get(RequestKey::key_of(room, sender, header.cmid)).await.unwrap().is_some(), stores_key);
    }
}

#[tokio::test(start_paused = true)]
async fn a_join_stores_no_key_and_its_resend_adds_no_event() {
    let mut cluster = TestCluster::new(3).await;
    let room = cluster.create_group(2, 2, user(1), &[]).await;
    let header = cluster.node(1).node.unkeyed_header(room, &RoomCommand::Join).await;
    assert_eq!(cluster.node(1).execute(user(1), header, RoomCommand::Join).await.unwrap().seq, 2);
    cluster.node(2).node.flush().await.unwrap();

    cluster.fail_over(2, 3);
    assert_eq!(cluster.node(1).execute(user(1), header, RoomCommand::Join).await.unwrap().seq, 2);
    assert_eq!(cluster.store.get(RequestKey::key_of(room, user(1), header.cmid)).await.unwrap(), None);
}

#[tokio::test(start_paused = true)]
async fn a_request_during_a_failover_falls_back_to_a_stored_key() {
    let mut cluster = TestCluster::new(3).await;
    let room = cluster.create_group(2, 2, user(1), &[]).await;
    cluster.crash(2);
    let header = cluster.node(1).node.unkeyed_header(room, &post("once")).await;
    let response = cluster.node(1).submit(user(1), header, post("once"));
    cluster.reassign_slots(3, 2);
    assert_eq!(response.await.unwrap().unwrap().seq, 2);
    cluster.node(3).node.flush().await.unwrap();
    assert!(cluster.store.get(RequestKey::key_of(room, user(1), header.cmid)).await.unwrap().is_some());
}
