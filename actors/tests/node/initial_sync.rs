//! Initial sync and resume: there is no gap between missed events and live events.

use std::sync::Arc;
use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use schema::client::{Read, Resume, RoomCommand};
use schema::{ClientEvent, ServerEvent, limits};
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestNode, connection_id, header, user};

#[tokio::test]
async fn a_resumed_connection_gets_every_event_once() {
    let fixture = Arc::new(TestNode::new().await);
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let posting = {
        let fixture = fixture.clone();
        tokio::spawn(async move {
            for n in 1..=200 {
                fixture.post(user(1), room, n, &n.to_string()).await.unwrap();
            }
        })
    };
    while fixture.node.rooms(user(1)).await.unwrap()[0].head < 50 {
        tokio::task::yield_now().await;
    }
    fixture.connect(user(2), 7, vec![Resume { room, seq: 10 }]).await.unwrap();
    let (ready, missed) = fixture.wait_for_initial_sync(7).await;
    posting.await.unwrap();
    let mut seqs: Vec<u64> = missed.iter().filter_map(|e| if let ServerEvent::Event(e) = e { Some(e.seq) } else { None }).collect();
    assert_eq!(seqs.last().copied(), Some(ready.rooms[0].head));
    seqs.extend(fixture.broadcast_events(room).iter().map(|e| e.seq));
    assert_eq!(seqs, (11..=201).collect::<Vec<_>>());
}

#[tokio::test]
async fn too_many_missed_events_become_an_explicit_gap() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    for n in 1..=limits::RESUME_ROOM_EVENTS_MAX + 1 {
        fixture.post(user(1), room, n, "x").await.unwrap();
    }
    fixture.connect(user(1), 1, vec![Resume { room, seq: 1 }]).await.unwrap();
    let (ready, missed) = fixture.wait_for_initial_sync(1).await;
    let [ServerEvent::Gap(gap)] = &missed[..] else { panic!("{missed:?}") };
    assert_eq!((gap.from, gap.to), (2, ready.rooms[0].head));
}

#[tokio::test]
async fn new_room_reaches_existing_connections() {
    let fixture = TestNode::new().await;
    fixture.connect(user(2), 3, vec![]).await.unwrap();
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let room_state = |command: &WorkerCommand| match command {
        WorkerCommand::Send { connection, event } if *connection == connection_id(3) => match event.event() {
            ServerEvent::Room(state) if state.room == room => Some(state.clone()),
            _ => None,
        },
        _ => None,
    };
    assert_eq!(fixture.wait_for(room_state).await.head, 1);
    fixture.post(user(1), room, 1, "welcome").await.unwrap();
    fixture.execute(user(1), header(room, 2), RoomCommand::Kick { user: user(2) }).await.unwrap();
    let removed = |command: &WorkerCommand| {
        if let WorkerCommand::Batch { removed: Some(removed_user), .. } = command { Some(*removed_user) } else { None }
    };
    assert_eq!(fixture.wait_for(removed).await, user(2));
}

#[tokio::test]
async fn read_marker_beyond_the_head_is_rejected() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let head = fixture.post(user(1), room, 1, "unread").await.unwrap().seq;
    fixture.connect(user(2), 1, vec![]).await.unwrap();
    fixture.wait_for_initial_sync(1).await;
    for (id, seq, ordinal) in [(7, head + 1_000_000, 1_000_000), (8, head, 0)] {
        fixture.node.handle_client_event(user(2), connection_id(1), ClientEvent::Read(Read { id, room, seq, ordinal }));
    }
    let member_error = |command: &WorkerCommand| match command {
        WorkerCommand::Send { event, .. } => match event.event() {
            ServerEvent::Error(refusal) if refusal.id == 7 => Some(refusal.code),
            _ => None,
        },
        _ => None,
    };
    assert_eq!(fixture.wait_for(member_error).await, schema::ErrorCode::BadRequest);
    // A non-member must not learn that the room exists, or probe for its head.
    fixture.connect(user(3), 2, vec![]).await.unwrap();
    fixture.wait_for_initial_sync(2).await;
    fixture.node.handle_client_event(user(3), connection_id(2), ClientEvent::Read(Read { id: 9, room, seq: head + 1, ordinal: 0 }));
    let non_member_error = |command: &WorkerCommand| match command {
        WorkerCommand::Send { event, .. } => match event.event() {
            ServerEvent::Error(refusal) if refusal.id == 9 => Some(refusal.code),
            _ => None,
        },
        _ => None,
    };
    assert_eq!(fixture.wait_for(non_member_error).await, schema::ErrorCode::NotFound);
    let state = fixture.node.room(user(2), room).await.unwrap();
    assert_eq!((state.read_seq, state.read_ordinal), (head, state.ordinal), "a marker at the head takes the room's ordinal");
    assert!(fixture.node.read(user(2), room, head + 1, 1).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_reconnect_after_two_idle_hours_writes_nothing() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let seq = fixture.post(user(1), room, 1, "hello").await.unwrap().seq;
    fixture.attach(user(2), 1, Vec::new()).await;
    tokio::time::sleep(Duration::from_secs(2 * 3_600)).await; // poll: paused time; the client idles

    let (record, writes) = std::sync::mpsc::channel();
    fixture.store.set_faults(move |op| {
        // A fence with the lowest epoch only reads the slot's epoch. Trims are periodic, because this store's clock never seals a segment.
        if !matches!(op, Op::Fence { epoch: 1, .. } | Op::Trim { .. }) {
            let _ = record.send(format!("{op:?}"));
        }
        Fault::None
    });
    fixture.node.detach(user(2), connection_id(1));
    tokio::time::sleep(Duration::from_secs(60)).await; // poll: paused time; the user goes offline
    assert_eq!(fixture.attach(user(2), 2, vec![Resume { room, seq }]).await.rooms[0].head, seq);
    tokio::time::sleep(Duration::from_secs(60)).await; // poll: paused time; a delayed write would be due
    assert_eq!(writes.try_recv().ok(), None);
}
