//! The `hello` message, the initial sync, and the ordering of events around it.

use actors::worker_queue::WorkerCommand;
use hubbub_config::limits::Limits;
use hubbub_edge::WorkerEvent;
use schema::server::Done;
use schema::wire::Format;
use schema::{CloseCode, ErrorCode, ServerEvent};

use crate::support::edge::{TestEdge, message, ready, ready_in, room, user};
use crate::support::ws_client::{Client, frame};

fn seq(event: ServerEvent) -> u64 {
    match event {
        ServerEvent::Event(event) => event.seq,
        other => panic!("expected a room event, got {other:?}"),
    }
}

#[test]
fn post_response_and_event_work_in_both_formats() {
    let edge = TestEdge::new();
    for format in [Format::Json, Format::MessagePack] {
        let (mut client, connection) = edge.member_in(format, user(1), &[room(1)]);
        let post = schema::client::ClientEvent::Post(schema::client::Post {
            id: 7,
            room: room(1),
            cmid: Default::default(),
            after: 0,
            prev: None,
            text: "hi".to_owned(),
            reply: None,
            attachments: Vec::new(),
            thread: None,
            custom: None,
        });
        client.write(&frame(if format == Format::Json { 0x81 } else { 0x82 }, &format.encode(&post)));
        assert_eq!(edge.next_client_event(), (connection, post));
        let done = ServerEvent::Ok(Done { id: 7, room: Some(room(1)), seq: Some(1), ordinal: Some(1), at: Some(1) });
        edge.send_command(WorkerCommand::Send { connection, event: actors::worker_queue::EncodedEvent::new(done.clone()) });
        edge.broadcast(room(1), vec![message(room(1), 1, "hi")]);
        assert_eq!(client.event(), done);
        assert_eq!(seq(client.event()), 1);
        drop(client);
        assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { user: Some(closed_user), .. } if closed_user == user(1)));
    }
}

#[test]
fn events_held_for_the_initial_sync_follow_it_in_order() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.hello(Format::Json);
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    edge.broadcast(room(1), vec![message(room(1), 5, "five")]);
    edge.broadcast(room(1), vec![message(room(1), 6, "six")]);
    let events = vec![ready(user(1)), message(room(1), 3, "three"), message(room(1), 4, "four")];
    edge.send_command(WorkerCommand::InitialSync { connection, user: user(1), events });
    edge.broadcast(room(1), vec![message(room(1), 7, "seven")]);
    assert!(matches!(client.event(), ServerEvent::Ready(_)));
    for expected in 3..=7 {
        assert_eq!(seq(client.event()), expected);
    }
}

#[test]
fn double_subscription_does_not_repeat_events_from_the_initial_sync() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.hello(Format::Json);
    let join = || edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    join();
    edge.broadcast(room(1), vec![message(room(1), 5, "five")]);
    join();
    edge.broadcast(room(1), vec![message(room(1), 6, "six")]);
    let events = vec![ready_in(user(1), &[(room(1), 5)]), message(room(1), 4, "four"), message(room(1), 5, "five")];
    edge.send_command(WorkerCommand::InitialSync { connection, user: user(1), events });
    edge.broadcast(room(1), vec![message(room(1), 7, "seven")]);
    assert!(matches!(client.event(), ServerEvent::Ready(_)));
    for expected in 4..=7 {
        assert_eq!(seq(client.event()), expected);
    }
}

#[test]
fn requests_after_hello_wait_for_the_initial_sync() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.hello(Format::Json);
    client.send_text(r#"{"ping":{"id":1}}"#);
    client.send_text(r#"{"history":{"id":2,"room":"01010101-0101-0101-0101-010101010101"}}"#);
    edge.complete_sync(connection, user(1));
    assert!(matches!(client.event(), ServerEvent::Ready(_)));
    assert!(matches!(client.event(), ServerEvent::Pong(pong) if pong.id == 1));
    assert_eq!(edge.next_client_event().0, connection);
}

#[test]
fn first_message_other_than_hello_closes_the_connection() {
    let edge = TestEdge::new();
    let first = |bytes: &[u8]| {
        let mut client = Client::connect(edge.address, Format::Json);
        client.write(bytes);
        client.close_code()
    };
    assert_eq!(first(&frame(0x81, br#"{"ping":{"id":1}}"#)), CloseCode::BadHello.number());
    assert_eq!(first(&frame(0x81, b"{}")), CloseCode::BadHello.number());
    assert_eq!(first(&frame(0x81, &[b'['; 10_000])), CloseCode::BadHello.number());
    assert_eq!(first(&frame(0x82, b"{}")), CloseCode::Unsupported.number());
    assert!(edge.has_no_events());
}

#[test]
fn missing_hello_closes_with_a_timeout_code() {
    let edge = TestEdge::with(Limits { hello_ms: 64, ..Limits::default() });
    let mut client = Client::connect(edge.address, Format::Json);
    assert_eq!(client.close_code(), CloseCode::HelloTimeout.number());
}

#[test]
fn initial_sync_for_a_closed_connection_reports_it_closed_again() {
    let edge = TestEdge::new();
    let (client, connection) = edge.hello(Format::Json);
    drop(client);
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { user: None, .. }));
    edge.complete_sync(connection, user(1));
    assert!(
        matches!(edge.next_worker_event(), WorkerEvent::Closed { connection: closed, user: Some(closed_user) } if closed == connection && closed_user == user(1))
    );
}

#[test]
fn second_hello_and_malformed_requests_are_refused_without_closing() {
    let edge = TestEdge::new();
    let (mut client, _) = edge.member(user(1), &[]);
    let mut refused = |text: &str| {
        client.send_text(text);
        match client.event() {
            ServerEvent::Error(refusal) => (refusal.id, refusal.code),
            other => panic!("expected a refusal, got {other:?}"),
        }
    };
    assert_eq!(refused(r#"{"hello":{"device":"01010101-0101-0101-0101-010101010101"}}"#), (0, ErrorCode::BadRequest));
    assert_eq!(refused(r#"{"dance":{"id":4}}"#), (4, ErrorCode::UnknownEvent));
    assert_eq!(refused(r#"{"ping":{"id":5,"x":1}}"#), (5, ErrorCode::BadRequest));
    assert_eq!(refused("nonsense"), (0, ErrorCode::BadRequest));
    let long = format!(r#"{{"draft":{{"id":6,"room":"{}","text":"{}"}}}}"#, room(1), "x".repeat(16 * 1024 + 1));
    assert_eq!(refused(&long), (6, ErrorCode::TooLong));
    client.send_text(r#"{"ping":{"id":7}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(pong) if pong.id == 7));
}

#[test]
fn invalid_token_closes_without_delivering_held_events() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.hello(Format::Json);
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    edge.broadcast(room(1), vec![message(room(1), 1, "secret")]);
    edge.send_command(WorkerCommand::Close { connection, code: CloseCode::Unauthenticated });
    assert_eq!(client.close_code(), CloseCode::Unauthenticated.number());
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { user: None, .. }));
}
