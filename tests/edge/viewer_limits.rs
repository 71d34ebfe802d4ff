//! What one viewer can ask of an I/O worker, and that it holds up no other connection.

use actors::worker_queue::{EncodedEvent, ViewerCommand, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::{ViewerEvent, WorkerEvent};
use schema::server::Pong;
use schema::viewer::{Subscribed, SubscriptionStart};
use schema::{ConnectionId, ErrorCode, ServerEvent};
use serde_json::json;

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::Client;

/// Starts a subscription to room 1.
fn start(connection: ConnectionId, head: u64) -> WorkerCommand {
    let subscribed = EncodedEvent::new(ServerEvent::Subscribed(Box::new(Subscribed {
        room: room(1),
        installation: Default::default(),
        heartbeat_ms: 30_000,
        settings: Default::default(),
        access: Default::default(),
        viewers: 0,
        head,
        ordinal: 0,
        start: SubscriptionStart::Recent,
        from: head + 1,
        events: Vec::new(),
        marks: Vec::new(),
        authors: Vec::new(),
    })));
    WorkerCommand::Viewer(ViewerCommand::Start { connection, id: 7, lease: None, subscribed })
}

fn expect_start(client: &mut Client) {
    assert!(matches!(client.event(), ServerEvent::Ok(_)));
    assert!(matches!(client.event(), ServerEvent::Subscribed(_)));
}

fn viewer(edge: &TestEdge, n: u8) -> (Client, ConnectionId) {
    let (mut client, connection) = edge.member(user(n), &[]);
    edge.send_command(start(connection, 0));
    expect_start(&mut client);
    (client, connection)
}

#[test]
fn a_signed_in_viewers_pages_and_idle_unsubscribes_are_limited_but_leaving_is_not() {
    let edge = TestEdge::with(Limits { user_events_per_minute: 1, user_events_burst: 1, ..Limits::default() });
    let (mut client, _) = viewer(&edge, 1);
    let request = |name: &str| json!({ name: { "id": 1, "room": room(1) } }).to_string();
    let is_limited = |event| matches!(event, ServerEvent::Error(refusal) if refusal.code == ErrorCode::RateLimited);
    for _ in 0..2 {
        client.send_text(&request("history"));
        assert!(matches!(edge.next_worker_event(), WorkerEvent::Viewer(ViewerEvent::Read { .. })));
    }
    client.send_text(&request("history"));
    assert!(is_limited(client.event()));
    client.send_text(&json!({ "post": { "id": 2, "room": room(1), "cmid": room(1), "text": "hi" } }).to_string());
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Event { .. }), "posts have their own limiter");
    client.send_text(&request("unsubscribe"));
    assert!(matches!(client.event(), ServerEvent::Ok(_)));
    client.send_text(&request("unsubscribe"));
    assert!(is_limited(client.event()));
}

#[test]
fn a_subscription_that_restarts_during_a_fan_out_keeps_its_seq_and_holds_up_no_response() {
    let edge = TestEdge::with(Limits { slice_members: 4, ..Limits::default() });
    let mut viewers: Vec<(Client, ConnectionId)> = (0..40).map(|n| viewer(&edge, n)).collect();
    let batch = |seq| WorkerCommand::Batch { room: room(1), events: vec![message(room(1), seq, "text")], removed: None };
    let marker = WorkerCommand::Send { connection: viewers[39].1, event: EncodedEvent::new(ServerEvent::Pong(Pong { id: 1 })) };
    edge.queues[0].push_all([batch(1), start(viewers[38].1, 1), batch(2), marker]);
    let expect_event = |client: &mut Client, seq: u64| assert!(matches!(client.event(), ServerEvent::Event(event) if event.seq == seq));
    assert!(matches!(viewers[39].0.event(), ServerEvent::Pong(_)));
    viewers.iter_mut().for_each(|(client, _)| expect_event(client, 1));
    expect_start(&mut viewers[38].0);
    viewers.iter_mut().for_each(|(client, _)| expect_event(client, 2));
}
