//! A store that has lost acknowledged events: a node halts instead of reusing their seqs, and serves again after a repair.

use std::sync::Arc;

use actors::recovery::Resumption;
use actors::{Config, Node};
use schema::block::Block;
use schema::record::Installation;
use schema::{Event, EventBody, InstallationId, RoomId, SlotId};
use store::recovery::{LostEvents, halt_key};
use store::sim::SimCore;
use store::{Append, Embedded, EmbeddedConfig, Expect, Journal, Records, RecordsExt, SimStore};
use uuid::Uuid;

use crate::support::{TestNode, user};

/// Events stay in the tail until they are flushed.
fn config(installation: InstallationId) -> Config {
    let never = std::time::Duration::from_secs(86_400);
    Config { slots: 1, installation, projection_interval: (never, never), ..Config::default() }
}

/// Returns a node with one room at seq 4, and its store as it was at seq 2.
async fn node_and_snapshot() -> (TestNode, RoomId, SimCore) {
    let store = SimStore::default();
    store.store(&Installation { id: InstallationId::default(), created_at: 0, slots: 1 }, Expect::Absent).await.unwrap();
    let node = TestNode::with_config(config(InstallationId::default()), store).await;
    let room = node.create_group(user(1), &[]).await;
    node.post(user(1), room, 1, "kept").await.unwrap();
    let snapshot = node.store.with(|core| core.clone());
    node.post(user(1), room, 2, "lost").await.unwrap();
    node.post(user(1), room, 3, "lost too").await.unwrap();
    (node, room, snapshot)
}

fn texts(events: &[Event]) -> Vec<&str> {
    events[1..].iter().map(|event| if let EventBody::Message(message) = &event.body { message.text.as_str() } else { "" }).collect()
}

async fn restart(store: &SimStore) -> Result<Node, String> {
    store.with(|core| core.restart());
    let started = Node::start(config(InstallationId::default()), Arc::new(store.clone()), Arc::new(store.clone()), Vec::new()).await;
    started.map_err(|error| error.to_string())
}

async fn resume_and_start(store: &SimStore) -> (TestNode, Vec<LostEvents>) {
    store.with(|core| core.restart());
    let on_progress = &|_: &'static str, _: usize, _: usize| {};
    let resumption = Resumption { journal: store, records: store, epoch: store.grant() << 16, keeps_edit_history: true, on_progress };
    let resumed = resumption.run().await.unwrap();
    assert_ne!(resumed.installation, InstallationId::default());
    store.with(|core| core.restart());
    (TestNode::with_config(config(resumed.installation), store.clone()).await, resumed.lost_events)
}

#[tokio::test(start_paused = true)]
async fn a_journal_that_went_backwards_is_not_served_until_it_is_resumed() {
    let (node, room, snapshot) = node_and_snapshot().await;
    assert_eq!(node.node.check_journals(), Ok(()));
    node.store.with(|core| *core = snapshot);
    for _ in 0..3 {
        assert!(node.post(user(1), room, 4, "refused").await.is_err());
        tokio::time::sleep(std::time::Duration::from_secs(5)).await; // poll: paused time, longer than any restart delay
    }
    let reason = node.node.check_journals().unwrap_err();
    assert!(reason.contains("ends at block 2, but 4 were acknowledged") && reason.contains("hubbub store resume"), "{reason}");
    assert!(node.store.get(halt_key(InstallationId::default())).await.unwrap().is_some());
    // The next owner never saw the lost blocks.
    assert!(restart(&node.store).await.is_err_and(|error| error.contains(&reason)));

    let (next, _) = resume_and_start(&node.store).await;
    assert_eq!(next.post(user(1), room, 2, "new").await.unwrap().seq, 3);
    assert_eq!(texts(&next.events(user(1), room).await), ["kept", "new"]);
}

#[tokio::test(start_paused = true)]
async fn resuming_closes_the_gap_below_a_tail_that_was_projected_into_older_data() {
    let (node, room, snapshot) = node_and_snapshot().await;
    node.node.flush().await.unwrap();
    node.post(user(1), room, 4, "in the tail").await.unwrap();
    node.store.with(|core| *core = snapshot);
    node.node.flush().await.unwrap();
    assert!(restart(&node.store).await.is_err_and(|error| error.contains("has gone backwards")));

    let (next, lost) = resume_and_start(&node.store).await;
    assert_eq!(lost, [LostEvents { room, first: 3, last: 4 }]);
    assert_eq!(next.post(user(1), room, 5, "new").await.unwrap().seq, 6);
    assert_eq!(texts(&next.events(user(1), room).await), ["kept", "", "", "in the tail", "new"]);
}

#[tokio::test]
async fn takeover_projection_and_history_work_across_a_repaired_block() {
    let (source, room, _) = node_and_snapshot().await;
    let folder = tempfile::tempdir().unwrap();
    let settings = || EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    let store = Embedded::open(folder.path(), settings()).unwrap();
    store.fence(SlotId(0), 1 << 16).await.unwrap();
    for (head, event) in (0..).zip(source.events(user(1), room).await) {
        let block = Block { events: vec![event] }.encode();
        store.append(Append { slot: SlotId(0), epoch: 1 << 16, head, batch: Uuid::now_v7(), block }).await.unwrap();
    }
    drop(store);
    let log = folder.path().join("journal/1.blocks");
    let mut bytes = std::fs::read(&log).unwrap();
    let at = bytes.windows(4).position(|window| window == b"lost").unwrap();
    bytes[at] ^= 1;
    std::fs::write(log, bytes).unwrap();
    store::embedded::repair(folder.path(), &settings(), None, false).unwrap();

    let store = Arc::new(Embedded::open(folder.path(), settings()).unwrap());
    let node = Node::start(config(InstallationId::default()), store.clone(), store, Vec::new()).await.unwrap();
    for _ in ["from the tail", "from history"] {
        let page = node.reader().page_after(room, 0, 10).await.unwrap().unwrap();
        assert_eq!(texts(&page.events), ["kept", "", "lost too"]);
        node.flush().await.unwrap();
    }
}
