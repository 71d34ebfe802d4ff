//! A user in 10,000 rooms can reconnect, and unauthenticated sockets still hold bounded memory.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_edge::WorkerEvent;
use schema::client::{Hello, Resume};
use schema::server::Gap;
use schema::wire::Format;
use schema::{ClientEvent, CloseCode, ConnectionId, ServerEvent};

use crate::support::edge::{TestEdge, message, ready_in, room, user};
use crate::support::ws_client::{Client, frame};

fn send_hello(edge: &TestEdge, rooms: usize) -> Client {
    let resume = vec![Resume { room: room(1), seq: 1_000_000 }; rooms];
    let hello = ClientEvent::Hello(Hello { token: Some("token".into()), ticket: None, device: Default::default(), resume });
    let mut client = Client::connect(edge.address, Format::Json);
    client.write(&frame(0x81, &Format::Json.encode(&hello)));
    client
}

fn accepted(edge: &TestEdge, rooms: usize) -> (Client, ConnectionId) {
    let client = send_hello(edge, rooms);
    let WorkerEvent::Hello { connection, hello, .. } = edge.next_worker_event() else { panic!("expected a hello") };
    assert_eq!(hello.resume.len(), rooms);
    (client, connection)
}

#[test]
fn live_events_follow_an_initial_sync_larger_than_the_outbox() {
    let edge = TestEdge::new();
    let (mut client, connection) = accepted(&edge, 10_000);
    let gap = ServerEvent::Gap(Gap { room: room(2), from: 1, to: 900 });
    let mut events = vec![ready_in(user(1), &vec![(room(2), 900); 10_000])];
    events.extend(vec![EncodedEvent::new(gap.clone()); 10_000]);
    edge.queues[usize::from(connection.worker)].push_all([
        WorkerCommand::Join { connection, user: user(1), room: room(1) },
        WorkerCommand::InitialSync { connection, user: user(1), events },
        WorkerCommand::Batch { room: room(1), events: vec![message(room(1), 1, "live")], removed: None },
    ]);
    assert!(matches!(client.event(), ServerEvent::Ready(ready) if ready.rooms.len() == 10_000));
    (0..10_000).for_each(|_| assert_eq!(client.event(), gap));
    assert!(matches!(client.event(), ServerEvent::Event(event) if event.seq == 1));

    client.write(&frame(0x81, &vec![b' '; 70_000])[..100]);
    assert_eq!(client.close_code(), CloseCode::TooBig.number(), "only hello may be large");
}

#[test]
fn large_hellos_share_a_few_permits() {
    let edge = TestEdge::new();
    let mut waiting: Vec<_> = (0..8).map(|_| accepted(&edge, 2_000)).collect();
    assert_eq!(send_hello(&edge, 2_000).close_code(), CloseCode::Busy.number());
    let _small = accepted(&edge, 800);

    edge.complete_sync(waiting[0].1, user(1));
    assert!(matches!(waiting[0].0.event(), ServerEvent::Ready(_)));
    let after_ready = accepted(&edge, 2_000);
    drop(after_ready);
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { .. }));
    accepted(&edge, 2_000);
}

#[test]
fn a_hello_above_its_limit_is_refused_at_the_frame_header() {
    let edge = TestEdge::new();
    let mut client = Client::connect(edge.address, Format::Json);
    client.write(&frame(0x81, &vec![b' '; (1 << 20) + 1])[..100]);
    assert_eq!(client.close_code(), CloseCode::TooBig.number());
}
