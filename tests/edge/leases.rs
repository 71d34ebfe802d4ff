//! Connections end with their tokens: at the expiry, or when the API key is revoked.

use actors::worker_queue::{Lease, WorkerCommand};
use schema::server::TokenExpiring;
use schema::wire::Format;
use schema::{CloseCode, ConnectionId, IntegrationId, ServerEvent};
use serde_json::json;

use super::viewers::grant_lease;
use crate::support::auth::now_ms;
use crate::support::edge::{TestEdge, room, user};
use crate::support::ws_client::{Client, Received};

fn expiring_in(ms: u64) -> Lease {
    Lease { key: None, expires_at: Some(now_ms() + ms) }
}

fn key(number: u8) -> IntegrationId {
    IntegrationId::from_bytes([number; 16])
}

fn from_key(number: u8) -> Lease {
    Lease { key: Some(key(number)), expires_at: None }
}

fn member(edge: &TestEdge, lease: Lease) -> (Client, ConnectionId) {
    let (client, connection) = edge.member(user(1), &[room(1)]);
    edge.send_command(WorkerCommand::Lease { connection, room: None, lease });
    (client, connection)
}

fn subscribe(edge: &TestEdge, client: &mut Client, lease: Option<Lease>) {
    client.send_text(&json!({ "subscribe": { "id": 7, "room": room(1) } }).to_string());
    grant_lease(edge, lease);
    assert!(matches!(client.event(), ServerEvent::Ok(_)));
    assert!(matches!(client.event(), ServerEvent::Subscribed(_)));
}

fn is_open(client: &mut Client) -> bool {
    client.send_text(r#"{"ping":{"id":1}}"#);
    std::iter::repeat_with(|| client.event()).any(|event| matches!(event, ServerEvent::Pong(_)))
}

fn close_code_after_notices(client: &mut Client) -> Option<u16> {
    loop {
        match client.next() {
            Received::Text(frame) => assert!(frame.starts_with(br#"{"token_expiring":"#)),
            Received::Close(code, _) => return code,
            other => panic!("unexpected {other:?}"),
        }
    }
}

#[test]
fn a_connection_is_notified_and_then_closed_unless_its_lease_is_replaced() {
    let edge = TestEdge::new();
    let (mut renewing, connection) = member(&edge, expiring_in(6_000));
    let (mut lapsing, _) = member(&edge, expiring_in(7_000));
    assert!(matches!(renewing.event(), ServerEvent::TokenExpiring(TokenExpiring { room: None, .. })));
    edge.send_command(WorkerCommand::Lease { connection, room: None, lease: expiring_in(600_000) });
    assert_eq!(close_code_after_notices(&mut lapsing), Some(CloseCode::Unauthenticated.number()));
    assert!(is_open(&mut renewing));
}

#[test]
fn unanswered_requests_do_not_postpone_the_close() {
    let edge = TestEdge::new();
    let (mut client, _) = member(&edge, expiring_in(1_000));
    for id in 1..=32 {
        client.send_text(&json!({ "history": { "id": id, "room": room(1) } }).to_string());
    }
    assert_eq!(client.close_code(), CloseCode::Unauthenticated.number());
}

#[test]
fn a_viewer_tokens_lease_lasts_only_as_long_as_the_subscription_rests_on_it() {
    let edge = TestEdge::new();
    let (mut unsubscribed, _) = edge.member(user(1), &[room(1)]);
    subscribe(&edge, &mut unsubscribed, Some(expiring_in(3_000)));
    unsubscribed.send_text(&json!({ "unsubscribe": { "id": 8, "room": room(1) } }).to_string());
    let (mut without_token, _) = edge.member(user(2), &[]);
    subscribe(&edge, &mut without_token, Some(expiring_in(3_000)));
    subscribe(&edge, &mut without_token, None);

    let mut lapsing = Client::connect(edge.address, Format::Json);
    subscribe(&edge, &mut lapsing, Some(expiring_in(4_000)));
    assert!(matches!(lapsing.event(), ServerEvent::TokenExpiring(notice) if notice.room == Some(room(1))));
    assert_eq!(close_code_after_notices(&mut lapsing), Some(CloseCode::Drain.number()));
    assert!(is_open(&mut unsubscribed) && is_open(&mut without_token));
}

#[test]
fn a_revoked_key_closes_its_connections_and_those_whose_lease_arrives_later() {
    let edge = TestEdge::new();
    let (mut earlier, _) = member(&edge, from_key(1));
    let (mut other, _) = member(&edge, from_key(2));
    let (mut later, connection) = edge.member(user(1), &[]);
    let mut viewer = Client::connect(edge.address, Format::Json);
    subscribe(&edge, &mut viewer, Some(Lease { key: Some(key(1)), ..expiring_in(600_000) }));

    edge.send_command(WorkerCommand::RevokeKey(key(1)));
    assert_eq!(earlier.close_code(), CloseCode::Unauthenticated.number());
    assert_eq!(viewer.close_code(), CloseCode::Drain.number());
    edge.send_command(WorkerCommand::Lease { connection, room: None, lease: from_key(1) });
    assert_eq!(later.close_code(), CloseCode::Unauthenticated.number());
    assert!(is_open(&mut other));
}
