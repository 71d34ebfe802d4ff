//! Quiet journals are trimmed, a busy one is projected early, and a failing slot is reported without stopping the others.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use actors::Config;
use schema::client::RoomCommand;
use store::op::Op;
use store::sim::{Fault, SimStore};

use crate::support::{TestNode, header, user};

async fn pass_minutes(fixture: &TestNode, minutes: std::ops::RangeInclusive<u64>) {
    for minute in minutes {
        tokio::time::sleep(Duration::from_secs(60)).await; // poll: paused time
        fixture.store.with(|core| core.set_now(minute * 60_000));
    }
}

#[tokio::test(start_paused = true)]
async fn deleted_text_leaves_a_quiet_journal_within_seven_minutes() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.post(user(1), room, 1, "regretted").await.unwrap();
    fixture.execute(user(1), header(room, 2), RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
    let blocks = || fixture.store.with(|core| core.read(fixture.node.reader().slot(room), 1, 9)).len();
    assert_eq!(blocks(), 3);
    pass_minutes(&fixture, 1..=7).await;
    assert_eq!(blocks(), 0);
}

#[tokio::test(start_paused = true)]
async fn an_idle_node_stops_trimming_and_resumes_after_a_post() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    pass_minutes(&fixture, 1..=8).await;
    let trims = Arc::new(AtomicUsize::new(0));
    let counted = trims.clone();
    fixture.store.set_faults(move |op| {
        counted.fetch_add(usize::from(matches!(op, Op::Trim { .. })), Ordering::Relaxed);
        Fault::None
    });
    pass_minutes(&fixture, 9..=10).await;
    assert_eq!(trims.load(Ordering::Relaxed), 0);

    fixture.post(user(1), room, 1, "wakes the projector").await.unwrap();
    pass_minutes(&fixture, 11..=17).await;
    assert!(fixture.store.with(|core| core.read(fixture.node.reader().slot(room), 1, 9)).is_empty());
}

#[tokio::test(start_paused = true)]
async fn hot_room_does_not_wait_for_the_projection_interval() {
    let interval = Duration::from_secs(3_600);
    let config = Config { slots: 1, tail_events_max: 256, projection_interval: (interval, interval), ..Config::default() };
    let fixture = TestNode::with_config(config, SimStore::default()).await;
    let room = fixture.create_group(user(1), &[]).await;
    let posts = async {
        for after in 1..=1_000 {
            fixture.post(user(1), room, after, "fills the tail").await.unwrap();
            tokio::time::sleep(Duration::from_millis(1)).await; // poll: paused time
        }
    };
    tokio::time::timeout(Duration::from_secs(5), posts).await.expect("a backlog ends the projector's wait");
}

#[tokio::test(start_paused = true)]
async fn a_failing_slot_is_reported_and_does_not_stop_another() {
    let fixture = TestNode::new().await;
    let reader = fixture.node.reader();
    let broken = fixture.create_group(user(1), &[]).await;
    let mut healthy = broken;
    while reader.slot(healthy) == reader.slot(broken) {
        healthy = fixture.create_group(user(1), &[]).await;
    }
    fixture.store.set_faults(move |op| match op {
        Op::PutMany(writes) if writes.iter().any(|write| write.key.partition.starts_with(broken.as_bytes())) => Fault::ResponseLost,
        Op::Trim { .. } => Fault::ResponseLost,
        _ => Fault::None,
    });
    for minute in 1..=2 {
        fixture.post(user(1), broken, minute, "waits").await.unwrap();
        fixture.post(user(1), healthy, minute, "is projected").await.unwrap();
        pass_minutes(&fixture, minute..=minute).await;
        assert_eq!(fixture.node.tails().slot(reader.slot(healthy)).events(), 0);
    }
    assert!(fixture.node.check_projection().unwrap_err().starts_with(&format!("failing for slot {}:", reader.slot(broken).0)));
    assert!(fixture.node.check_trim().is_err());

    fixture.store.set_faults(|_| Fault::None);
    pass_minutes(&fixture, 3..=4).await;
    assert_eq!((fixture.node.check_projection(), fixture.node.check_trim()), (Ok(()), Ok(())));
    assert_eq!(fixture.node.tails().slot(reader.slot(broken)).events(), 0);
}
