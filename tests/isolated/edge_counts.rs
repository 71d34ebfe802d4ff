//! Measures a delivery's cost in machine-independent counts (socket writes, frames, encodings), using process-wide counters.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use schema::error::ErrorEvent;
use schema::server::Done;
use schema::wire::Format;
use schema::{ConnectionId, ErrorCode, Event, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, frame};

const MEMBERS: u8 = 12;
const POSTS: u64 = 4;

/// Returns worker 0's counter as of the end of its last iteration.
fn counter(name: &str) -> u64 {
    series(&format!("{name}{{lot=\"0\"}}"))
}

fn series(name: &str) -> u64 {
    let page = hubbub_telemetry::metrics::page(&hubbub_telemetry::metrics::install().unwrap());
    let line = page.lines().find_map(|line| line.strip_prefix(&format!("{name} ")));
    line.map_or(0, |count| count.parse().unwrap())
}

/// Waits until all earlier iterations are counted. It sends a pong larger than any earlier input, which causes no output, and waits for its
/// bytes to be counted.
fn settle(client: &mut Client) {
    let received = "hubbub_edge_received_bytes_total";
    let before = counter(received);
    let pong = frame(0x8a, &[0; 125]);
    client.write(&pong);
    while counter(received) < before + pong.len() as u64 {
        std::thread::yield_now();
    }
}

fn ok(connection: ConnectionId, id: u32) -> WorkerCommand {
    let done = Done { id, room: None, seq: None, ordinal: None, at: None };
    WorkerCommand::Send { connection, event: EncodedEvent::new(ServerEvent::Ok(done)) }
}

#[test]
fn a_burst_costs_one_write_to_each_member_and_one_encoding() {
    if crate::ran_in_subprocess() {
        return;
    }
    hubbub_telemetry::metrics::install().unwrap();
    let edge = TestEdge::new();
    let mut members: Vec<_> = (1..=MEMBERS).map(|n| edge.member(user(n), &[room(1)])).collect();
    settle(&mut members[0].0);
    let (writes, frames) = (counter("hubbub_edge_writes_total"), counter("hubbub_edge_frames_total"));

    let posts: Vec<EncodedEvent> = (1..=POSTS).map(|seq| message(room(1), seq, "hello")).collect();
    let poster = members[0].1;
    let batch = WorkerCommand::Batch { room: room(1), events: posts.clone(), removed: None };
    edge.queues[0].push_all((1..=POSTS as u32).map(|id| ok(poster, id)).chain([batch]));
    for (client, connection) in &mut members {
        let own = if *connection == poster { POSTS } else { 0 };
        (0..own + POSTS).for_each(|_| drop(client.event()));
    }
    let poster = &mut members[0].0;
    settle(poster);
    let (writes, frames) = (counter("hubbub_edge_writes_total") - writes, counter("hubbub_edge_frames_total") - frames);
    assert_eq!((writes, frames), (u64::from(MEMBERS), u64::from(MEMBERS) * POSTS + POSTS));
    assert_eq!(series("hubbub_edge_delivery_seconds_count"), u64::from(MEMBERS) * POSTS);
    assert!(posts.iter().all(|post| post.is_encoded(Format::Json) && !post.is_encoded(Format::MessagePack)));
}

#[test]
fn a_held_write_adds_its_wait_to_the_latency_of_each_delivery() {
    if crate::ran_in_subprocess() {
        return;
    }
    hubbub_telemetry::metrics::install().unwrap();
    let edge = TestEdge::at_full_load(Limits::default());
    let mut members: Vec<_> = (1..=MEMBERS).map(|n| edge.member(user(n), &[room(1)])).collect();
    // More events than a quiet room has. They are within the objective's half second until they are held.
    let seqs = 1..=5;
    let at = actors::now_ms() - 460;
    let event = |seq| EncodedEvent::new(ServerEvent::Event(Event { at, ..message(room(1), seq, "hello").events()[0].clone() }));
    edge.broadcast(room(1), seqs.clone().map(event).collect());
    members.iter_mut().for_each(|(client, _)| seqs.clone().for_each(|_| drop(client.event())));
    settle(&mut members[0].0);
    assert_eq!(series("hubbub_edge_delivery_seconds_count"), u64::from(MEMBERS) * seqs.end());
    assert_eq!(series(r#"hubbub_edge_delivery_seconds_bucket{le="0.5"}"#), 0);
}

#[test]
fn each_request_counts_once_by_its_outcome() {
    if crate::ran_in_subprocess() {
        return;
    }
    hubbub_telemetry::metrics::install().unwrap();
    let edge = TestEdge::new();
    let counts = || ["ok", "refused", "failed"].map(|outcome| series(&format!("hubbub_edge_requests_total{{outcome=\"{outcome}\"}}")));
    let error =
        |connection, id, code| WorkerCommand::Send { connection, event: EncodedEvent::new(ServerEvent::Error(ErrorEvent::new(id, code))) };
    let (mut client, connection) = edge.member(user(1), &[]);
    for (id, code) in [(1, None), (2, Some(ErrorCode::NotFound)), (3, Some(ErrorCode::Unavailable))] {
        client.send_text(&format!(r#"{{"history":{{"id":{id},"room":"{}"}}}}"#, room(1)));
        edge.next_client_event();
        edge.send_command(code.map_or_else(|| ok(connection, id), |code| error(connection, id, code)));
        client.event();
    }
    client.send_text(r#"{"ping":{"id":4}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(_)));
    settle(&mut client);
    assert_eq!(counts(), [2, 1, 1], "`hello` counts, and `ping` does not");

    let (_waiting, syncing) = edge.hello(Format::Json);
    edge.send_command(error(syncing, 0, ErrorCode::Busy));
    let closed = ConnectionId { index: 1_000, ..connection };
    edge.send_command(error(closed, 5, ErrorCode::Unavailable));
    edge.subscriptions(connection);
    settle(&mut client);
    assert_eq!(counts(), [2, 1, 3], "a failed `hello` counts, and so does a failure for a client that has left");
}
