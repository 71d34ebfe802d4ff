//! Read markers, drafts and statuses that are set while the store rejects writes are saved once it recovers, and win over those that a
//! wrong clock stamped. Only the markers are acknowledged meanwhile.

use std::time::Duration;

use actors::Config;
use actors::worker_queue::WorkerCommand;
use schema::client::{Draft, Presence, Read, Status};
use schema::record::Table;
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent};
use store::op::Op;
use store::sim::{Fault, SimStore};

use crate::support::{TestNode, connection_id, user};

const SESSION_TABLES: [Table; 4] = [Table::Markers, Table::Receipts, Table::Drafts, Table::Statuses];

fn fail_session_writes(store: &SimStore) {
    let is_session_write = |op: &Op| match op {
        Op::PutMany(writes) => writes.iter().any(|write| SESSION_TABLES.contains(&write.key.table)),
        Op::PutMax { key, .. } => SESSION_TABLES.contains(&key.table),
        _ => false,
    };
    store.set_faults(move |op| if is_session_write(op) { Fault::Dropped } else { Fault::None });
}

async fn wait_for_ok(fixture: &TestNode, id: u32) {
    let is_ok = |command: &WorkerCommand| match command {
        WorkerCommand::Send { event, .. } => matches!(event.event(), ServerEvent::Ok(done) if done.id == id).then_some(()),
        _ => None,
    };
    fixture.wait_for(is_ok).await;
}

async fn connect(fixture: &TestNode, room: RoomId) -> schema::server::RoomState {
    fixture.connect(user(2), 9, vec![]).await.unwrap();
    let ready = fixture.wait_for_initial_sync(9).await.0;
    ready.rooms.into_iter().find(|state| state.room == room).unwrap()
}

#[tokio::test(start_paused = true)]
async fn session_state_is_saved_after_the_store_recovers() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let head = fixture.post(user(1), room, 1, "read").await.unwrap().seq;
    fixture.connect(user(2), 1, vec![]).await.unwrap();
    fail_session_writes(&fixture.store);
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Read(Read { id: 4, room, seq: head, ordinal: 1 }));
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Draft(Draft { id: 5, room, text: "half a".into() }));
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Presence(Presence { id: 6, status: Status::Invisible }));
    // The repetition changes nothing in the session, but must not be acknowledged either.
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Presence(Presence { id: 7, status: Status::Invisible }));
    wait_for_ok(&fixture, 4).await;
    for id in [5, 6, 7] {
        let refusal = |event: &ServerEvent| match event {
            ServerEvent::Error(refusal) if refusal.id == id => Some(refusal.code),
            _ => None,
        };
        assert_eq!(fixture.wait_for_event(1, refusal).await, ErrorCode::Unavailable);
    }
    // The write fails more than once.
    fixture.node.flush().await.unwrap();
    fixture.store.set_faults(|_| Fault::None);
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let next = TestNode::on_store(fixture.store.clone()).await;
    let state = connect(&next, room).await;
    assert_eq!((state.read_seq, &*state.draft), (head, "half a"));
    assert_eq!(next.node.presence_of(user(1), &[user(2)]).await.unwrap()[0].status, Status::Offline, "the user is still invisible");
}

#[tokio::test(start_paused = true)]
async fn draft_and_status_win_over_those_saved_while_the_clock_was_ahead() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.node.clock().shift(40 * 86_400_000);
    fixture.connect(user(2), 1, vec![]).await.unwrap();
    for (id, status) in [(4, Status::Busy), (5, Status::Online)] {
        fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Presence(Presence { id, status }));
    }
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Draft(Draft { id: 6, room, text: "old".into() }));
    wait_for_ok(&fixture, 6).await;
    fixture.node.flush().await.unwrap();

    fixture.store.with(|core| core.restart());
    let corrected = TestNode::on_store(fixture.store.clone()).await;
    assert_eq!(&*connect(&corrected, room).await.draft, "old");
    corrected.node.handle_client_event(user(2), connection_id(9), ClientEvent::Presence(Presence { id: 7, status: Status::Invisible }));
    corrected.node.handle_client_event(user(2), connection_id(9), ClientEvent::Draft(Draft { id: 8, room, text: "new".into() }));
    wait_for_ok(&corrected, 8).await;
    corrected.node.flush().await.unwrap();

    fixture.store.with(|core| core.restart());
    let restarted = TestNode::on_store(fixture.store.clone()).await;
    assert_eq!(&*connect(&restarted, room).await.draft, "new");
    assert_eq!(restarted.node.presence_of(user(1), &[user(2)]).await.unwrap()[0].status, Status::Offline, "the user is invisible");
}

#[tokio::test(start_paused = true)]
async fn room_joined_during_a_failed_session_activation_arrives_after_recovery() {
    // Sessions passivate at once.
    let config = Config { slots: 4, session_idle: Duration::ZERO, ..Config::default() };
    let fixture = TestNode::with_config(config, SimStore::default()).await;
    let first = fixture.create_group(user(1), &[user(2)]).await;
    fixture.connect(user(2), 1, vec![]).await.unwrap();
    fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Draft(Draft { id: 5, room: first, text: "half a".into() }));
    wait_for_ok(&fixture, 5).await;
    fixture.node.flush().await.unwrap();
    tokio::time::sleep(Duration::from_secs(1_000)).await; // poll: paused time, until the cached session has expired
    fixture.store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    let members = [user(2)];
    let (created, ()) = tokio::join!(fixture.create_group(user(1), &members), async {
        while fixture.store.held().is_empty() {
            tokio::task::yield_now().await;
        }
        fixture.store.fail_reads(usize::MAX);
        fixture.store.release_all();
    });
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, longer than the activation is retried
    fixture.store.fail_reads(0);
    let arrives = fixture.wait_for(|command| match command {
        WorkerCommand::Send { connection, event } if *connection == connection_id(1) => {
            matches!(event.event(), ServerEvent::Room(state) if state.room == created).then_some(())
        }
        _ => None,
    });
    tokio::time::timeout(Duration::from_secs(60), arrives).await.expect("the connection receives the room");
}
