//! After `show`, a connection gets typing and counts only for the rooms on its screen.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use schema::server::{Online, Read, Signal, Typing};
use schema::{RoomId, ServerEvent};

use crate::support::edge::{TestEdge, room, user};
use crate::support::ws_client::Client;

fn show(client: &mut Client, rooms: &[RoomId]) {
    client.send_text(&serde_json::json!({ "show": { "rooms": rooms } }).to_string());
    client.send_text(r#"{"ping":{"id":1}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(_)));
}

fn typing(users: &[u8]) -> ServerEvent {
    ServerEvent::Typing(Typing { room: room(1), users: users.iter().copied().map(user).collect(), count: users.len() as u32 })
}

/// Broadcasts the events in room 1, and returns those that each client receives.
fn broadcast<const N: usize>(edge: &TestEdge, events: &[ServerEvent], clients: [&mut Client; N]) -> [Vec<ServerEvent>; N] {
    let end = ServerEvent::Signal(Signal { room: room(1), user: user(9), kind: "end".into(), data: String::new() });
    for event in events.iter().chain([&end]) {
        edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: EncodedEvent::new(event.clone()), except: None });
    }
    clients.map(|client| std::iter::repeat_with(|| client.event()).take_while(|event| *event != end).collect())
}

#[test]
fn typing_and_counts_follow_the_shown_room_and_released_clients_get_everything() {
    let edge = TestEdge::new();
    let [mut released, mut here, mut elsewhere] = [1, 2, 3].map(|n| edge.member(user(n), &[room(1), room(2)]).0);
    show(&mut here, &[room(1)]);
    show(&mut elsewhere, &[room(2)]);
    let events =
        [typing(&[9]), ServerEvent::Online(Online { room: room(1), count: 3 }), ServerEvent::Read(Read { room: room(1), marks: vec![] })];
    assert_eq!(broadcast(&edge, &events, [&mut released, &mut here, &mut elsewhere]), [&events[..], &events[..2], &[]]);
    show(&mut here, &[]);
    show(&mut elsewhere, &[room(2), room(1)]);
    assert_eq!(broadcast(&edge, &events, [&mut here, &mut elsewhere]), [&[], &events[..2]]);
}

#[test]
fn typist_gets_only_the_changes_that_involve_others() {
    let edge = TestEdge::new();
    let (mut typist, _) = edge.member(user(1), &[room(1)]);
    show(&mut typist, &[room(1)]);
    let events = [typing(&[1]), typing(&[1]), typing(&[1, 2]), typing(&[1]), typing(&[]), typing(&[2]), typing(&[1]), typing(&[])];
    assert_eq!(broadcast(&edge, &events, [&mut typist]), [[2, 3, 5, 6].map(|n| events[n].clone())]);
}

#[test]
fn room_that_is_shown_before_it_is_joined_counts_as_shown() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.member(user(1), &[]);
    show(&mut client, &[room(1)]);
    for _ in ["joined", "joined again"] {
        edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
        assert_eq!(broadcast(&edge, &[typing(&[9])], [&mut client]), [[typing(&[9])]]);
        edge.send_command(WorkerCommand::Leave { connection, room: room(1) });
    }
}

#[test]
fn online_count_is_marked_as_ignored_only_if_no_connection_gets_it() {
    let edge = TestEdge::new();
    let (mut client, _) = edge.member(user(1), &[room(1)]);
    let times_ignored = |client: &mut Client| {
        let event = EncodedEvent::new(ServerEvent::Online(Online { room: room(1), count: 3 }));
        edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: event.clone(), except: None });
        broadcast(&edge, &[], [client]);
        event.times_ignored()
    };
    assert_eq!(times_ignored(&mut client), 0);
    show(&mut client, &[]);
    assert_eq!(times_ignored(&mut client), 1);
    show(&mut client, &[room(1)]);
    assert_eq!(times_ignored(&mut client), 0);
}
