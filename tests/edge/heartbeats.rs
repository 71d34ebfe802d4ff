//! The heartbeats that the server sends from protocol level 5.

use hubbub_config::limits::Limits;
use schema::heartbeat::heartbeat;
use schema::wire::Format;
use schema::{CloseCode, ErrorCode, ServerEvent};

use crate::support::edge::{TestEdge, user};
use crate::support::ws_client::{Client, Received};

fn member(edge: &TestEdge, level: u8, format: Format) -> Client {
    edge.member_at(&format!("/v1/ws?level={level}"), format, user(1), &[]).0
}

pub fn expect_heartbeat(client: &mut Client) {
    let bytes = heartbeat(client.format).to_vec();
    let expected = if client.format == Format::Json { Received::Text(bytes) } else { Received::Binary(bytes) };
    assert_eq!(client.next(), expected);
}

#[test]
fn silent_clients_get_one_heartbeat_from_level_5_and_are_closed_at_every_level() {
    // A slice of 1 splits the sweep.
    let edge = TestEdge::with(Limits { heartbeat_ms: 1_000, slice_members: 1, ..Limits::default() });
    let mut released = member(&edge, 4, Format::Json);
    let clients = [Format::Json, Format::MessagePack, Format::Json].map(|format| member(&edge, 5, format));
    for mut client in clients {
        expect_heartbeat(&mut client);
        assert_eq!(client.close_code(), CloseCode::Silent.number());
    }
    assert_eq!(released.close_code(), CloseCode::Silent.number());
}

#[test]
fn an_answer_keeps_the_connection_open_and_gets_no_response() {
    let edge = TestEdge::with(Limits { heartbeat_ms: 4_000, ..Limits::default() });
    let mut client = member(&edge, 5, Format::Json);
    expect_heartbeat(&mut client);
    client.send_text(r#"{"heartbeat":{}}"#);
    expect_heartbeat(&mut client);
    assert!(edge.has_no_events());
}

#[test]
fn an_answer_may_be_encoded_differently_but_has_no_fields() {
    let edge = TestEdge::new();
    let mut client = member(&edge, 5, Format::Json);
    client.send_text(r#"{ "heartbeat": { } }"#);
    client.send_text(r#"{"heartbeat":{"id":7}}"#);
    client.send_text(r#"{"dance":{"id":8}}"#);
    for expected in [(7, ErrorCode::BadRequest), (8, ErrorCode::UnknownEvent)] {
        let ServerEvent::Error(refusal) = client.event() else { panic!("expected an error") };
        assert_eq!((refusal.id, refusal.code), expected);
    }
}
