//! The HTTP fallback behaves like a WebSocket, whether it streams or polls.

use std::sync::{Arc, mpsc};

use actors::worker_queue::{Drain, WorkerCommand};
use futures_util::future::BoxFuture;
use hubbub_config::limits::Limits;
use hubbub_edge::fallback::{Fallback, Peers};
use hubbub_edge::{ConnectionBudget, WorkerEvent};
use schema::peer::{FallbackRequest, FallbackResponse};
use schema::{CloseCode, ConnectionId};
use serde_json::json;

use super::slow::without_slow_timeout;
use crate::support::edge::{TestEdge, message, room, user};
use crate::support::fallback_client::{Stream, request};
use crate::support::ws_client::{TIMEOUT, UPGRADE};

const HELLO: &str = r#"{"hello":{"token":"token","device":"01928374-0000-7000-8000-000000000001","resume":[]}}"#;
/// Whether the stream polls.
const MODES: [bool; 2] = [false, true];

struct SingleNode;

impl Peers for SingleNode {
    fn local_node(&self) -> u64 {
        1
    }
    fn forward(&self, node: u64, _: String, _: FallbackRequest) -> BoxFuture<'static, Option<FallbackResponse>> {
        panic!("forwarded to node {node}")
    }
}

/// Node 2, whose peer has nothing to send. It reports each poll that starts to wait.
struct Forwarder {
    waiting: mpsc::Sender<()>,
}

impl Peers for Forwarder {
    fn local_node(&self) -> u64 {
        2
    }
    fn forward(&self, _: u64, _: String, request: FallbackRequest) -> BoxFuture<'static, Option<FallbackResponse>> {
        if matches!(request, FallbackRequest::Wait { .. }) {
            self.waiting.send(()).unwrap();
            return Box::pin(std::future::pending::<Option<FallbackResponse>>());
        }
        Box::pin(async { Some(FallbackResponse::Piece { text: String::new() }) })
    }
}

/// The long linger lets a test fetch a close code however slow the machine is.
fn start(limits: Limits) -> (TestEdge, Arc<Fallback>) {
    let limits = Limits { linger_ms: 60_000, ..limits };
    let fallback = Fallback::new(SingleNode, &[7; 32], &limits);
    let edge = TestEdge::with(limits);
    edge.listener.set_fallback(fallback.clone());
    (edge, fallback)
}

/// Connects user 1 as a member of room 1.
fn member(edge: &TestEdge, is_polled: bool) -> (Stream, ConnectionId) {
    let mut stream = Stream::open(edge.address, is_polled);
    stream.send(HELLO);
    let WorkerEvent::Hello { connection, .. } = edge.next_worker_event() else { panic!("expected a hello") };
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    edge.complete_sync(connection, user(1));
    assert!(stream.next_event().get("ready").is_some());
    (stream, connection)
}

fn ping(id: u32) -> String {
    format!("{}\n", json!({ "ping": { "id": id } }))
}

fn open_status(edge: &TestEdge) -> u16 {
    request(edge.address, "GET", "/v1/stream", &[], b"").status
}

#[test]
fn frames_keep_their_order_and_a_repeated_post_is_applied_once() {
    for is_polled in MODES {
        let (edge, _) = start(Limits::default());
        let (mut stream, _) = member(&edge, is_polled);
        let post = |seq, body: &str| stream.request("POST", seq, body).status;
        let first = ping(1) + &ping(2);
        assert_eq!([post(2, &ping(9)), post(1, &first), post(1, &first), post(2, &ping(3)), post(1, &first)], [409, 204, 204, 204, 204]);
        assert_eq!([post(3, "{}"), post(3, ""), post(3, &ping(4))], [400, 400, 204]);
        (1..=4).for_each(|id| assert_eq!(stream.next_event(), json!({ "pong": { "id": id } })));
    }
}

#[test]
fn a_repeated_poll_returns_the_same_piece_and_a_large_frame_spans_several() {
    let (edge, _) = start(Limits::default());
    let (mut stream, _) = member(&edge, true);
    let text = "é\u{feff}\n".repeat(30_000);
    edge.broadcast(room(1), vec![message(room(1), 1, &text)]);
    let piece = stream.request("GET", stream.next_poll, "").read();
    assert!((1..=64 * 1024).contains(&piece.len()) && !piece.contains('\u{feff}'));
    assert_eq!(stream.request("GET", stream.next_poll, "").read(), piece);
    assert_eq!(stream.request("GET", stream.next_poll + 2, "").status, 409);
    assert_eq!(stream.next_of("event")["body"]["message"]["text"], text);
    assert_eq!(stream.request("GET", 0, "").status, 409);
    assert_eq!(Stream::open(edge.address, false).request("GET", 0, "").status, 409, "a poll must not take a streaming response's output");
}

#[test]
fn a_poll_that_must_not_wait_gets_an_empty_piece() {
    let (edge, _) = start(Limits::default());
    let (waiting, waits) = mpsc::channel();
    let forwarder = TestEdge::new();
    forwarder.listener.set_fallback(Fallback::new(Forwarder { waiting }, &[7; 32], &Limits::default()));
    let stream = Stream::open(edge.address, true);
    let authorization = format!("Bearer {}", stream.secret);
    for address in [edge.address, forwarder.address] {
        let path = format!("/v1/stream/{}?wait=0", stream.id);
        let mut response = request(address, "GET", &path, &[("Authorization", &authorization), ("Hubbub-Seq", "0")], b"");
        assert_eq!((response.status, response.read().as_str()), (200, ""));
    }
    assert!(waits.try_recv().is_err());
}

#[test]
fn an_id_without_its_secret_grants_nothing() {
    let (edge, _) = start(Limits::default());
    let (mut stream, _) = member(&edge, true);
    let mut other = Stream::open(edge.address, true);
    // The second ID names another node, which must not be asked.
    for id in [stream.id.clone(), other.id.replacen('1', "2", 1)] {
        other.id = id;
        for method in ["POST", "GET", "DELETE"] {
            assert_eq!(other.request(method, 1, &ping(9)).status, 404);
            assert_eq!(request(edge.address, method, &format!("/v1/stream/{}", other.id), &[("Hubbub-Seq", "1")], b"\n").status, 404);
        }
    }
    stream.send(ping(1).trim());
    assert_eq!(stream.next_event(), json!({ "pong": { "id": 1 } }));
}

#[test]
fn the_authorization_scheme_is_case_insensitive() {
    let (edge, _) = start(Limits::default());
    let stream = Stream::open(edge.address, true);
    let authorization = format!("bearer {}", stream.secret);
    assert_eq!(
        request(edge.address, "DELETE", &format!("/v1/stream/{}", stream.id), &[("Authorization", &authorization)], b"").status,
        204
    );
}

#[test]
fn only_allowed_origins_may_open_or_use_a_stream() {
    let (edge, _) = start(Limits::default());
    let stream = Stream::open(edge.address, true);
    let authorization = format!("Bearer {}", stream.secret);
    for (method, path, status) in [("GET", "/v1/stream".to_owned(), 200), ("DELETE", format!("/v1/stream/{}", stream.id), 204)] {
        let from = |origin| request(edge.address, method, &path, &[("Origin", origin), ("Authorization", &authorization)], b"");
        let refused = from("https://other.example");
        assert!(refused.status == 403 && !refused.head.contains("access-control-allow-origin"), "{}", refused.head);
        let allowed = from("https://chat.example.com");
        assert!(
            allowed.status == status && allowed.head.contains("access-control-allow-origin: https://chat.example.com"),
            "{}",
            allowed.head
        );
    }
}

#[test]
fn there_is_no_fallback_while_it_is_off() {
    let edge = TestEdge::new();
    assert_eq!(open_status(&edge), 404);
}

#[test]
fn closing_a_stream_closes_its_connection_after_the_accepted_frames() {
    let (edge, fallback) = start(Limits::default());
    for is_polled in MODES {
        let (mut stream, connection) = member(&edge, is_polled);
        stream.send(&json!({ "history": { "id": 1, "room": room(1) } }).to_string());
        if is_polled {
            assert_eq!(stream.request("DELETE", 0, "").status, 204);
            assert_eq!(stream.request("POST", stream.next_send, &ping(1)).status, 404);
        }
        drop(stream);
        assert_eq!(edge.next_client_event().0, connection);
        assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { connection: closed, .. } if closed == connection));
    }
    assert!((0..3_000).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(10)); // poll
        fallback.stream_count() == 0
    }));
}

#[test]
fn bad_and_oversized_frames_close_the_stream_as_they_do_a_socket() {
    let (edge, _) = start(Limits::default());
    for is_polled in MODES {
        let mut stream = Stream::open(edge.address, is_polled);
        stream.send(ping(1).trim());
        assert_eq!(stream.next_of("close")["code"], CloseCode::BadHello.number());
    }
    let (mut stream, _) = member(&edge, false);
    let padded = |bytes: usize| ping(1).trim().to_owned() + &" ".repeat(bytes - ping(1).trim().len());
    let bytes_max = Limits::default().message_bytes_max;
    stream.send(&padded(bytes_max));
    assert!(stream.next_event().get("pong").is_some());
    assert_eq!(stream.request("POST", stream.next_send, &(padded(1_000_000) + "\n")).status, 413);
    stream.send(&padded(bytes_max + 1));
    assert_eq!(stream.next_of("close")["code"], CloseCode::TooBig.number());
}

#[test]
fn no_frame_follows_the_close_of_a_slow_client() {
    let (edge, _) = start(without_slow_timeout());
    let (mut stream, _) = member(&edge, true);
    // The worker reads these empty frames together, and their error responses overflow the outbox in the middle of one flush.
    stream.send(&"\n".repeat(5_000));
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { .. }));
    let mut rest = String::new();
    for seq in stream.next_poll.. {
        let mut response = stream.request("GET", seq, "");
        if response.status != 200 {
            break;
        }
        rest += &response.read();
    }
    let last = rest.trim_end().rsplit("\n\n").next().unwrap();
    assert!(last.starts_with("event: close") && last.contains(&CloseCode::Slow.number().to_string()), "{last}");
}

#[test]
fn streams_count_against_the_limits_of_addresses_and_of_the_node() {
    let websocket_status = |edge: &TestEdge| request(edge.address, "GET", "/v1/ws", &UPGRADE, b"").status;
    let (edge, _) = start(Limits { connections_per_address_max: 2, ..Limits::default() });
    let streams = [Stream::open(edge.address, false), Stream::open(edge.address, false)];
    assert_eq!(streams[0].request("POST", 0, &format!("{HELLO}\n")).status, 204, "streams leave the address its HTTP connections");
    assert_eq!([open_status(&edge), websocket_status(&edge)], [429, 429]);

    let (edge, _) = start(Limits { http_connections_max: 16, ..Limits::default() });
    let _streams: Vec<Stream> = (0..6).map(|_| Stream::open(edge.address, false)).collect();
    assert_eq!([open_status(&edge), websocket_status(&edge)], [503, 101]);

    let (edge, _) = start(Limits::default());
    edge.listener.set_capacity(ConnectionBudget { connections_max: 100, sockets_max: 4 }, || false);
    let _stream = Stream::open(edge.address, false);
    assert_eq!([open_status(&edge), websocket_status(&edge)], [503, 503], "a stream uses four files");
}

#[test]
fn posts_are_refused_while_the_worker_does_not_read_and_none_is_lost() {
    let (edge, _) = start(Limits::default());
    let mut stream = Stream::open(edge.address, false);
    stream.send(HELLO);
    // The worker reads nothing until the initial sync.
    let WorkerEvent::Hello { connection, .. } = edge.next_worker_event() else { panic!("expected a hello") };
    let post = |id: u32| stream.request("POST", id.into(), &(" ".repeat(60_000) + &ping(id))).status;
    let (refused, status) = (1..200).map(|id| (id, post(id))).find(|(_, status)| *status != 204).expect("the buffers are bounded");
    assert_eq!(status, 503);
    edge.complete_sync(connection, user(1));
    (1..refused).for_each(|id| assert_eq!(stream.next_of("pong")["id"], id));
    stream.next_send = refused.into();
    stream.send(ping(refused).trim());
    assert_eq!(stream.next_of("pong")["id"], refused);
}

#[test]
fn a_slow_reader_gets_behind_after_an_unbroken_run_of_events() {
    for is_polled in MODES {
        let (edge, _) = start(without_slow_timeout());
        let (mut slow, _) = member(&edge, is_polled);
        let (mut neighbour, _) = edge.member(user(2), &[room(1)]);
        super::slow::flood(&edge, room(1), 1..=super::slow::FLOOD, &mut neighbour);
        let mut next = 1;
        let behind = loop {
            let event = slow.next_event();
            let Some(seq) = event.pointer("/event/seq") else { break event };
            assert_eq!(*seq, next);
            next += 1;
        };
        assert_eq!(behind["behind"]["head"], next);
    }
}

#[test]
fn a_drain_refuses_new_streams_and_tells_open_ones_to_reconnect() {
    let (edge, _) = start(Limits::default());
    let mut streams = MODES.map(|is_polled| member(&edge, is_polled).0);
    edge.listener.drain();
    assert_eq!(open_status(&edge), 503);
    for stream in &mut streams {
        stream.send(ping(1).trim());
        assert!(stream.next_event().get("pong").is_some());
    }
    edge.send_command(WorkerCommand::Drain(Drain { timeout_ms: 60_000, spread_ms: 60_000, is_staggered: false }));
    for stream in &mut streams {
        assert!(stream.next_event().get("draining").is_some());
        assert!(stream.next_event().get("reconnect").is_some());
        assert_eq!(stream.next_event()["close"]["code"], CloseCode::Drain.number());
    }
}

#[test]
fn a_stopping_node_answers_the_polls_that_it_has_forwarded() {
    let (holder, _) = start(Limits::default());
    let mut stream = Stream::open(holder.address, true);
    let (waiting, waits) = mpsc::channel();
    let edge = TestEdge::new();
    edge.listener.set_fallback(Fallback::new(Forwarder { waiting }, &[7; 32], &Limits::default()));
    stream.address = edge.address;
    let poll = std::thread::spawn(move || stream.request("GET", 0, "").status);
    waits.recv_timeout(TIMEOUT).unwrap();
    edge.listener.close();
    assert_eq!(poll.join().unwrap(), 200);
}

#[test]
fn polls_for_other_nodes_take_at_most_half_of_the_http_connections() {
    let (holder, _) = start(Limits::default());
    let limits = Limits { http_connections_max: 4, ..Limits::default() };
    let (waiting, waits) = mpsc::channel();
    let edge = TestEdge::with(limits.clone());
    edge.listener.set_fallback(Fallback::new(Forwarder { waiting }, &[7; 32], &limits));
    let poll = || {
        let mut stream = Stream::open(holder.address, true);
        stream.address = edge.address;
        std::thread::spawn(move || stream.request("GET", 0, "").status)
    };
    let held = [poll(), poll()];
    held.iter().for_each(|_| waits.recv_timeout(TIMEOUT).unwrap());
    assert_eq!(poll().join().unwrap(), 503);
    edge.listener.close();
    assert_eq!(held.map(|poll| poll.join().unwrap()), [200, 200]);
}
