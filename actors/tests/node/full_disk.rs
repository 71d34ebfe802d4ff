//! A read-only store: requests fail at once with a clear error, nothing is lost, and the node recovers by itself.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use schema::ErrorCode;
use schema::client::RoomCommand;
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestNode, header, post, user};

#[tokio::test(start_paused = true)]
async fn full_disk_is_reported_at_once_and_loses_nothing_acknowledged() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.post(user(1), room, 1, "before").await.unwrap();
    let full = Arc::new(AtomicBool::new(true));
    let is_full = full.clone();
    fixture.store.set_faults(move |op| match op {
        Op::Append(_) | Op::Fence { .. } if is_full.load(Ordering::Relaxed) => Fault::ReadOnly,
        _ => Fault::None,
    });
    let header = header(room, 2);
    assert_eq!(fixture.execute(user(1), header, post("kept by the client")).await, Err(ErrorCode::ReadOnly));
    assert_eq!(fixture.execute(user(1), header, post("kept by the client")).await, Err(ErrorCode::ReadOnly));
    assert_eq!(fixture.events(user(1), room).await.len(), 2, "reads still work");
    full.store(false, Ordering::Relaxed);
    let committed = loop {
        match fixture.execute(user(1), header, post("kept by the client")).await {
            Ok(committed) => break committed,
            Err(code) => assert!(code.is_temporary(), "{code:?}"),
        }
        tokio::time::advance(Duration::from_millis(100)).await;
    };
    assert_eq!(committed.seq, 3);
}

#[tokio::test(start_paused = true)]
async fn deletions_succeed_while_posts_to_the_same_room_are_refused() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.post(user(1), room, 1, "large").await.unwrap();
    fixture.store.set_faults(|op| if matches!(op, Op::Append(append) if !append.is_removal()) { Fault::ReadOnly } else { Fault::None });
    assert_eq!(fixture.post(user(1), room, 2, "refused by the store").await, Err(ErrorCode::ReadOnly));
    assert!(fixture.node.check_store_space().is_err());
    let delete = fixture.execute(user(1), header(room, 2), RoomCommand::Delete { target: 2, reason: None });
    let (posted, deleted) = tokio::join!(fixture.post(user(1), room, 2, "refused by the node"), delete);
    assert_eq!((posted, deleted.map(|committed| committed.seq)), (Err(ErrorCode::ReadOnly), Ok(3)));
}
