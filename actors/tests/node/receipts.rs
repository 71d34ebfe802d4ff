//! Receipts go to the authors they concern.

use std::sync::Arc;

use actors::worker_queue::{RoutedReceipts, WorkerCommand};
use schema::viewer::ReadCount;
use schema::{RoomId, ServerEvent, UserId};

use crate::support::{TestNode, user};

/// Users 1 and 2 post the messages at seq 2 and 3.
async fn room_of(members: u8) -> (TestNode, RoomId) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &(2..=members).map(user).collect::<Vec<_>>()).await;
    fixture.attach(user(1), 1, Vec::new()).await;
    fixture.post(user(1), room, 1, "first").await.unwrap();
    fixture.post(user(2), room, 2, "second").await.unwrap();
    (fixture, room)
}

async fn batch(fixture: &TestNode, skip: usize) -> Arc<RoutedReceipts> {
    fixture.wait_for_nth(skip, |command| if let WorkerCommand::Receipts(routed) = command { Some(routed.clone()) } else { None }).await
}

fn frames(routed: &RoutedReceipts, user: UserId, is_focused: bool) -> Vec<ServerEvent> {
    routed.frames_for(user, is_focused).iter().map(|frame| frame.event().clone()).collect()
}

fn readers(frames: &[ServerEvent]) -> Vec<UserId> {
    let marks = frames.iter().flat_map(|frame| if let ServerEvent::Read(read) = frame { &read.marks[..] } else { panic!("{frame:?}") });
    marks.map(|mark| mark.user).collect()
}

#[tokio::test(start_paused = true)]
async fn in_a_small_room_released_clients_get_all_receipts_and_others_their_own() {
    let (fixture, room) = room_of(100).await;
    fixture.mark_read(user(3), room, 2, 1);
    let routed = batch(&fixture, 0).await;
    assert_eq!([1, 2, 3].map(|n| readers(&frames(&routed, user(n), true))), [vec![user(3)], vec![], vec![]]);
    let all = fixture.wait_for_ephemeral(room, |event| matches!(event, ServerEvent::Read(_)).then(|| event.clone())).await;
    assert_eq!((readers(&[all]), frames(&routed, user(1), false)), (vec![user(3)], vec![]));
}

#[tokio::test(start_paused = true)]
async fn in_a_large_room_only_authors_get_receipts_as_counts_or_marks() {
    let (fixture, room) = room_of(101).await;
    fixture.mark_read(user(3), room, 2, 1);
    let first = batch(&fixture, 0).await;
    assert_eq!([1, 2, 3].map(|n| readers(&frames(&first, user(n), false))), [vec![user(3)], vec![], vec![]]);
    fixture.mark_read(user(4), room, 3, 2);
    let second = batch(&fixture, 1).await;
    let counts = |n| match &frames(&second, user(n), true)[..] {
        [ServerEvent::ReadCounts(frame)] => frame.counts.clone(),
        other => panic!("{other:?}"),
    };
    assert_eq!([counts(1), counts(2)], [[ReadCount { seq: 2, read: 2, delivered: 2 }], [ReadCount { seq: 3, read: 1, delivered: 1 }]]);
    assert_eq!(frames(&second, user(3), true), []);
    let is_broadcast = |command: &WorkerCommand| matches!(command, WorkerCommand::Ephemeral { event, .. } if matches!(event.event(), ServerEvent::Read(_)));
    assert_eq!(fixture.count_commands(is_broadcast), 0);
}
