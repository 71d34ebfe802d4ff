//! Sessions passivate early and reactivate often, without reading their state again.

use std::sync::Arc;
use std::time::Duration;

use actors::worker_queue::WorkerQueue;
use actors::{Config, ConnectRequest, Node};
use schema::client::RoomCommand;
use schema::record::{DraftRow, Table};
use store::{Records, SimStore, Write};

use crate::node::counting_store::CountingStore;
use crate::support::{TestNode, connection_id, header, user};

/// Creates a room of two users and restarts the node with sessions that passivate at once. User 2 then reads the room.
async fn restarted() -> (Node, Arc<CountingStore>, u64) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let head = fixture.post(user(1), room, 1, "read").await.unwrap().seq;
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let store = CountingStore::new(&fixture.store);
    let config = Config { slots: 4, session_idle: Duration::ZERO, offline_after: Duration::ZERO, ..Config::default() };
    let node = Node::start(config, Arc::new(fixture.store.clone()), store.clone(), Vec::new()).await.unwrap();
    node.read(user(2), room, head, 1).await.unwrap();
    (node, store, head)
}

#[tokio::test(start_paused = true)]
async fn reactivated_session_is_read_from_the_store_once() {
    let (node, store, head) = restarted().await;
    for _ in 0..5 {
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time; passivation cannot be observed
        assert_eq!(node.rooms(user(2)).await.unwrap()[0].read_seq, head);
    }
    let tables = [Table::RoomList, Table::Mentions, Table::Markers, Table::Drafts, Table::Statuses];
    assert_eq!(tables.map(|table| store.reads(table)), [1; 5]);
}

#[tokio::test(start_paused = true)]
async fn member_who_returns_has_the_stored_marker() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let head = fixture.post(user(1), room, 1, "read").await.unwrap().seq;
    fixture.node.read(user(2), room, head, 1).await.unwrap();
    fixture.connect(user(2), 1, Vec::new()).await.unwrap();
    for pause in [Duration::ZERO, Duration::from_secs(600)] {
        fixture.execute(user(1), header(room, head), RoomCommand::Kick { user: user(2) }).await.unwrap();
        tokio::time::sleep(pause).await; // poll: paused time, until only the packed snapshot is left
        fixture.execute(user(1), header(room, head), RoomCommand::Invite { user: user(2) }).await.unwrap();
        assert_eq!(fixture.node.room(user(2), room).await.unwrap().read_seq, head, "after {pause:?}");
    }
}

#[tokio::test]
async fn mention_while_offline_survives_a_reconnect_before_it_is_projected() {
    const NEVER: Duration = Duration::from_secs(3_600);
    let fixture =
        TestNode::with_config(Config { slots: 4, projection_interval: (NEVER, NEVER), ..Config::default() }, SimStore::default()).await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.node.flush().await.unwrap();
    fixture.connect(user(2), 1, Vec::new()).await.unwrap();
    fixture.node.detach(user(2), connection_id(1));
    let mention_seq = fixture.post(user(1), room, 1, &format!("<@{}> here", user(2))).await.unwrap().seq;
    fixture.connect(user(2), 2, Vec::new()).await.unwrap();
    fixture.node.flush().await.unwrap();
    fixture.connect(user(2), 3, Vec::new()).await.unwrap();
    assert_eq!(fixture.wait_for_initial_sync(3).await.0.rooms[0].mentions, [mention_seq]);
}

#[tokio::test(start_paused = true)]
async fn user_with_a_cleared_draft_is_read_once_for_two_devices() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let cleared = DraftRow { user: user(2), room, text: String::new(), unread_from: None };
    fixture.store.put_many(vec![Write::put(&cleared, 1)]).await.unwrap();
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let store = CountingStore::new(&fixture.store);
    store.may_read.add_permits(1_000);
    let (config, queue) = (Config { slots: 4, ..Config::default() }, WorkerQueue::new(0, 1 << 20, || {}));
    let node = Node::start(config, Arc::new(fixture.store.clone()), store.clone(), vec![queue]).await.unwrap();
    for connection in [1, 2].map(connection_id) {
        let (device, login) = Default::default();
        node.attach(ConnectRequest { user: user(2), device, login, connection, resume: Vec::new() }).await.unwrap();
    }
    assert_eq!(store.reads(Table::Drafts), 1);
}
