//! A busy I/O worker that reads in windows.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::WorkerEvent;
use schema::server::Done;
use schema::{ClientEvent, ServerEvent};

use crate::support::edge::{TestEdge, room, user};

#[test]
fn requests_of_many_connections_arrive_once_and_in_order_and_are_answered() {
    let edge = TestEdge::with(Limits { read_window_us: 10_000, user_events_per_minute: 1_000_000, ..Limits::default() });
    let mut members: Vec<_> = (1..=60).map(|number| edge.member(user(number), &[])).collect();
    for id in 1..=100 {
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
