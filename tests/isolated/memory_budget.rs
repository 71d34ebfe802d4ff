//! Rooms and memtables shrink when the process's memory budget does, and lose nothing.

use std::sync::Arc;
use std::time::Duration;

use actors::{Config, Destination, Node, Submission};
use schema::client::{RequestHeader, RoomCommand};
use schema::record::{Key, Table};
use schema::{Cmid, RoomId, RoomKind, RoomSettings, UserId};
use store::memory::{Holdings, Kind};
use store::{Embedded, EmbeddedConfig, Records, SimStore};
use tokio::sync::oneshot;
use uuid::Uuid;

fn held(kind: Kind) -> u64 {
    Holdings::measure().bytes_of(kind)
}

async fn submit(node: &Node, room: RoomId, cmid: Cmid, command: RoomCommand) -> u64 {
    let (reply_tx, reply_rx) = oneshot::channel();
    let header = RequestHeader { id: 0, room, cmid, after: 0, prev: None };
    node.submit([Submission { user: UserId::from_bytes([1; 16]), header, command, destination: Destination::Caller(reply_tx) }]);
    reply_rx.await.unwrap().unwrap().seq
}

#[tokio::test(start_paused = true)]
async fn idle_rooms_unload_under_pressure_and_still_recognise_a_retry() {
    if crate::ran_in_subprocess() {
        return;
    }
    let store = Arc::new(SimStore::default());
    let config = Config { slots: 4, room_idle: Duration::from_secs(3_600), ..Config::default() };
    let node = Node::start(config, store.clone(), store, Vec::new()).await.unwrap();
    let room = RoomId(Uuid::now_v7());
    let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
    submit(&node, room, Cmid(Uuid::now_v7()), create).await;
    let post = || RoomCommand::Post { text: "x".repeat(10_000), reply: None, origin: None };
    let cmids = [(); 10].map(|()| Cmid(Uuid::now_v7()));
    for cmid in cmids {
        submit(&node, room, cmid, post()).await;
    }
    let run_with_budget = async |bytes: u64| {
        for _ in 0..30 {
            Holdings::measure().divide(bytes);
            node.apply_memory_limit();
            tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
        }
    };

    run_with_budget(1 << 30).await;
    assert!(held(Kind::Rooms) > 100_000);
    run_with_budget(0).await;
    assert_eq!(held(Kind::Rooms), 0);

    assert_eq!(submit(&node, room, cmids[0], post()).await, 2);
    assert_eq!(submit(&node, room, Cmid(Uuid::now_v7()), post()).await, 12);
}

#[tokio::test(start_paused = true)]
async fn dormant_rooms_hold_no_text_and_give_way_to_the_budget() {
    const ROOMS: u64 = 3_000;
    if crate::ran_in_subprocess() {
        return;
    }
    let store = Arc::new(SimStore::default());
    let node = Node::start(Config { slots: 4, ..Config::default() }, store.clone(), store, Vec::new()).await.unwrap();
    let before = held(Kind::Caches);
    let rooms: Vec<RoomId> = (0..ROOMS).map(|_| RoomId(Uuid::now_v7())).collect();
    let post = || RoomCommand::Post { text: "x".repeat(3_000), reply: None, origin: None };
    for room in &rooms {
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
        submit(&node, *room, Cmid(Uuid::now_v7()), create).await;
        submit(&node, *room, Cmid(Uuid::now_v7()), post()).await;
    }
    tokio::time::sleep(Duration::from_secs(120)).await; // poll: paused time
    let dormant = held(Kind::Caches) - before;
    assert_eq!(held(Kind::Rooms), 0);
    assert!((700..2_000).contains(&(dormant / ROOMS)), "{dormant} bytes");

    Holdings::measure().divide(0);
    assert!(held(Kind::Caches) < before + dormant);
    for room in &rooms {
        assert_eq!(submit(&node, *room, Cmid(Uuid::now_v7()), post()).await, 3);
    }
}

#[tokio::test]
async fn memtables_are_flushed_under_pressure() {
    if crate::ran_in_subprocess() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let config = EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    let store = Embedded::open(folder.path(), config).unwrap();
    let key = |number: u64| Key::new(Table::Markers, &[&Uuid::from_u64_pair(0, number).into_bytes()], &[]);
    let mut rows = 0;
    // The writer measures only after a write.
    let mut write_until = async |value_bytes: usize, is_done: fn(u64) -> bool| {
        while !is_done(held(Kind::Memtables)) {
            assert!(rows < 2_000, "the memtables hold {} bytes", held(Kind::Memtables));
            store.put_max(key(rows), vec![7; value_bytes].into(), 1).await.unwrap();
            rows += 1;
            tokio::time::sleep(Duration::from_millis(10)).await; // poll
        }
    };

    write_until(100_000, |bytes| bytes > 15 << 20).await;
    Holdings::measure().divide(0);
    write_until(10_000, |bytes| bytes < 5 << 20).await;

    assert_eq!(store.get(key(0)).await.unwrap().unwrap().value.len(), 100_000);
}
