//! Measures a delivery's cost in machine-independent counts (socket writes, frames, encodings), using process-wide counters.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use schema::server::Done;
use schema::wire::Format;
use schema::{ConnectionId, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, frame};

const MEMBERS: u8 = 12;
const POSTS: u64 = 4;

/// Returns worker 0's counter as of the end of its last iteration.
fn counter(name: &str) -> u64 {
    let page = hubbub_telemetry::metrics::install().unwrap().render();
    let line = page.lines().find_map(|line| line.strip_prefix(&format!("{name}{{lot=\"0\"}} ")));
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
    assert!(posts.iter().all(|post| post.is_encoded(Format::Json) && !post.is_encoded(Format::MessagePack)));
}
