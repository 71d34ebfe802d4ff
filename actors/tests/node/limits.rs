//! Limits under a slow store: a full queue responds `busy`, other queues continue, and no permit leaks.

use std::time::Duration;

use actors::{Config, Load};
use cluster::{Kind, NodeId, Ring, Table};
use schema::{ErrorCode, RoomId, SlotId};
use store::op::Op;
use store::sim::{Fault, SimStore};

use crate::support::{TestNode, header, post, user};

const SLOTS: u16 = 4;
/// The size of a test message, and an upper bound on its request's weight.
const TEXT_BYTES: usize = 15_000;
const REQUEST_BYTES_MAX: usize = 16_000;

fn slot_of(room: RoomId) -> SlotId {
    Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, SLOTS)).slot(Kind::Room, room.as_bytes())
}

/// `count` groups in one slot.
async fn groups_in(fixture: &TestNode, slot: SlotId, count: usize) -> Vec<RoomId> {
    let mut rooms = Vec::new();
    while rooms.len() < count {
        let room = fixture.create_group(user(1), &[]).await;
        if slot_of(room) == slot {
            rooms.push(room);
        }
    }
    rooms
}

fn long_text() -> String {
    "x".repeat(TEXT_BYTES)
}

async fn wait_until(mut condition: impl FnMut() -> bool) {
    for _ in 0..100_000 {
        if condition() {
            return;
        }
        tokio::task::yield_now().await;
    }
    panic!("the condition never became true");
}

#[tokio::test]
async fn stalled_slot_is_busy_at_its_limit_while_others_continue() {
    let config = Config { slots: SLOTS, slot_bytes_max: 4 * REQUEST_BYTES_MAX, ..Config::default() };
    let fixture = TestNode::with_config(config, SimStore::default()).await;
    let (stuck, other) = (groups_in(&fixture, SlotId(0), 2).await, groups_in(&fixture, SlotId(1), 1).await[0]);
    fixture.store.set_faults(|op| match op {
        Op::Append(append) if append.slot == SlotId(0) => Fault::Slow,
        _ => Fault::None,
    });
    let waiting: Vec<_> = (0..4).map(|n| fixture.submit(user(1), header(stuck[n % 2], 1), post(&long_text()))).collect();
    let refused = fixture.submit(user(1), header(stuck[0], 1), post(&long_text())).try_recv().expect("refused at once").unwrap_err();
    assert_eq!((refused.code, refused.retry_after_ms.is_some()), (ErrorCode::Busy, true));
    assert!(refused.message.contains("slot queue"), "{}", refused.message);
    assert!(fixture.node.load().waiting_slot_bytes > 4 * TEXT_BYTES);
    for n in 1..=8 {
        fixture.post(user(1), other, n, &long_text()).await.unwrap();
    }
    wait_until(|| !fixture.store.held().is_empty()).await;
    fixture.store.set_faults(|_| Fault::None);
    fixture.store.release_all();
    for response in waiting {
        response.await.unwrap().unwrap();
    }
    assert_eq!((fixture.node.load().waiting_slot_bytes, fixture.node.load().waiting_bytes), (0, 0));
    fixture.post(user(1), stuck[0], 1, "and on").await.unwrap();
}

#[tokio::test]
async fn stalled_node_is_busy_at_its_limit_for_every_slot() {
    let config = Config { slots: SLOTS, node_bytes_max: 4 * REQUEST_BYTES_MAX, ..Config::default() };
    let fixture = TestNode::with_config(config, SimStore::default()).await;
    let mut rooms = Vec::new();
    for slot in 0..SLOTS {
        rooms.extend(groups_in(&fixture, SlotId(slot), 1).await);
    }
    fixture.store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    let waiting: Vec<_> = rooms.iter().map(|room| fixture.submit(user(1), header(*room, 1), post(&long_text()))).collect();
    for room in &rooms {
        let refused = fixture.submit(user(1), header(*room, 1), post(&long_text())).try_recv().expect("refused at once").unwrap_err();
        assert_eq!(refused.code, ErrorCode::Busy);
    }
    wait_until(|| fixture.store.held().len() == rooms.len()).await;
    fixture.store.set_faults(|_| Fault::None);
    fixture.store.release_all();
    for response in waiting {
        response.await.unwrap().unwrap();
    }
    assert_eq!(fixture.node.load().waiting_bytes, 0);
}

#[tokio::test]
async fn permits_are_released_on_every_path() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let waiting = || fixture.node.load().waiting_bytes;
    assert_eq!(fixture.post(user(9), room, 0, &long_text()).await, Err(ErrorCode::NotFound));
    assert_eq!(waiting(), 0, "after a rejection");
    // An abandoned request holds its permit until it completes.
    fixture.store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    drop(fixture.submit(user(1), header(room, 1), post(&long_text())));
    wait_until(|| !fixture.store.held().is_empty()).await;
    assert!(waiting() > TEXT_BYTES);
    fixture.store.release_all();
    wait_until(|| waiting() == 0).await;
    fixture.store.set_faults(|_| Fault::None);
    fixture.store.fail_reads(usize::MAX);
    assert_eq!(fixture.post(user(1), RoomId::from_bytes([7; 16]), 0, &long_text()).await, Err(ErrorCode::Unavailable));
    fixture.store.fail_reads(0);
    assert_eq!(waiting(), 0, "after a failed room activation");
    fixture.store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::ReadOnly } else { Fault::None });
    assert_eq!(fixture.post(user(1), room, 2, &long_text()).await, Err(ErrorCode::ReadOnly));
    assert_eq!(waiting(), 0, "after the slot stopped");
}

#[tokio::test(start_paused = true)]
async fn appends_wait_for_projections_when_the_tail_budget_is_full() {
    let max = 4 * REQUEST_BYTES_MAX;
    let fixture = TestNode::with_config(Config { slots: SLOTS, node_tail_bytes_max: max, ..Config::default() }, SimStore::default()).await;
    let mut rooms = Vec::new();
    for slot in 0..SLOTS {
        rooms.extend(groups_in(&fixture, SlotId(slot), 1).await);
    }
    fixture.node.flush().await.unwrap();
    assert_eq!(fixture.node.load(), Load::default());
    fixture.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Slow } else { Fault::None });
    for room in &rooms {
        fixture.post(user(1), *room, 1, &long_text()).await.unwrap();
    }
    let waiting: Vec<_> = rooms.iter().map(|room| fixture.submit(user(1), header(*room, 2), post(&long_text()))).collect();
    wait_until(|| fixture.node.load().appends_waiting == rooms.len()).await;
    let full = fixture.node.load();
    assert!(full.tail_bytes > 4 * TEXT_BYTES && full.tail_bytes <= max, "{full:?}");
    fixture.store.set_faults(|_| Fault::None);
    fixture.store.release_all();
    for response in waiting {
        response.await.unwrap().unwrap();
    }
    fixture.node.flush().await.unwrap();
    assert_eq!(fixture.node.load(), Load::default());
}

#[tokio::test(start_paused = true)]
async fn takeover_counts_the_replayed_tail() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    for n in 1..=4 {
        fixture.post(user(1), room, n, &long_text()).await.unwrap();
    }
    let tail_bytes = fixture.node.load().tail_bytes;
    assert!(tail_bytes > 4 * TEXT_BYTES);
    fixture.store.with(|core| core.restart());
    let next = TestNode::on_store(fixture.store.clone()).await;
    assert_eq!(next.node.load().tail_bytes, tail_bytes);
    next.node.flush().await.unwrap();
    assert_eq!(next.node.load().tail_bytes, 0);
}

#[tokio::test]
async fn memory_pressure_sheds_the_least_important_requests_first() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let page = || fixture.node.history(user(1), actors::PageQuery { room, ..actors::PageQuery::default() });
    fixture.node.shed(1);
    assert!(page().await.is_ok() && fixture.post(user(1), room, 1, "still").await.is_ok());
    fixture.node.shed(2);
    assert_eq!(page().await.unwrap_err().code, ErrorCode::Busy);
    fixture.post(user(1), room, 2, "and still").await.unwrap();
    fixture.node.shed(3);
    assert_eq!(fixture.post(user(1), room, 3, "not now").await, Err(ErrorCode::Busy));
    fixture.connect(user(1), 1, Vec::new()).await.unwrap();
    fixture.node.shed(0);
    assert!(page().await.is_ok() && fixture.post(user(1), room, 3, "again").await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn paced_projection_has_one_small_write_in_flight() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    fixture.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Slow } else { Fault::None });
    for n in 1..=200 {
        fixture.post(user(1), room, n, "hi").await.unwrap();
    }
    let mut rows = 0;
    while rows < 200 {
        // Gives any concurrent write time to arrive.
        tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time
        let held = fixture.store.held();
        let [(ticket, Op::PutMany(writes))] = held.as_slice() else {
            assert!(held.is_empty(), "{} writes at a time", held.len());
            continue;
        };
        assert!(writes.len() <= 128, "{} rows in one write", writes.len());
        rows += writes.len();
        fixture.store.release(*ticket);
    }
}

#[tokio::test(start_paused = true)]
async fn a_backlog_is_projected_with_concurrent_writes() {
    // An eighth of the limit is a backlog.
    let fixture = TestNode::with_config(Config { slots: SLOTS, tail_events_max: 2_048, ..Config::default() }, SimStore::default()).await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    fixture.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Slow } else { Fault::None });
    for n in 1..=300 {
        fixture.post(user(1), room, n, "hi").await.unwrap();
    }
    tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time
    assert!(fixture.store.held().len() > 1, "the round is paced");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn stalled_appends_do_not_make_the_projector_spin() {
    let config = Config { slots: SLOTS, node_tail_bytes_max: 4 * REQUEST_BYTES_MAX, ..Config::default() };
    let fixture = TestNode::with_config(config, SimStore::default()).await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    fixture.store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    let response = fixture.submit(user(1), header(room, 1), post(&long_text()));
    while fixture.store.held().is_empty() {
        tokio::time::sleep(Duration::from_millis(1)).await; // poll
    }
    // Longer than the projector's maximum delay.
    tokio::time::sleep(Duration::from_millis(1_200)).await; // poll: an idle projector cannot be observed
    fixture.store.release_all();
    tokio::time::timeout(Duration::from_secs(120), response).await.expect("the projector blocks the thread").unwrap().unwrap();
}
