//! An I/O worker at full load, which reads in windows and holds its writes back.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::WorkerEvent;
use schema::server::Done;
use schema::{ClientEvent, CloseCode, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::Client;

#[test]
fn requests_of_many_connections_arrive_once_and_in_order_and_are_answered() {
    let edge =
        TestEdge::at_full_load(Limits { read_window_us: 10_000, tick_ms: 10, user_events_per_minute: 1_000_000, ..Limits::default() });
    let mut members: Vec<_> = (1..=60).map(|number| edge.member(user(number), &[])).collect();
    for id in 1..=40 {
        for (client, _) in &mut members {
            client.send_text(&format!(r#"{{"history":{{"id":{id},"room":"{}"}}}}"#, room(1)));
        }
        for _ in &members {
            let WorkerEvent::Event { connection, event: ClientEvent::History(request), .. } = edge.next_worker_event() else {
                panic!("expected a request")
            };
            assert_eq!(request.id, id);
            let done = Done { id, room: None, seq: None, ordinal: None, at: None };
            edge.send_command(WorkerCommand::Send { connection, event: EncodedEvent::new(ServerEvent::Ok(done)) });
        }
        for (client, _) in &mut members {
            assert!(matches!(client.event(), ServerEvent::Ok(done) if done.id == id));
        }
    }
    assert!(edge.has_no_events());
}

fn batch(seq: u64, text: &str) -> WorkerCommand {
    WorkerCommand::Batch { room: room(1), events: vec![message(room(1), seq, text)], removed: None }
}

fn seq_of(event: ServerEvent) -> u64 {
    let ServerEvent::Event(event) = event else { panic!("expected an event, got {event:?}") };
    event.seq
}

/// Sends room 1 its first ten events at once, so that it counts as busy, and waits until they have arrived.
fn make_busy(edge: &TestEdge, client: &mut Client) {
    edge.broadcast(room(1), (1..=10).map(|seq| message(room(1), seq, "held")).collect());
    assert!((1..=10).all(|seq| seq_of(client.event()) == seq));
}

#[test]
fn a_quiet_room_beside_a_busy_one_is_written_at_once() {
    let edge = TestEdge::at_full_load(Limits::default());
    let (mut client, connection) = edge.member(user(1), &[room(1), room(2)]);
    make_busy(&edge, &mut client);
    edge.send_command(batch(11, "held"));
    edge.subscriptions(connection);
    edge.broadcast(room(2), vec![message(room(2), 1, "quiet")]);
    // The second answer comes from an iteration after the one that handled the event.
    edge.subscriptions(connection);
    edge.subscriptions(connection);
    client.socket.set_nonblocking(true).unwrap();
    assert_eq!([(); 2].map(|()| seq_of(client.event())), [11, 1]);
}

#[test]
fn held_events_arrive_without_further_traffic_and_precede_larger_ones_and_a_close() {
    let edge = TestEdge::at_full_load(Limits { coalesce_bytes_max: 4_000, ..Limits::default() });
    let (mut client, connection) = edge.member(user(1), &[room(1)]);
    make_busy(&edge, &mut client);
    for (seq, bytes) in [(11, 1), (12, 1), (13, 5_000), (14, 1)] {
        edge.send_command(batch(seq, &"x".repeat(bytes)));
        // The worker handles each batch in an iteration of its own.
        edge.subscriptions(connection);
    }
    edge.send_command(WorkerCommand::Close { connection, code: CloseCode::Drain });
    assert_eq!([(); 4].map(|()| seq_of(client.event())), [11, 12, 13, 14]);
    assert_eq!(client.close_code(), CloseCode::Drain.number());
}

#[test]
fn output_held_for_a_closed_connection_does_not_reach_its_successor() {
    let edge = TestEdge::at_full_load(Limits::default());
    let (mut client, connection) = edge.member(user(1), &[room(1)]);
    make_busy(&edge, &mut client);
    edge.send_command(batch(11, "for the first user"));
    edge.subscriptions(connection);
    drop(client);
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { .. }));
    let (mut client, successor) = edge.member(user(2), &[room(1)]);
    assert_eq!(successor.index, connection.index);
    edge.send_command(batch(12, "for the second user"));
    assert_eq!(seq_of(client.event()), 12);
}

#[test]
fn a_client_that_stops_reading_gets_whole_frames_in_order_and_then_behind() {
    let edge = TestEdge::at_full_load(Limits { slow_ms: 600_000, ..Limits::default() });
    let (mut client, connection) = edge.member(user(1), &[room(1)]);
    let text = "x".repeat(3_000);
    for seq in 1..=6_000 {
        edge.send_command(batch(seq, &text));
        edge.subscriptions(connection);
    }
    let mut received = 0;
    let last = loop {
        match client.event() {
            ServerEvent::Event(event) => assert_eq!(event.seq, received + 1),
            other => break other,
        }
        received += 1;
    };
    assert!(received > 0 && matches!(last, ServerEvent::Behind(_)), "{last:?} after {received}");
}
