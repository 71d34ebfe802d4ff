//! Tests of the simulated faults. The conformance suite covers the store's normal behaviour.

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use uuid::Uuid;

use super::{Fault, Outcome, SimCore, SimStore};
use crate::op::{Done, Op};
use crate::{Append, Appended, Error, Fenced, Journal, Write};

const SLOT: SlotId = SlotId(3);

fn fenced() -> SimCore {
    let mut core = SimCore::default();
    core.apply(Op::Fence { slot: SLOT, epoch: 7 }, Fault::None);
    core
}
fn append(head: u64, batch: u128) -> Op {
    Op::Append(Append { slot: SLOT, epoch: 7, head, batch: Uuid::from_u128(batch), block: Bytes::from_static(b"block") })
}
fn draft(stamp: u64, text: &'static str) -> Op {
    let key = Key::new(Table::Drafts, &[b"user"], &[b"room"]);
    Op::PutMany(vec![Write { key, stamp, value: Some(Bytes::from_static(text.as_bytes())) }])
}
fn draft_text(core: &SimCore) -> Option<Bytes> {
    core.get(&Key::new(Table::Drafts, &[b"user"], &[b"room"])).map(|row| row.value)
}
fn is_unknown(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Answered(Err(Error::Unknown(_))))
}

#[test]
fn append_with_a_lost_response_is_detected_by_its_retry() {
    let mut core = fenced();
    assert!(is_unknown(&core.apply(append(0, 1), Fault::ResponseLost)));
    assert_eq!(core.read(SLOT, 1, 10).len(), 1);
    let own_batch = Some(Uuid::from_u128(1));
    assert_eq!(
        core.apply(append(0, 1), Fault::None),
        Outcome::Answered(Ok(Done::Appended(Appended::Moved { epoch: 7, head: 1, last_batch: own_batch })))
    );
}

#[test]
fn a_late_append_commits_on_release_unless_fenced() {
    let mut core = fenced();
    assert!(is_unknown(&core.apply(append(0, 1), Fault::Delayed)));
    assert!(core.read(SLOT, 1, 10).is_empty());
    let (ticket, _) = core.held().next().unwrap();
    let mut other = core.clone();
    assert_eq!(core.release(ticket), Some(Done::Appended(Appended::Applied)));
    assert_eq!(core.release(ticket), None);
    other.apply(Op::Fence { slot: SLOT, epoch: 8 }, Fault::None);
    assert_eq!(other.release(ticket), Some(Done::Appended(Appended::Moved { epoch: 8, head: 0, last_batch: None })));
    assert!(other.read(SLOT, 1, 10).is_empty());
}

#[test]
fn dropped_and_read_only_appends_write_nothing() {
    let mut core = fenced();
    assert!(is_unknown(&core.apply(append(0, 1), Fault::Dropped)));
    assert!(matches!(core.apply(append(0, 1), Fault::ReadOnly), Outcome::Answered(Err(Error::ReadOnly(_)))));
    assert!(core.read(SLOT, 1, 10).is_empty());
}

#[test]
fn a_slow_call_completes_when_released() {
    let mut core = fenced();
    let Outcome::Waiting(ticket) = core.apply(append(0, 1), Fault::Slow) else { panic!("the call completed immediately") };
    assert!(core.read(SLOT, 1, 10).is_empty());
    assert_eq!(core.release(ticket), Some(Done::Appended(Appended::Applied)));
}

#[test]
fn a_crash_keeps_the_journal_and_synced_rows() {
    let mut core = fenced();
    core.apply(append(0, 1), Fault::None);
    core.apply(draft(1, "synced"), Fault::None);
    core.apply(Op::Sync, Fault::None);
    core.apply(draft(2, "not synced"), Fault::None);
    let mut all_survive = core.clone();
    core.crash(|_| false);
    assert_eq!(draft_text(&core).unwrap(), "synced");
    assert_eq!(core.read(SLOT, 1, 10).len(), 1);
    assert_eq!(core.grant(), 2);
    all_survive.crash(|_| true);
    assert_eq!(draft_text(&all_survive).unwrap(), "not synced");
}

#[tokio::test]
async fn fail_reads_fails_the_given_number_of_reads() {
    let store = SimStore::default();
    store.fail_reads(2);
    assert!(matches!(store.read(SLOT, 1, 1).await, Err(Error::Unknown(_))));
    assert!(store.read(SLOT, 1, 1).await.is_err());
    assert_eq!(store.read(SLOT, 1, 1).await, Ok(vec![]));
}

#[tokio::test]
async fn a_caller_waits_until_its_slow_call_is_released() {
    let store = SimStore::new(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    assert_eq!(store.fence(SLOT, 7).await, Ok(Fenced::Ok { head: 0 }));
    let Op::Append(append) = append(0, 1) else { unreachable!() };
    let mut call = store.append(append);
    assert!(poll_once(&mut call).is_pending());
    assert!(poll_once(&mut call).is_pending());
    store.release_all();
    assert_eq!(call.await, Ok(Appended::Applied));
    assert_eq!(store.held(), []);
}

fn poll_once<T>(call: &mut crate::StoreFuture<'_, T>) -> std::task::Poll<T> {
    call.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop()))
}
