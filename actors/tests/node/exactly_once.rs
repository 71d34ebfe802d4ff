//! A request is applied once despite retries, and in the order in which its device sent it.

use schema::ErrorCode;
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestNode, header, post, user};

#[tokio::test]
async fn retry_gets_the_same_response_and_is_applied_once() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let request = header(room, 1);
    let first = fixture.execute(user(1), request, post("once")).await.unwrap();
    let second = fixture.execute(user(1), request, post("once")).await.unwrap();
    assert_eq!(first, second);
    assert_eq!(fixture.events(user(2), room).await.len(), 2);
}

#[tokio::test]
async fn retry_is_detected_beyond_the_recent_events() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let first = header(room, 1);
    let committed = fixture.execute(user(1), first, post("early")).await.unwrap();
    for n in 0..100 {
        // Large enough to evict the first message from the room's recent events.
        fixture.post(user(1), room, 2, &format!("{n:0>15000}")).await.unwrap();
    }
    assert_eq!(fixture.execute(user(1), first, post("early")).await.unwrap(), committed);
}

#[tokio::test]
async fn one_cmid_for_two_requests_is_a_conflict() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let request = header(room, 1);
    fixture.execute(user(1), request, post("one")).await.unwrap();
    assert_eq!(fixture.execute(user(1), request, post("other")).await, Err(ErrorCode::IdConflict));
    assert_eq!(fixture.execute(user(2), request, post("one")).await, Err(ErrorCode::IdConflict));
}

#[tokio::test]
async fn request_is_rejected_until_its_predecessor_is_applied() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let first = header(room, 1);
    let mut second = header(room, 1);
    second.prev = Some(first.cmid);
    assert_eq!(fixture.execute(user(1), second, post("2")).await, Err(ErrorCode::OutOfOrder));
    fixture.execute(user(1), first, post("1")).await.unwrap();
    fixture.execute(user(1), second, post("2")).await.unwrap();
}

#[tokio::test]
async fn append_with_unknown_outcome_commits_once_and_is_acknowledged() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    for fault in [Fault::ResponseLost, Fault::Dropped] {
        let mut faults = vec![fault];
        fixture.store.set_faults(move |op| if matches!(op, Op::Append(_)) { faults.pop().unwrap_or(Fault::None) } else { Fault::None });
        fixture.post(user(1), room, 1, "said once").await.unwrap();
    }
    let events = fixture.events(user(1), room).await;
    assert_eq!(events.len(), 3, "the room's first event and two messages: {events:?}");
}
