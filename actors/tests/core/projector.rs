//! The order and size of projection rounds. An append blocked by a full tail waits for one short round, whatever the node's backlog.

use std::sync::Arc;

use actors::journal::Tails;
use cluster::{NodeId, Ring, Table};
use parking_lot::Mutex;
use schema::event::Message;
use schema::record;
use schema::{Cmid, Event, EventBody, RoomId, SlotId, UserId};
use store::Write;
use store::op::Op;
use store::sim::{Fault, SimStore};
use uuid::Uuid;

use crate::core::run_to_completion;
use crate::support::TestReader;

/// Projects slots with these numbers of 100-event blocks. Returns each (slot, watermark) in the order reached.
fn watermarks(blocks: &[u64]) -> Vec<(u16, u64)> {
    watermarks_with_refill(blocks, 0)
}

/// Like `watermarks`, but the first slot gets a new block for each one projected, up to `more`.
fn watermarks_with_refill(blocks: &[u64], more: u64) -> Vec<(u16, u64)> {
    let store = SimStore::default();
    let slots = blocks.len() as u16;
    let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, slots)));
    let node = TestReader::new(Arc::new(store.clone()), ring, Arc::default());
    let push = |tails: &Tails, slot: SlotId, block: u64| {
        tails.slot(slot).push(block, (0..100).map(|n| event(slot, (block - 1) * 100 + n + 1)).collect());
    };
    for (slot, blocks) in (0..slots).map(SlotId).zip(blocks) {
        (1..=*blocks).for_each(|block| push(&node.tails, slot, block));
    }
    let order = Arc::new(Mutex::new(Vec::new()));
    let (recorded, refilled, first_blocks) = (order.clone(), node.tails.clone(), blocks[0]);
    let pushed = Mutex::new(first_blocks);
    let projected = move |slot: SlotId, block: u64| {
        recorded.lock().push((slot.0, block));
        let mut pushed = pushed.lock();
        while slot == SlotId(0) && *pushed < first_blocks + block.min(more) {
            *pushed += 1;
            push(&refilled, slot, *pushed);
        }
    };
    let projector = node.projector(Arc::new(store), projected);
    run_to_completion(projector.flush()).unwrap();
    order.lock().clone()
}

fn event(slot: SlotId, seq: u64) -> Arc<Event> {
    let body = EventBody::Message(Message { text: "x".into(), reply: None, origin: None, ..Default::default() });
    let room = RoomId(Uuid::from_u128(u128::from(slot.0) + 1));
    let cmid = Cmid(Uuid::from_u128(u128::from(seq) | 7 << 76));
    Arc::new(Event { room, seq, ordinal: seq, at: seq, user: UserId::default(), cmid, body })
}

#[test]
fn fullest_slots_are_projected_first_in_short_rounds() {
    // A quarter of a round's 4,096 events is reserved for quiet slots. The rest takes 31 blocks; a lone slot gets the whole round.
    assert_eq!(watermarks(&[30, 90, 1]), [(1, 31), (0, 10), (2, 1), (1, 62), (0, 21), (1, 90), (0, 30)]);
    assert_eq!(watermarks(&[90]), [(0, 41), (0, 82), (0, 90)]);
}

#[test]
fn quiet_slots_share_one_round() {
    assert_eq!(watermarks(&[1, 0, 2, 1]).len(), 3);
}

#[test]
fn full_slot_does_not_starve_quiet_ones() {
    let reached = watermarks_with_refill(&[90, 3, 1], 2_000);
    assert_eq!(reached[..3], [(0, 37), (1, 3), (2, 1)], "in the first round");
    assert!(reached.len() < 10, "the flush does not wait for later blocks");
}

#[test]
fn room_head_is_written_after_all_other_rows() {
    let tables = Arc::new(Mutex::new(Vec::new()));
    let recorded = tables.clone();
    let store = SimStore::new(move |op| {
        if let Op::PutMany(writes) = op {
            recorded.lock().push(writes.iter().map(|write| write.key.table).collect::<Vec<_>>());
        }
        Fault::None
    });
    let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, 1)));
    let node = TestReader::new(Arc::new(store.clone()), ring, Arc::default());
    node.tails.slot(SlotId(0)).push(1, (1..=200).map(|seq| event(SlotId(0), seq)).collect());
    let projector = node.projector(Arc::new(store), |_, _| {});
    run_to_completion(projector.flush()).unwrap();
    let calls = tables.lock();
    let is_head = |table: &record::Table| *table == record::Table::RoomHeads;
    let (last, others) = calls.split_last().unwrap();
    assert!(others.len() > 1 && last.iter().all(is_head) && !others.iter().flatten().any(is_head), "{calls:?}");
}

#[test]
fn a_round_writes_history_in_key_order_and_one_head_per_room() {
    let written = Arc::new(Mutex::new(Vec::<Write>::new()));
    let recorded = written.clone();
    let store = SimStore::new(move |op| {
        if let Op::PutMany(writes) = op {
            recorded.lock().extend(writes.iter().cloned());
        }
        Fault::None
    });
    let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, 1)));
    let node = TestReader::new(Arc::new(store.clone()), ring, Arc::default());
    // Two rooms alternate in one slot.
    let events: Vec<Arc<Event>> = (1..=200).flat_map(|seq| [event(SlotId(1), seq), event(SlotId(0), seq)]).collect();
    node.tails.slot(SlotId(0)).push(1, events.clone());
    let projector = node.projector(Arc::new(store), |_, _| {});
    run_to_completion(projector.flush()).unwrap();

    let mut expected: Vec<Write> = events.iter().map(|event| Write::put(&record::HistoryRow(Event::clone(event)), event.seq)).collect();
    let head = |event: &Arc<Event>| record::RoomHead { slot: SlotId(0), room: event.room, head: 200, ordinal: 200, at: 200, sent_at: None };
    expected.extend(events[..2].iter().map(|event| Write::put(&head(event), 200)));
    expected.sort_by(|left, right| left.key.cmp(&right.key));
    assert_eq!(*written.lock(), expected);
}
