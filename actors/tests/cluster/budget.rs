//! A room's budget for viewers, enforced by its owner for requests from any node.

use schema::access::{RoomAccess, ViewerBudget, ViewerPolicy, ViewerSettings};
use schema::client::RoomCommand;
use schema::error::Reason;
use schema::{ErrorCode, RoomId};

use crate::support::{TestCluster, TestNode, header, post, user};

const OPEN: RoomAccess = RoomAccess { viewers: ViewerPolicy::Anyone, post: true, react: true };
const BUDGET: ViewerBudget = ViewerBudget { messages_per_second: 1, bytes_per_second: 2_000 };
const SETTINGS: ViewerSettings = ViewerSettings { budget: Some(BUDGET), show_custom: true, show_attachments: false };

async fn open_with_budget(node: &TestNode, room: RoomId) {
    let request = header(room, 0);
    node.node.reader().stage_viewer_settings(room, request.cmid, SETTINGS).await.unwrap();
    node.execute(user(1), request, RoomCommand::SetAccess(OPEN)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_budget_refuses_only_new_messages_of_viewers_also_after_a_failover() {
    let mut cluster = TestCluster::new(3).await;
    let room = cluster.create_group(1, 1, user(1), &[user(2)]).await;
    open_with_budget(cluster.node(2), room).await;
    for viewer in [user(10), user(11)] {
        let (node, first) = (cluster.node(3), header(room, 0));
        let target = node.execute(viewer, first, post("first")).await.unwrap().seq;
        for command in [post("second"), RoomCommand::Edit { target, text: "edited".into() }] {
            let refusal = node.submit(viewer, header(room, 0), command).await.unwrap().unwrap_err();
            assert_eq!(refusal.reason, Some(Reason::OverBudget));
            assert!(refusal.retry_after_ms.is_some_and(|ms| ms > 0));
        }
        assert_eq!(node.execute(viewer, first, post("first")).await.unwrap().seq, target, "a retry is acknowledged");
        assert_eq!(node.post(user(12), room, 0, &"x".repeat(4_000)).await.map(drop), Err(ErrorCode::TooLong));
        for _ in 0..3 {
            node.post(user(2), room, 0, &"x".repeat(4_000)).await.unwrap();
        }
        node.execute(viewer, header(room, 0), RoomCommand::React { target, emoji: "👍".into(), on: true }).await.unwrap();
        node.execute(viewer, header(room, 0), RoomCommand::Delete { target, reason: None }).await.unwrap();
        if viewer == user(10) {
            cluster.fail_over(1, 2);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_viewer_over_the_reaction_limit_can_still_withdraw_one() {
    let cluster = TestCluster::new(2).await;
    let room = cluster.create_group(1, 1, user(1), &[]).await;
    let node = cluster.node(1);
    open_with_budget(node, room).await;
    let target = node.post(user(1), room, 0, "goal").await.unwrap().seq;
    let react = async |on| node.execute(user(10), header(room, 0), RoomCommand::React { target, emoji: "👍".into(), on }).await.map(drop);
    let mut admitted = 0;
    while admitted < 100 && react(true).await.is_ok() {
        admitted += 1;
    }
    assert!((10..20).contains(&admitted), "{admitted}");
    assert_eq!(react(false).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn settings_last_until_the_next_save_even_if_it_has_none() {
    let cluster = TestCluster::new(2).await;
    let room = cluster.create_group(1, 1, user(1), &[]).await;
    open_with_budget(cluster.node(1), room).await;
    let reader = cluster.node(2).node.reader();
    let unsubmitted = header(room, 0).cmid;
    reader.stage_viewer_settings(room, unsubmitted, ViewerSettings::default()).await.unwrap();
    assert_eq!(reader.stage_viewer_settings(room, unsubmitted, SETTINGS).await.unwrap_err().code, ErrorCode::IdConflict);
    assert_eq!(reader.access_settings(room).await.unwrap(), (OPEN, Some(SETTINGS)));

    // A released caller submits the command without storing settings.
    cluster.node(1).set_access(user(1), room, OPEN).await.unwrap();
    assert_eq!(reader.access_settings(room).await.unwrap(), (OPEN, None));
    for _ in 0..3 {
        cluster.node(2).post(user(10), room, 0, "unlimited").await.unwrap();
    }
}
