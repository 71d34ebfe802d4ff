//! Slow clients lose no durable event and do not affect other clients.

use std::collections::BTreeSet;

use actors::history::EncodedPage;
use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::WorkerEvent;
use schema::client::History;
use schema::rest::Page;
use schema::server::Typing;
use schema::wire::Format;
use schema::{ClientEvent, CloseCode, ConnectionId, ErrorCode, RoomId, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, Received};

/// The number of 16 KiB messages that is twice what loopback sockets buffer.
pub(super) const FLOOD: u64 = 1024;

/// A flood can outlast the default `slow_ms` on a busy machine, which would close the stalled reader too early.
pub(super) fn without_slow_timeout() -> Limits {
    Limits { slow_ms: u32::MAX, ..Limits::default() }
}

pub(super) fn flood(edge: &TestEdge, to: RoomId, seqs: std::ops::RangeInclusive<u64>, neighbour: &mut Client) {
    let text = "x".repeat(16 * 1024);
    for seq in seqs {
        edge.broadcast(to, vec![message(to, seq, &text)]);
        assert_eq!(next_seq(neighbour), seq);
    }
}

fn next_seq(client: &mut Client) -> u64 {
    match client.event() {
        ServerEvent::Event(event) => event.seq,
        other => panic!("expected an event, got {other:?}"),
    }
}

fn page(connection: ConnectionId, room: RoomId, to: u64, head: u64) -> WorkerCommand {
    let format = Format::Json;
    let bytes = format.encode(&Page { room, from: 1, to, head, ordinal: to, events: Vec::new(), marks: Vec::new(), reactions: Vec::new() });
    WorkerCommand::Page { connection, id: 1, page: EncodedPage { room, to, head, format, bytes } }
}

/// Reads consecutive events. Returns the last seq and the first other event.
fn run_of_events(client: &mut Client) -> (u64, ServerEvent) {
    let mut last = 0;
    loop {
        match client.event() {
            ServerEvent::Event(event) => {
                assert_eq!(event.seq, last + 1, "no event is skipped before `behind`");
                last = event.seq;
            }
            other => return (last, other),
        }
    }
}

#[test]
fn slow_client_gets_behind_once_and_catches_up_without_affecting_others() {
    let edge = TestEdge::with(without_slow_timeout());
    let (mut slow, connection) = edge.member(user(1), &[room(1)]);
    let (mut neighbour, _) = edge.member(user(2), &[room(1)]);
    flood(&edge, room(1), 1..=FLOOD, &mut neighbour);

    let (last, behind) = run_of_events(&mut slow);
    let ServerEvent::Behind(behind) = behind else { panic!("{behind:?}") };
    assert_eq!((behind.room, behind.head), (room(1), last + 1), "behind names the first event that did not fit");
    assert!(last < FLOOD);

    // A page that stops short of the withheld events triggers another `behind` with the current head.
    edge.send_command(page(connection, room(1), last + 1, FLOOD));
    assert!(matches!(slow.event(), ServerEvent::History(_)));
    assert!(matches!(slow.event(), ServerEvent::Behind(behind) if behind.head == FLOOD));
    edge.broadcast(room(1), vec![message(room(1), FLOOD + 1, "withheld too")]);
    assert_eq!(next_seq(&mut neighbour), FLOOD + 1);
    edge.send_command(page(connection, room(1), FLOOD + 1, FLOOD + 1));
    edge.broadcast(room(1), vec![message(room(1), FLOOD + 2, "flows again")]);
    assert!(matches!(slow.event(), ServerEvent::History(_)));
    assert_eq!(next_seq(&mut slow), FLOOD + 2);
    assert_eq!(next_seq(&mut neighbour), FLOOD + 2);
}

#[test]
fn typing_is_dropped_for_a_client_that_is_behind() {
    let edge = TestEdge::with(Limits { outbox_frames_max: 64, ..without_slow_timeout() });
    let (mut slow, _) = edge.member(user(1), &[room(1)]);
    let (mut neighbour, _) = edge.member(user(2), &[room(1)]);
    flood(&edge, room(1), 1..=FLOOD, &mut neighbour);
    let typing = EncodedEvent::new(ServerEvent::Typing(Typing { room: room(1), users: vec![user(2)], count: 1 }));
    for _ in 0..200 {
        edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: typing.clone(), except: None });
    }
    for _ in 0..200 {
        assert!(matches!(neighbour.event(), ServerEvent::Typing(_)));
    }
    slow.send_text(r#"{"ping":{"id":1}}"#);
    let (mut behind, mut typings) = (0, 0);
    loop {
        match slow.event() {
            ServerEvent::Event(_) => {}
            ServerEvent::Typing(_) => typings += 1,
            ServerEvent::Behind(_) => behind += 1,
            ServerEvent::Pong(_) => break,
            other => panic!("{other:?}"),
        }
    }
    assert_eq!((behind, typings), (1, 0));
}

#[test]
fn a_reader_without_progress_is_closed_as_slow() {
    let edge = TestEdge::with(Limits { slow_ms: 200, linger_ms: 200, ..Limits::default() });
    let (slow, connection) = edge.member(user(1), &[room(1)]);
    let (mut neighbour, _) = edge.member(user(2), &[room(1)]);
    flood(&edge, room(1), 1..=FLOOD, &mut neighbour);
    assert!(
        matches!(edge.next_worker_event(), WorkerEvent::Closed { connection: closed, user: Some(closed_user) } if closed == connection && closed_user == user(1))
    );
    drop(slow);
}

#[test]
fn memory_pressure_closes_only_the_slowest_connections_needed() {
    let edge = TestEdge::with(without_slow_timeout());
    let (_slow, second) = edge.member(user(1), &[room(1)]);
    let (_slowest, first) = edge.member(user(2), &[room(1)]);
    let (mut neighbour, _) = edge.member(user(3), &[room(1)]);
    flood(&edge, room(1), 1..=FLOOD, &mut neighbour);
    edge.send_command(WorkerCommand::Send { connection: first, event: message(room(2), 1, &"x".repeat(32 * 1024)) });
    for expected in [first, second] {
        edge.send_command(WorkerCommand::CloseSlowest { bytes: 1 });
        assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { connection, .. } if connection == expected));
        edge.broadcast(room(2), Vec::new());
    }
    edge.send_command(WorkerCommand::CloseSlowest { bytes: u64::MAX });
    edge.broadcast(room(1), vec![message(room(1), FLOOD + 1, "who keeps up stays")]);
    assert_eq!(next_seq(&mut neighbour), FLOOD + 1);
    assert!(edge.has_no_events());
}

#[test]
fn unread_responses_close_the_connection_at_the_outbox_limit() {
    let edge = TestEdge::with(Limits { linger_ms: 20_000, ..Limits::default() });
    let (mut slow, connection) = edge.member(user(1), &[room(1)]);
    let text = "x".repeat(64 * 1024);
    let response = message(room(1), 1, &text);
    while edge.has_no_events() {
        edge.send_command(WorkerCommand::Send { connection, event: response.clone() });
    }
    loop {
        match slow.next() {
            Received::Text(_) => {}
            Received::Close(code, _) => return assert_eq!(code, Some(CloseCode::Slow.number())),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn pages_that_do_not_fit_get_busy_and_the_connection_stays_open() {
    // The second size exceeds the whole outbox.
    for text_bytes in [500 << 10, 2 << 20] {
        let edge = TestEdge::with(without_slow_timeout());
        let (mut client, connection) = edge.member(user(1), &[room(1)]);
        let (mut neighbour, _) = edge.member(user(2), &[room(2)]);
        let ServerEvent::Event(event) = message(room(1), 1, &"x".repeat(text_bytes)).event().clone() else { panic!() };
        let format = Format::Json;
        let bytes = format.encode(&Page {
            room: room(1),
            from: 1,
            to: 1,
            head: 1,
            ordinal: 1,
            events: vec![event],
            marks: Vec::new(),
            reactions: Vec::new(),
        });
        let send_page = |id| {
            let page = EncodedPage { room: room(1), to: 1, head: 1, format, bytes: bytes.clone() };
            edge.send_command(WorkerCommand::Page { connection, id, page });
        };
        for id in 1..=40 {
            send_page(id);
            edge.broadcast(room(2), vec![message(room(2), id.into(), "the page has been handled")]);
            assert_eq!(next_seq(&mut neighbour), u64::from(id));
        }

        let mut refused = Vec::new();
        for id in 1..=40 {
            match client.event() {
                ServerEvent::History(page) => assert_eq!(page.id, id),
                ServerEvent::Error(refusal) => {
                    assert_eq!((refusal.id, refusal.code), (id, ErrorCode::Busy));
                    refused.push(id);
                }
                other => panic!("{other:?}"),
            }
        }
        assert!(refused[0] > 1);
        send_page(refused[0]);
        assert!(matches!(client.event(), ServerEvent::History(page) if page.id == refused[0]));
    }
}

#[test]
fn gap_in_room_events_is_reported_as_behind() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.member(user(1), &[room(1), room(2)]);
    edge.broadcast(room(1), vec![message(room(1), 1, "one")]);
    assert_eq!(next_seq(&mut client), 1);
    // Simulates that seq 2 was dropped before reaching the worker.
    edge.broadcast(room(1), vec![message(room(1), 3, "three")]);
    assert!(matches!(client.event(), ServerEvent::Behind(behind) if behind.room == room(1) && behind.head == 3));
    edge.broadcast(room(2), vec![message(room(2), 9, "nine")]);
    assert_eq!(next_seq(&mut client), 9);
    edge.send_command(page(connection, room(1), 3, 3));
    edge.broadcast(room(1), vec![message(room(1), 4, "four")]);
    assert!(matches!(client.event(), ServerEvent::History(_)));
    assert_eq!(next_seq(&mut client), 4);
}

#[test]
fn inbox_overflow_puts_every_room_behind_until_a_page_reaches_the_head() {
    let edge = TestEdge::with(Limits { worker_queue_bytes_max: 2_000, ..Limits::default() });
    let (mut client, connection) = edge.member(user(1), &[room(1), room(2)]);
    edge.broadcast(room(1), vec![message(room(1), 1, "one")]);
    assert_eq!(next_seq(&mut client), 1);
    // One batch that can never fit.
    edge.broadcast(room(1), (2..=10).map(|seq| message(room(1), seq, "much")).collect());
    edge.broadcast(room(2), Vec::new());
    let mut behind: Vec<RoomId> = Vec::new();
    while behind.len() < 2 {
        match client.event() {
            ServerEvent::Behind(notice) => behind.push(notice.room),
            other => panic!("{other:?}"),
        }
    }
    assert!(behind.contains(&room(1)) && behind.contains(&room(2)));
    edge.send_command(page(connection, room(1), 5, 10));
    assert!(matches!(client.event(), ServerEvent::History(_)));
    assert!(matches!(client.event(), ServerEvent::Behind(behind) if behind.head == 10));
    edge.send_command(page(connection, room(1), 10, 10));
    assert!(matches!(client.event(), ServerEvent::History(_)));
    edge.broadcast(room(1), vec![message(room(1), 11, "eleven")]);
    assert!(matches!(client.event(), ServerEvent::Event(event) if event.seq == 11));
}

#[test]
fn page_uses_the_connection_format_and_request_id_and_releases_its_permit() {
    for format in [Format::Json, Format::MessagePack] {
        let edge = TestEdge::with(Limits { requests_in_flight_max: 1, ..Limits::default() });
        let (mut client, connection) = edge.member_in(format, user(1), &[room(1)]);
        let ServerEvent::Event(event) = message(room(1), 1, &"said ".repeat(100)).event().clone() else { panic!() };
        let page =
            Page { room: room(1), from: 1, to: 1, head: 1, ordinal: 1, events: vec![event], marks: Vec::new(), reactions: Vec::new() };
        for id in [7, 70_000] {
            client.write(&crate::support::ws_client::frame(opcode(format), &format.encode(&history_request(id))));
            let WorkerEvent::Event { format: request_format, .. } = edge.next_worker_event() else { panic!("expected a request") };
            let bytes = request_format.encode(&page);
            edge.send_command(WorkerCommand::Page {
                connection,
                id,
                page: EncodedPage { room: room(1), to: 1, head: 1, format: request_format, bytes },
            });
            let ServerEvent::History(received) = client.event() else { panic!("expected a page") };
            assert_eq!((received.id, received.room, received.events), (id, room(1), page.events.clone()), "{format:?}");
        }
    }
}

fn opcode(format: Format) -> u8 {
    if format == Format::Json { 0x81 } else { 0x82 }
}
fn history_request(id: u32) -> ClientEvent {
    ClientEvent::History(History { id, room: room(1), before: None, after: None, around: None, at: None, limit: None, totals: false })
}

#[test]
fn more_rooms_than_the_outbox_holds_frames_can_fall_behind_during_the_initial_sync() {
    let edge = TestEdge::with(without_slow_timeout());
    let (mut client, connection) = edge.hello(Format::Json);
    let count = 2 * Limits::default().outbox_frames_max as u128;
    let mut silent: BTreeSet<RoomId> = (1..=count).map(|number| RoomId::from_bytes(number.to_be_bytes())).collect();
    for &room in &silent {
        edge.send_command(WorkerCommand::Join { connection, user: user(1), room });
        edge.broadcast(room, vec![message(room, 1, "during the sync")]);
    }
    edge.complete_sync(connection, user(1));
    assert!(matches!(client.event(), ServerEvent::Ready(_)));
    while !silent.is_empty() {
        match client.event() {
            ServerEvent::Event(event) => assert!(silent.remove(&event.room)),
            ServerEvent::Behind(behind) => assert!(silent.remove(&behind.room)),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn inbox_overflow_does_not_keep_a_removed_member_subscribed() {
    let edge = TestEdge::with(Limits { worker_queue_bytes_max: 2_000, ..Limits::default() });
    let (mut client, _) = edge.member(user(1), &[room(1), room(2)]);
    let events = (1..=10).map(|seq| message(room(1), seq, "much")).collect();
    edge.send_command(WorkerCommand::Batch { room: room(1), events, removed: Some(user(1)) });
    assert!((1..=10).all(|seq| next_seq(&mut client) == seq));
    edge.broadcast(room(1), vec![message(room(1), 11, "secret")]);
    edge.broadcast(room(2), vec![message(room(2), 1, "next")]);
    assert_eq!(next_seq(&mut client), 1);
}
