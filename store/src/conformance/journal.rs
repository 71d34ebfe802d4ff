//! Conformance checks for `Journal`.

use bytes::Bytes;
use schema::SlotId;
use schema::limits::{BLOCK_BYTES_MAX, SEGMENT_BLOCKS_MAX};
use schema::record::Watermark;
use uuid::Uuid;

use super::{Subject, lose_response};
use crate::{Append, Appended, Error, Fenced, Journal, RecordsExt, StoredBlock};

const SLOT: SlotId = SlotId(7);

fn batch(number: u128) -> Uuid {
    Uuid::from_u128(number)
}

/// The block contains its batch number, so that the log shows which append wrote it.
fn append(slot: SlotId, epoch: u64, head: u64, id: u128) -> Append {
    Append { slot, epoch, head, batch: batch(id), block: Bytes::from(format!("batch {id}")) }
}

fn moved(epoch: u64, head: u64, last: Option<u128>) -> Appended {
    Appended::Moved { epoch, head, last_batch: last.map(batch) }
}

async fn fence(store: &impl Journal, epoch: u64) -> Fenced {
    store.fence(SLOT, epoch).await.expect("the fence succeeds")
}

async fn try_append(store: &impl Journal, epoch: u64, head: u64, id: u128) -> Appended {
    store.append(append(SLOT, epoch, head, id)).await.expect("the append returns a result")
}

/// Appends blocks 1 to `count`, using each block's number as its batch.
async fn fill(store: &impl Journal, epoch: u64, count: u64) {
    assert_eq!(fence(store, epoch).await, Fenced::Ok { head: 0 });
    for head in 0..count {
        assert_eq!(try_append(store, epoch, head, u128::from(head) + 1).await, Appended::Applied);
    }
}

async fn read_all(store: &impl Journal, slot: SlotId) -> Vec<StoredBlock> {
    let mut blocks: Vec<StoredBlock> = Vec::new();
    loop {
        let from = blocks.last().map_or(1, |block| block.number + 1);
        let page = store.read(slot, from, 500).await.expect("the read succeeds");
        if page.is_empty() {
            return blocks;
        }
        blocks.extend(page);
    }
}

fn texts(blocks: &[StoredBlock]) -> Vec<(u64, String)> {
    blocks.iter().map(|block| (block.number, String::from_utf8_lossy(&block.block).into_owned())).collect()
}

pub async fn new_slot_is_fenced_at_head_zero(subject: impl Subject) {
    assert_eq!(fence(&*subject.store(), 5).await, Fenced::Ok { head: 0 });
    assert_eq!(read_all(&*subject.store(), SLOT).await, []);
}

pub async fn a_fence_below_the_current_epoch_is_stale(subject: impl Subject) {
    fence(&*subject.store(), 5).await;
    assert_eq!(fence(&*subject.store(), 4).await, Fenced::Stale { epoch: 5 });
}

pub async fn the_current_epoch_may_be_fenced_again(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 2).await;
    assert_eq!(fence(&*store, 5).await, Fenced::Ok { head: 2 });
    assert_eq!(try_append(&*store, 5, 2, 3).await, Appended::Applied);
}

pub async fn an_append_before_any_fence_is_refused(subject: impl Subject) {
    for epoch in [0, 1] {
        assert_eq!(try_append(&*subject.store(), epoch, 0, 1).await, moved(0, 0, None));
    }
}

pub async fn an_append_writes_the_block_after_its_head(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 3).await;
    let expected: Vec<(u64, String)> = (1..=3).map(|number| (number, format!("batch {number}"))).collect();
    assert_eq!(texts(&read_all(&*store, SLOT).await), expected);
}

pub async fn a_stale_epoch_append_is_refused(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    assert_eq!(fence(&*store, 6).await, Fenced::Ok { head: 1 });
    assert_eq!(try_append(&*store, 5, 1, 2).await, moved(6, 1, Some(1)));
    assert_eq!(try_append(&*store, 6, 1, 3).await, Appended::Applied);
}

pub async fn an_epoch_that_was_not_fenced_is_refused(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    assert_eq!(try_append(&*store, 6, 1, 2).await, moved(5, 1, Some(1)));
}

pub async fn an_append_below_the_head_is_refused(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 3).await;
    assert_eq!(try_append(&*store, 5, 1, 9).await, moved(5, 3, Some(3)));
}

pub async fn an_append_beyond_the_head_is_refused(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    assert_eq!(try_append(&*store, 5, 2, 9).await, moved(5, 1, Some(1)));
}

pub async fn identical_retry_reports_applied(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    for _ in 0..3 {
        assert_eq!(try_append(&*store, 5, 0, 1).await, moved(5, 1, Some(1)));
    }
    assert_eq!(read_all(&*store, SLOT).await.len(), 1);
}

pub async fn identical_retry_after_takeover_reports_applied(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    fence(&*store, 8).await;
    assert_eq!(try_append(&*store, 5, 0, 1).await, moved(8, 1, Some(1)));
}

pub async fn a_batch_is_not_taken_twice_in_a_row(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 1).await;
    assert_eq!(try_append(&*store, 5, 1, 1).await, moved(5, 1, Some(1)));
}

pub async fn retried_unknown_append_is_applied_once(subject: impl Subject) {
    let store = subject.store();
    assert_eq!(fence(&*store, 5).await, Fenced::Ok { head: 0 });
    for head in 0..50 {
        let id = u128::from(head) + 1;
        let _lost = lose_response(store.append(append(SLOT, 5, head, id)));
        // A database may also return `Unknown` for the retry while the first attempt is in flight.
        let mut retried = Err(Error::Unknown(String::new()));
        while let Err(Error::Unknown(_)) = retried {
            retried = store.append(append(SLOT, 5, head, id)).await;
        }
        let retried = retried.expect("the retry returns a result");
        let is_committed = retried == Appended::Applied || retried == moved(5, head + 1, Some(id));
        assert!(is_committed, "{retried:?}");
    }
    let expected: Vec<(u64, String)> = (1..=50).map(|number| (number, format!("batch {number}"))).collect();
    assert_eq!(texts(&read_all(&*store, SLOT).await), expected);
}

pub async fn a_refused_append_leaves_nothing(mut subject: impl Subject) {
    fill(&*subject.store(), 5, 1).await;
    try_append(&*subject.store(), 4, 1, 2).await;
    try_append(&*subject.store(), 5, 0, 3).await;
    try_append(&*subject.store(), 5, 7, 4).await;
    subject.reopen();
    assert_eq!(texts(&read_all(&*subject.store(), SLOT).await), [(1, "batch 1".into())]);
}

#[derive(Default)]
struct Outcomes {
    acked: Vec<(u64, u128)>,
    /// Each of these may have committed, at most once.
    unknown: Vec<u128>,
}

/// Takes over the slot repeatedly. After an unknown outcome, the owner abandons its epoch.
async fn compete(store: impl AsRef<dyn Journal>, owner: u64) -> Outcomes {
    let store = store.as_ref();
    let mut outcomes = Outcomes::default();
    for round in 0..40 {
        let epoch = round * 2 + owner + 1;
        let mut head = match store.fence(SLOT, epoch).await {
            Ok(Fenced::Ok { head }) => head,
            Ok(Fenced::Stale { .. }) | Err(Error::Unknown(_)) => continue,
            Err(error) => panic!("the fence failed: {error}"),
        };
        for step in 0..5 {
            let id = u128::from(epoch) << 32 | step;
            match store.append(append(SLOT, epoch, head, id)).await {
                Ok(Appended::Applied) => {
                    head += 1;
                    outcomes.acked.push((head, id));
                }
                Err(Error::Unknown(_)) => {
                    outcomes.unknown.push(id);
                    break;
                }
                Err(error) => panic!("the append failed: {error}"),
                Ok(Appended::Moved { epoch: current, .. }) => {
                    assert!(current > epoch, "rejected in its own epoch {epoch}, which has no other writer");
                    break;
                }
            }
        }
    }
    outcomes
}

pub async fn competing_owners_lose_and_duplicate_nothing(subject: impl Subject) {
    let owner = |owner| {
        let store: std::sync::Arc<dyn Journal> = subject.store();
        tokio::spawn(compete(store, owner))
    };
    let one = owner(0);
    let two = owner(1);
    let one = one.await.expect("the first owner finishes");
    let two = two.await.expect("the second owner finishes");
    let text = |id: &u128| format!("batch {id}");
    let mut log = texts(&read_all(&*subject.store(), SLOT).await);
    assert!(log.iter().zip(1..).all(|((number, _), expected)| *number == expected), "{log:?}");
    let acked: Vec<(u64, String)> = one.acked.iter().chain(&two.acked).map(|(number, id)| (*number, text(id))).collect();
    assert!(!acked.is_empty());
    for block in acked {
        let index = log.iter().position(|stored| *stored == block);
        log.remove(index.unwrap_or_else(|| panic!("{block:?} was acknowledged but is missing")));
    }
    let unknown: Vec<String> = one.unknown.iter().chain(&two.unknown).map(text).collect();
    for (number, unacked) in log {
        assert!(unknown.contains(&unacked), "block {number}, {unacked}, was rejected or is duplicated");
    }
}

pub async fn slots_are_independent(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 2).await;
    for other in [SlotId(0), SlotId(6), SlotId(8), SlotId(SLOT.0 + 256)] {
        assert_eq!(store.fence(other, 1).await.unwrap(), Fenced::Ok { head: 0 });
        assert_eq!(read_all(&*store, other).await, []);
        assert_eq!(store.append(append(other, 1, 0, 77)).await.unwrap(), Appended::Applied);
    }
    assert_eq!(fence(&*store, 5).await, Fenced::Ok { head: 2 });
    assert_eq!(texts(&read_all(&*store, SLOT).await), [(1, "batch 1".into()), (2, "batch 2".into())]);
}

pub async fn all_slots_append_at_once(subject: impl Subject) {
    let owner = |slot| {
        let store = subject.store();
        tokio::spawn(async move {
            assert_eq!(store.fence(slot, 3).await.unwrap(), Fenced::Ok { head: 0 });
            for head in 0..10 {
                let id = u128::from(slot.0) << 64 | u128::from(head);
                assert_eq!(store.append(append(slot, 3, head, id)).await.unwrap(), Appended::Applied);
            }
        })
    };
    let owners: Vec<_> = (0..256).map(SlotId).map(owner).collect();
    for owner in owners {
        owner.await.expect("the owner task finishes");
    }
    for slot in (0..256).map(SlotId) {
        let expected: Vec<(u64, String)> =
            (0..10).map(|head| (head + 1, format!("batch {}", u128::from(slot.0) << 64 | u128::from(head)))).collect();
        assert_eq!(texts(&read_all(&*subject.store(), slot).await), expected);
    }
}

pub async fn the_largest_block_is_taken_whole(mut subject: impl Subject) {
    let block = Bytes::from(vec![0xa5; BLOCK_BYTES_MAX]);
    fence(&*subject.store(), 5).await;
    let largest = Append { slot: SLOT, epoch: 5, head: 0, batch: batch(1), block: block.clone() };
    assert_eq!(subject.store().append(largest).await.unwrap(), Appended::Applied);
    subject.reopen();
    assert_eq!(read_all(&*subject.store(), SLOT).await, [StoredBlock { number: 1, block }]);
}

pub async fn blocks_are_read_in_order_up_to_the_limit(subject: impl Subject) {
    let store = subject.store();
    fill(&*store, 5, 300).await;
    let numbers = |blocks: Vec<StoredBlock>| blocks.iter().map(|block| block.number).collect::<Vec<_>>();
    assert_eq!(numbers(store.read(SLOT, 254, 4).await.unwrap()), [254, 255, 256, 257]);
    assert_eq!(numbers(store.read(SLOT, 0, 2).await.unwrap()), [1, 2]);
    assert_eq!(numbers(store.read(SLOT, 299, 100).await.unwrap()), [299, 300]);
    assert_eq!(store.read(SLOT, 301, 100).await.unwrap(), []);
    assert_eq!(store.read(SLOT, 1, 0).await.unwrap(), []);
}

/// Returns the number of the first retained block.
async fn first_after_trim(store: &impl Journal, upto: u64) -> u64 {
    store.trim(SLOT, upto).await.expect("the trim succeeds");
    store.read(SLOT, 1, 1).await.expect("the read succeeds")[0].number
}

pub async fn trim_drops_whole_sealed_segments_only(mut subject: impl Subject) {
    const HEAD: u64 = 2 * SEGMENT_BLOCKS_MAX + 10;
    fill(&*subject.store(), 5, HEAD).await;
    for (upto, first) in [
        (SEGMENT_BLOCKS_MAX - 1, 1),
        (SEGMENT_BLOCKS_MAX, SEGMENT_BLOCKS_MAX + 1),
        (0, SEGMENT_BLOCKS_MAX + 1),
        (u64::MAX, 2 * SEGMENT_BLOCKS_MAX + 1),
    ] {
        assert_eq!(first_after_trim(&*subject.store(), upto).await, first, "trimmed up to {upto}");
    }
    subject.reopen();
    let retained = read_all(&*subject.store(), SLOT).await;
    assert_eq!((retained.len(), retained[0].number), (10, 2 * SEGMENT_BLOCKS_MAX + 1));
    assert_eq!(fence(&*subject.store(), 6).await, Fenced::Ok { head: HEAD });
}

pub async fn slot_trimmed_to_its_head_continues_from_it(mut subject: impl Subject) {
    const HEAD: u64 = SEGMENT_BLOCKS_MAX;
    fill(&*subject.store(), 5, HEAD).await;
    subject.store().trim(SLOT, HEAD).await.unwrap();
    subject.reopen();
    let store = subject.store();
    assert_eq!(read_all(&*store, SLOT).await, []);
    assert_eq!(try_append(&*store, 5, HEAD - 1, u128::from(HEAD)).await, moved(5, HEAD, Some(u128::from(HEAD))));
    assert_eq!(fence(&*store, 6).await, Fenced::Ok { head: HEAD });
    assert_eq!(try_append(&*store, 6, HEAD, 9999).await, Appended::Applied);
    assert_eq!(texts(&read_all(&*store, SLOT).await), [(HEAD + 1, "batch 9999".into())]);
}

pub async fn a_trim_makes_the_watermark_before_it_durable(mut subject: impl Subject) {
    fill(&*subject.store(), 5, SEGMENT_BLOCKS_MAX + 1).await;
    let watermark = Watermark { slot: SLOT, block: SEGMENT_BLOCKS_MAX };
    subject.store().raise(&watermark, watermark.block).await.unwrap();
    assert_eq!(first_after_trim(&*subject.store(), watermark.block).await, SEGMENT_BLOCKS_MAX + 1);
    subject.reopen();
    let stored = subject.store().fetch::<Watermark>(Watermark::key_of(SLOT)).await.unwrap();
    assert_eq!(stored, Some((watermark, SEGMENT_BLOCKS_MAX)));
}

pub async fn reopening_keeps_every_acknowledged_block(mut subject: impl Subject) {
    fill(&*subject.store(), 5, 20).await;
    subject.reopen();
    let store = subject.store();
    let expected: Vec<(u64, String)> = (1..=20).map(|number| (number, format!("batch {number}"))).collect();
    assert_eq!(texts(&read_all(&*store, SLOT).await), expected);
    assert_eq!(try_append(&*store, 5, 19, 20).await, moved(5, 20, Some(20)));
    assert_eq!(try_append(&*store, 5, 20, 21).await, Appended::Applied);
}

pub async fn a_zombie_of_before_a_restart_stays_out(mut subject: impl Subject) {
    fill(&*subject.store(), 5, 1).await;
    fence(&*subject.store(), 6).await;
    subject.reopen();
    assert_eq!(try_append(&*subject.store(), 5, 1, 2).await, moved(6, 1, Some(1)));
    assert_eq!(fence(&*subject.store(), 5).await, Fenced::Stale { epoch: 6 });
}

pub async fn every_start_has_a_higher_grant(mut subject: impl Subject) {
    let mut last = 0;
    for _ in 0..3 {
        let grant = subject.store().grant();
        assert!(grant > last, "{grant} after {last}");
        last = grant;
        subject.reopen();
    }
}
