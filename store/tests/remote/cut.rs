//! A connection breaks while a call is in flight. A write's outcome is then unknown, and an identical retry reveals it.

use bytes::Bytes;
use schema::record::{Key, Table};
use store::remote::Call;
use store::{Append, Appended, Error, Expect, Fenced, Journal, Put, Records, Remote, Write};
use uuid::Uuid;

use super::proxy::{Cut, Proxy};
use super::{Process, SLOT, append, node};

struct Fixture {
    process: Process,
    proxy: Proxy,
    node: Remote,
}

async fn fixture() -> Fixture {
    let process = Process::start().await;
    let proxy = Proxy::start(process.server.address()).await;
    let node = node(proxy.address).await;
    Fixture { process, proxy, node }
}

fn is_append(call: &Call) -> bool {
    matches!(call, Call::Append { .. })
}

fn assert_unknown<T: std::fmt::Debug>(result: Result<T, Error>) {
    assert!(matches!(result, Err(Error::Unknown(_))), "{result:?}");
}

async fn block_numbers(node: &Remote) -> Vec<u64> {
    node.read(SLOT, 1, 10).await.unwrap().into_iter().map(|block| block.number).collect()
}

#[tokio::test]
async fn retry_reveals_the_outcome_of_an_interrupted_append() {
    let Fixture { process: _process, proxy, node } = fixture().await;
    assert_eq!(node.fence(SLOT, 5).await, Ok(Fenced::Ok { head: 0 }));
    let own_batch = Some(Uuid::from_u128(2));
    for (cut, head, id, retried) in [
        (Cut::BeforeRequest, 0, 1, Appended::Applied),
        (Cut::BeforeResponse, 1, 2, Appended::Moved { epoch: 5, head: 2, last_batch: own_batch }),
    ] {
        proxy.cut(cut, is_append);
        assert_unknown(node.append(append(5, head, id)).await);
        assert!(proxy.has_cut());
        assert_eq!(node.append(append(5, head, id)).await, Ok(retried), "{cut:?}");
    }
    assert_eq!(block_numbers(&node).await, [1, 2]);
}

#[tokio::test]
async fn an_unsent_append_uses_the_next_connection() {
    let Fixture { process: _process, proxy, node } = fixture().await;
    assert_eq!(node.fence(SLOT, 5).await, Ok(Fenced::Ok { head: 0 }));
    proxy.cut(Cut::BeforeRequest, |call| matches!(call, Call::Trim { .. }));
    assert_unknown(node.trim(SLOT, 0).await);
    assert_eq!(node.append(append(5, 0, 1)).await, Ok(Appended::Applied));
}

#[tokio::test]
async fn append_committed_before_a_takeover_is_reported_after_it() {
    let Fixture { process, proxy, node } = fixture().await;
    let other = process.node().await;
    node.fence(SLOT, 5).await.unwrap();
    proxy.cut(Cut::BeforeResponse, is_append);
    assert_unknown(node.append(append(5, 0, 1)).await);
    assert_eq!(other.fence(SLOT, 6).await, Ok(Fenced::Ok { head: 1 }));
    let committed = Appended::Moved { epoch: 6, head: 1, last_batch: Some(Uuid::from_u128(1)) };
    assert_eq!(node.append(append(5, 0, 1)).await, Ok(committed));
}

#[tokio::test]
async fn append_not_committed_before_a_takeover_never_commits() {
    let Fixture { process, proxy, node } = fixture().await;
    let other = process.node().await;
    node.fence(SLOT, 5).await.unwrap();
    proxy.cut(Cut::BeforeRequest, is_append);
    assert_unknown(node.append(append(5, 0, 1)).await);
    assert_eq!(other.fence(SLOT, 6).await, Ok(Fenced::Ok { head: 0 }));
    assert_eq!(node.append(append(5, 0, 1)).await, Ok(Appended::Moved { epoch: 6, head: 0, last_batch: None }));
    assert_eq!(block_numbers(&other).await, [0; 0]);
}

#[tokio::test]
async fn an_interrupted_fence_is_unknown_and_can_be_retried() {
    let Fixture { process: _process, proxy, node } = fixture().await;
    for (cut, epoch) in [(Cut::BeforeRequest, 5), (Cut::BeforeResponse, 6)] {
        proxy.cut(cut, |call| matches!(call, Call::Fence { .. }));
        assert_unknown(node.fence(SLOT, epoch).await);
        assert_eq!(node.fence(SLOT, epoch).await, Ok(Fenced::Ok { head: 0 }), "{cut:?}");
    }
}

#[tokio::test]
async fn conditional_write_with_a_lost_response_is_not_resent() {
    let Fixture { process: _process, proxy, node } = fixture().await;
    let key = Key::new(Table::Usernames, &[b"ann"], &[]);
    proxy.cut(Cut::BeforeResponse, |call| matches!(call, Call::Put { .. }));
    assert_unknown(node.put(key.clone(), Bytes::new(), Expect::Any).await);
    assert_eq!(node.put(key, Bytes::new(), Expect::Absent).await, Ok(Put::Conflict { version: 1 }));
}

#[tokio::test]
async fn an_interrupted_read_is_resent_transparently() {
    let Fixture { process: _process, proxy, node } = fixture().await;
    let key = Key::new(Table::Members, &[b"room"], &[b"ann"]);
    node.put_many(vec![Write { key: key.clone(), stamp: 1, value: Some(Bytes::from_static(b"row")) }]).await.unwrap();
    for cut in [Cut::BeforeRequest, Cut::BeforeResponse] {
        proxy.cut(cut, |call| matches!(call, Call::Get { .. }));
        assert_eq!(node.get(key.clone()).await.unwrap().unwrap().stamp, 1, "{cut:?}");
        assert!(proxy.has_cut());
    }
}

#[tokio::test]
async fn the_lower_epoch_is_rejected_across_connections() {
    let process = Process::start().await;
    let (one, two) = (process.node().await, process.node().await);
    assert_eq!(one.fence(SLOT, 5).await, Ok(Fenced::Ok { head: 0 }));
    assert_eq!(one.append(append(5, 0, 1)).await, Ok(Appended::Applied));
    assert_eq!(two.fence(SLOT, 6).await, Ok(Fenced::Ok { head: 1 }));
    let last_batch = Some(Uuid::from_u128(1));
    assert_eq!(one.append(append(5, 1, 2)).await, Ok(Appended::Moved { epoch: 6, head: 1, last_batch }));
    assert_eq!(one.fence(SLOT, 5).await, Ok(Fenced::Stale { epoch: 6 }));
    assert_eq!(two.append(Append { batch: Uuid::from_u128(3), ..append(6, 1, 3) }).await, Ok(Appended::Applied));
    assert_eq!(block_numbers(&one).await, [1, 2]);
}
