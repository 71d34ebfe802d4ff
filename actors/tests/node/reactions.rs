//! In a large room, reactions wait for the next tick and share a frame. In other rooms they are sent at once.

use actors::worker_queue::WorkerCommand;
use schema::client::RoomCommand;
use schema::{RoomId, ServerEvent};
use tokio::time::Instant;

use crate::support::{TestNode, header, post, user};

fn react(target: u64) -> RoomCommand {
    RoomCommand::React { target, emoji: "👋".into(), on: true }
}

/// Creates a room with this many connected members and one message.
async fn room_of(fixture: &TestNode, members: u8) -> RoomId {
    let all: Vec<_> = (2..=members).map(user).collect();
    let room = fixture.create_group(user(1), &all).await;
    for n in 1..=members {
        fixture.connect(user(n), u32::from(n), Vec::new()).await.unwrap();
        fixture.wait_for_initial_sync(u32::from(n)).await;
    }
    assert_eq!(fixture.execute(user(1), header(room, 1), post("hi")).await.unwrap().seq, 2);
    wait_for_broadcast(fixture, room, 2).await;
    room
}

async fn wait_for_broadcast(fixture: &TestNode, room: RoomId, seq: u64) {
    let reaches_seq = |command: &WorkerCommand| matches!(command, WorkerCommand::Batch { room: target, events, .. } if *target == room && events.iter().flat_map(|event| event.events()).any(|event| event.seq >= seq));
    fixture.wait_for(|command| reaches_seq(command).then_some(())).await;
}

/// Describes the worker's commands for the room after its first message, in order: frames by their seqs, joins and parts.
fn worker_log(fixture: &TestNode, room: RoomId) -> Vec<String> {
    let entries = fixture.find_all(|command| match command {
        WorkerCommand::Batch { room: target, events, .. } if *target == room => {
            let frame = |event: &actors::worker_queue::EncodedEvent| {
                let seqs: Vec<u64> = event.events().iter().map(|event| event.seq).collect();
                let name = if matches!(event.event(), ServerEvent::Events(_)) { "events" } else { "event" };
                format!("{name} {}..={}", seqs[0], seqs[seqs.len() - 1])
            };
            Some(events.iter().map(frame).collect())
        }
        WorkerCommand::Join { connection, room: target, .. } if *target == room => Some(vec![format!("join {}", connection.index)]),
        _ => None,
    });
    entries.into_iter().flatten().skip_while(|entry: &String| entry != "event 2..=2").skip(1).collect()
}

#[tokio::test(start_paused = true)]
async fn reactions_in_a_large_room_are_acknowledged_first_and_share_a_frame() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 120).await;
    for n in 1..=50 {
        let committed = fixture.execute(user(n), header(room, 2), react(2)).await.unwrap();
        assert_eq!(committed.seq, u64::from(n) + 2);
    }
    assert_eq!(worker_log(&fixture, room), [""; 0], "the reactions are acknowledged before the next tick");
    wait_for_broadcast(&fixture, room, 52).await;
    assert_eq!(worker_log(&fixture, room), ["events 3..=52"]);
    let broadcast: Vec<_> = fixture.broadcast_events(room).into_iter().filter(|event| event.seq > 2).collect();
    let stored: Vec<_> = fixture.events(user(1), room).await.into_iter().filter(|event| event.seq > 2).collect();
    assert_eq!(broadcast, stored, "the frame contains the complete events");
}

#[tokio::test(start_paused = true)]
async fn message_is_sent_at_once_after_the_buffered_reactions() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 120).await;
    for n in 1..=3 {
        fixture.execute(user(n), header(room, 2), react(2)).await.unwrap();
    }
    let started = Instant::now();
    fixture.post(user(4), room, 5, "hello").await.unwrap();
    wait_for_broadcast(&fixture, room, 6).await;
    assert_eq!(started.elapsed(), std::time::Duration::ZERO, "paused time advances only when all tasks wait");
    assert_eq!(worker_log(&fixture, room), ["events 3..=5", "event 6..=6"]);
}

#[tokio::test(start_paused = true)]
async fn joins_and_leaves_flush_the_buffered_reactions() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 120).await;
    fixture.execute(user(1), header(room, 2), react(2)).await.unwrap();
    fixture.execute(user(2), header(room, 2), react(2)).await.unwrap();
    fixture.connect(user(1), 200, vec![schema::client::Resume { room, seq: 3 }]).await.unwrap();
    let (ready, missed) = fixture.wait_for_initial_sync(200).await;
    assert_eq!(ready.rooms[0].head, 4);
    assert!(matches!(&missed[..], [ServerEvent::Event(event)] if event.seq == 4), "earlier events are resumed: {missed:?}");
    fixture.execute(user(3), header(room, 2), react(2)).await.unwrap();
    fixture.execute(user(5), header(room, 2), RoomCommand::Leave).await.unwrap();
    fixture.wait_for(|command| matches!(command, WorkerCommand::Batch { removed: Some(_), .. }).then_some(())).await;
    assert_eq!(worker_log(&fixture, room), ["events 3..=4", "join 200", "event 5..=5", "event 6..=6"]);
}

#[tokio::test(start_paused = true)]
async fn reaction_in_a_small_room_is_sent_at_once() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 20).await;
    let started = Instant::now();
    fixture.execute(user(1), header(room, 2), react(2)).await.unwrap();
    wait_for_broadcast(&fixture, room, 3).await;
    assert_eq!((started.elapsed(), worker_log(&fixture, room)), (std::time::Duration::ZERO, vec!["event 3..=3".to_owned()]));
}
