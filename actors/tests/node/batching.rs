//! Requests that arrive together stay batched, both to the journal and back to the I/O worker.

use std::sync::Arc;
use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use actors::{Destination, Submission};
use parking_lot::Mutex;
use schema::{RoomId, ServerEvent, SlotId};
use store::Journal;
use store::op::Op;
use store::sim::Fault;
use tokio::time::{Instant, sleep};

use crate::support::{TestNode, connection_id, header, post, user};

async fn blocks(fixture: &TestNode) -> usize {
    let mut count = 0;
    for slot in (0..4).map(SlotId) {
        count += fixture.store.read(slot, 1, 1_000).await.unwrap().len();
    }
    count
}

fn command(room: RoomId, id: u32) -> Submission {
    Submission {
        user: user(1),
        header: header(room, 1),
        command: post("hi"),
        destination: Destination::Connection { connection: connection_id(0), id },
    }
}

#[tokio::test(start_paused = true)]
async fn batched_requests_become_one_block_and_one_batch_after_their_responses() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.connect(user(1), 0, Vec::new()).await.unwrap();
    fixture.wait_for_initial_sync(0).await;
    let before = blocks(&fixture).await;
    fixture.node.submit((1..=4).map(|id| command(room, id)));
    let commands = fixture.next_batch(|queued| matches!(queued, WorkerCommand::Send { .. } | WorkerCommand::Batch { .. })).await;
    let kinds: Vec<String> = commands.iter().map(kind).collect();
    assert_eq!(kinds, ["ok", "ok", "ok", "ok", "batch of 4"]);
    assert_eq!(blocks(&fixture).await, before + 1);
}

#[tokio::test(start_paused = true)]
async fn posts_within_the_append_gap_share_a_block_and_a_lone_post_does_not_wait() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2), user(3)]).await;
    fixture.node.set_append_gap_ms(50..=50);
    let before = blocks(&fixture).await;
    let started = Instant::now();
    fixture.post(user(1), room, 1, "first").await.unwrap();
    assert_eq!(started.elapsed(), Duration::ZERO);

    let second = fixture.submit(user(2), header(room, 2), post("second"));
    sleep(Duration::from_millis(20)).await;
    assert_eq!(fixture.post(user(3), room, 2, "third").await.unwrap().seq, 4);
    assert_eq!(second.await.unwrap().unwrap().seq, 3);
    assert!((50..=52).contains(&started.elapsed().as_millis()), "{:?}", started.elapsed());
    assert_eq!(blocks(&fixture).await, before + 2);

    sleep(Duration::from_millis(60)).await;
    let started = Instant::now();
    fixture.post(user(1), room, 4, "later").await.unwrap();
    assert_eq!(started.elapsed(), Duration::ZERO);
}

fn kind(queued: &WorkerCommand) -> String {
    match queued {
        WorkerCommand::Send { event, .. } if matches!(event.event(), ServerEvent::Ok(_)) => "ok".to_owned(),
        WorkerCommand::Batch { events, .. } => format!("batch of {}", events.len()),
        other => format!("{other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn rows_of_all_slots_are_projected_in_one_call() {
    let fixture = TestNode::new().await;
    let mut rooms = Vec::new();
    for _ in 0..16 {
        rooms.push(fixture.create_group(user(1), &[user(2)]).await);
    }
    fixture.node.flush().await.unwrap();
    let calls = Arc::new(Mutex::new(Vec::new()));
    let (recorded, before) = (calls.clone(), blocks(&fixture).await);
    fixture.store.set_faults(move |op| {
        recorded.lock().push(matches!(op, Op::PutMany(_)));
        Fault::None
    });
    for room in rooms {
        fixture.post(user(1), room, 1, "hi").await.unwrap();
    }
    fixture.node.flush().await.unwrap();
    assert_eq!(blocks(&fixture).await, before + 16);
    let many = calls.lock().iter().filter(|is_many| **is_many).count();
    assert!(many <= 2, "{many} calls for the rows of 16 rooms in 4 slots");
}
