//! An unresponsive store: callers time out, further calls fail fast, and the store is used again once it recovers.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use store::sim::SimStore;
use store::{Error, LimitedRecords, Records};

const TIMEOUT: Duration = Duration::from_secs(5);

fn key() -> schema::record::Key {
    schema::record::Installation::key_of()
}

fn poll_once<T>(future: impl Future<Output = T>) -> Poll<T> {
    pin!(future).poll(&mut Context::from_waker(Waker::noop()))
}

fn is_unknown<T>(result: &Result<T, Error>) -> bool {
    matches!(result, Err(Error::Unknown(_)))
}

#[tokio::test(start_paused = true)]
async fn unresponsive_store_fails_fast_until_it_recovers() {
    let store = SimStore::default();
    let records = LimitedRecords::new(Arc::new(store.clone()), 4, TIMEOUT);
    store.stall_reads(true);
    assert!(poll_once(records.get(key())).is_pending(), "the call reaches the store");
    for _ in 0..32 {
        assert!(is_unknown(&records.get(key()).await));
    }
    assert!(matches!(poll_once(records.get(key())), Poll::Ready(result) if is_unknown(&result)), "the call fails fast");
    store.stall_reads(false);
    assert!(is_unknown(&records.get(key()).await));
    tokio::time::advance(Duration::from_secs(1)).await;
    for _ in 0..2 {
        assert_eq!(records.get(key()).await, Ok(None));
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_are_limited_and_cancellation_releases_the_permit() {
    let store = SimStore::default();
    let records = Arc::new(LimitedRecords::new(Arc::new(store.clone()), 1, TIMEOUT));
    store.stall_reads(true);
    let mut first = Box::pin(records.get(key()));
    assert!(poll_once(&mut first).is_pending());
    store.stall_reads(false);
    let mut second = Box::pin(records.get(key()));
    assert!(poll_once(&mut second).is_pending(), "the store would respond, but no permit is free");
    drop(first);
    assert_eq!(second.await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn slow_calls_that_others_overtake_do_not_use_up_the_limit() {
    let store = SimStore::default();
    let records = Arc::new(LimitedRecords::new(Arc::new(store.clone()), 4, TIMEOUT));
    store.stall_scans(Some(key().table));
    let mut slow_calls = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let scanned = records.clone();
        slow_calls.spawn(async move { scanned.scan(store::Range::all(key(), 1)).await });
        tokio::time::sleep(Duration::from_millis(50)).await; // poll: paused time
        assert_eq!(poll_once(records.get(key())), Poll::Ready(Ok(None)));
    }
    assert!(slow_calls.join_all().await.iter().all(is_unknown), "the slow calls still time out");
}

#[tokio::test(start_paused = true)]
async fn timeouts_while_queued_do_not_mark_the_store_unavailable() {
    let store = SimStore::default();
    let records = Arc::new(LimitedRecords::new(Arc::new(store.clone()), 1, TIMEOUT));
    store.stall_reads(true);
    let mut slow = Box::pin(records.get(key()));
    assert!(poll_once(&mut slow).is_pending());
    let waiting = futures_util::future::join_all((0..100).map(|_| records.get(key()))).await;
    assert!(waiting.iter().all(is_unknown), "queued calls time out");
    assert_eq!(records.check(), Ok(()));
    drop(slow);
    store.stall_reads(false);
    assert_eq!(records.get(key()).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn request_fails_in_time_when_its_read_stalls() {
    let store = SimStore::default();
    let records = Arc::new(LimitedRecords::new(Arc::new(store.clone()), 4, TIMEOUT));
    let config = actors::Config { slots: 1, ..actors::Config::default() };
    let node = actors::Node::start(config, Arc::new(store.clone()), records, Vec::new()).await.unwrap();
    store.stall_reads(true);
    let query = actors::PageQuery { room: schema::RoomId::from_bytes([1; 16]), ..actors::PageQuery::default() };
    assert_eq!(node.history(crate::support::user(1), query).await.unwrap_err().code, schema::ErrorCode::Unavailable);
}

/// Returns records whose breaker is open, on a store that stalls every read.
async fn open_breaker(store: &SimStore) -> LimitedRecords {
    let records = LimitedRecords::new(Arc::new(store.clone()), 32, TIMEOUT);
    store.stall_reads(true);
    futures_util::future::join_all((0..32).map(|_| records.get(key()))).await;
    assert!(records.check().is_err(), "an open breaker fails the health check");
    records
}

async fn closes_within(records: &LimitedRecords, limit: Duration) -> bool {
    let closed = async {
        while records.check().is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await; // poll
        }
    };
    tokio::time::timeout(limit, closed).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn the_breaker_closes_without_any_caller() {
    let store = SimStore::default();
    let records = open_breaker(&store).await;
    store.fail_reads(usize::MAX);
    store.stall_reads(false);
    assert!(!closes_within(&records, Duration::from_secs(60)).await);
    store.fail_reads(0);
    assert!(closes_within(&records, Duration::from_millis(300)).await);
}

#[tokio::test(start_paused = true)]
async fn a_caller_that_cancels_every_admitted_call_does_not_keep_the_breaker_open() {
    let store = SimStore::default();
    let records = open_breaker(&store).await;
    for _ in 0..10 {
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(poll_once(records.get(key())).is_pending(), "the call takes the callers' turn");
    }
    store.stall_reads(false);
    assert!(closes_within(&records, Duration::from_millis(300)).await);
    assert_eq!(records.get(key()).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn calls_that_time_out_while_this_process_stalls_do_not_open_the_breaker() {
    let store = SimStore::default();
    let records = LimitedRecords::new(Arc::new(store.clone()), 32, TIMEOUT);
    store.stall_reads(true);
    let mut calls: Vec<_> = (0..32).map(|_| records.get(key())).collect();
    assert!(calls.iter_mut().all(|call| poll_once(call).is_pending()));
    tokio::time::advance(TIMEOUT + Duration::from_secs(1)).await;
    assert!(futures_util::future::join_all(calls).await.iter().all(Result::is_err));
    assert_eq!(records.check(), Ok(()));
}
