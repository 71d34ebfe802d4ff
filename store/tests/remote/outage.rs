//! A store process that is unreachable, recovers or is replaced.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use schema::record::{Key, Table, Watermark};
use store::{Appended, Error, Fenced, Journal, Records, RecordsExt, Remote, RemoteConfig, SimStore, Write};

use super::proxy::Proxy;
use super::{Process, SLOT, append, secret};

fn short_timeouts(process: &Process) -> RemoteConfig {
    let short = Duration::from_millis(200);
    RemoteConfig { timeout: short, plain_timeout: short, ..RemoteConfig::new(process.server.address().to_string(), secret()) }
}

fn row() -> Key {
    Key::new(Table::Members, &[b"room"], &[b"ann"])
}

#[tokio::test]
async fn open_reports_an_unreachable_store_process() {
    let process = Process::start().await;
    let config = RemoteConfig { open_timeout: Duration::from_millis(200), ..short_timeouts(&process) };
    process.server.stop().await;
    let Err(Error::Unusable(text)) = Remote::open(config).await else { panic!("the store opened") };
    assert!(text.contains("cannot connect") && text.ends_with("start it with `hubbub store serve` or correct store.address"), "{text}");
}

#[tokio::test]
async fn calls_are_unknown_during_an_outage_and_succeed_after_it() {
    let process = Process::start().await;
    let (store, address, node) = (process.store.clone(), process.server.address(), Remote::open(short_timeouts(&process)).await.unwrap());
    assert_eq!(process.node().await.fence(SLOT, 5).await, Ok(Fenced::Ok { head: 0 }));
    process.server.stop().await;
    assert!(matches!(node.append(append(5, 0, 1)).await, Err(Error::Unknown(_))));
    assert!(matches!(node.read(SLOT, 1, 1).await, Err(Error::Unknown(_))));
    assert!(matches!(node.get(row()).await, Err(Error::Unknown(_))));
    assert!(matches!(node.put_many(vec![Write::delete(row(), 1)]).await, Err(Error::Unknown(_))));
    assert!(node.check().unwrap_err().starts_with("the store process is unreachable"));

    let _process = Process::serve(store, address).await;
    let mut retried = node.append(append(5, 0, 1)).await;
    while matches!(retried, Err(Error::Unknown(_))) {
        retried = node.append(append(5, 0, 1)).await;
    }
    // On a busy machine an earlier attempt may have committed after its timeout.
    let committed = Appended::Moved { epoch: 5, head: 1, last_batch: Some(append(5, 0, 1).batch) };
    assert!([Ok(Appended::Applied), Ok(committed)].contains(&retried), "{retried:?}");
    assert_eq!(node.check(), Ok(()));
}

async fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        tokio::time::sleep(Duration::from_millis(5)).await; // poll
    }
}

#[tokio::test]
async fn an_idle_node_reports_a_silent_connection_before_it_gives_the_connection_up() {
    let process = Process::start().await;
    let proxy = Proxy::start(process.server.address()).await;
    let node = Remote::open(RemoteConfig::new(proxy.address.to_string(), secret())).await.unwrap();
    proxy.drop_frames(true);
    wait_until(|| node.check().is_err()).await;
    assert!(node.is_connected());
    wait_until(|| !node.is_connected()).await;
    proxy.drop_frames(false);
    wait_until(|| node.check().is_ok()).await;
    assert_eq!(node.get(row()).await, Ok(None));
}

/// Simulates a power cut on the store process's machine while the nodes keep running.
async fn power_cut(process: Process) -> Process {
    let (store, address) = (process.store.clone(), process.server.address());
    process.server.stop().await;
    store.with(|core| core.crash(|_| false));
    Process::serve(store, address).await
}

#[tokio::test]
async fn acknowledged_rows_survive_a_power_cut_without_a_sync() {
    let process = Process::start().await;
    let node = process.node().await;
    node.put_many(vec![Write { key: row(), stamp: 1, value: Some(Bytes::new()) }]).await.unwrap();
    let _process = power_cut(process).await;
    node.sync().await.unwrap();
    assert!(node.get(row()).await.unwrap().is_some());
}

#[tokio::test]
async fn an_acknowledged_watermark_survives_a_power_cut_without_a_sync() {
    let process = Process::start().await;
    let node = process.node().await;
    node.raise(&Watermark { slot: SLOT, block: 9 }, 9).await.unwrap();
    let _process = power_cut(process).await;
    node.sync().await.unwrap();
    assert_eq!(node.fetch::<Watermark>(Watermark::key_of(SLOT)).await.unwrap().map(|(_, stamp)| stamp), Some(9));
}

#[tokio::test]
async fn a_slow_store_times_out_and_the_client_recovers() {
    let process = Process::start().await;
    let node = Remote::open(short_timeouts(&process)).await.unwrap();
    process.store.stall_reads(true);
    assert!(matches!(node.get(row()).await, Err(Error::Unknown(_))));
    assert_eq!(node.check(), Ok(()), "slow calls are no outage");
    process.store.stall_reads(false);
    let mut result = node.get(row()).await;
    while matches!(result, Err(Error::Unknown(_))) {
        result = node.get(row()).await;
    }
    assert_eq!(result, Ok(None));
}

#[tokio::test]
async fn read_only_errors_reach_the_client() {
    let store = Arc::new(SimStore::new(|_| store::sim::Fault::None));
    let process = Process::serve(store.clone(), "127.0.0.1:0".parse().unwrap()).await;
    let node = process.node().await;
    node.fence(SLOT, 5).await.unwrap();
    store.set_faults(|_| store::sim::Fault::ReadOnly);
    assert!(matches!(node.append(append(5, 0, 1)).await, Err(Error::ReadOnly(_))));
}
