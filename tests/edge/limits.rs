//! Limits on requests in flight, rates and sockets per user and address; heartbeat timeouts; draining.

use actors::worker_queue::{Drain, EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::WorkerEvent;
use schema::server::Done;
use schema::wire::Format;
use schema::{CloseCode, ErrorCode, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, UPGRADE, open_from, request};

fn history(id: u32) -> String {
    format!(r#"{{"history":{{"id":{id},"room":"{}"}}}}"#, room(1))
}
fn ok(id: u32) -> EncodedEvent {
    EncodedEvent::new(ServerEvent::Ok(Done { id, room: None, seq: None, ordinal: None, at: None }))
}

#[test]
fn reading_pauses_at_sixteen_requests_in_flight() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.member(user(1), &[]);
    (1..=20).for_each(|id| client.send_text(&history(id)));
    client.send_text(r#"{"ping":{"id":99}}"#);
    for _ in 1..=16 {
        edge.next_client_event();
    }
    // Another client's round trip proves that the worker has run an iteration.
    let (mut other, _) = edge.member(user(2), &[]);
    other.send_text(r#"{"ping":{"id":1}}"#);
    assert!(matches!(other.event(), ServerEvent::Pong(_)));
    assert!(edge.has_no_events());
    for id in 1..=4 {
        edge.send_command(WorkerCommand::Send { connection, event: ok(id) });
        edge.next_client_event();
        assert!(matches!(client.event(), ServerEvent::Ok(done) if done.id == id));
    }
    assert!(edge.has_no_events());
    edge.send_command(WorkerCommand::Send { connection, event: ok(5) });
    assert!(matches!(client.event(), ServerEvent::Ok(_)));
    assert!(matches!(client.event(), ServerEvent::Pong(pong) if pong.id == 99));
}

#[test]
fn heartbeat_timeout_is_suspended_while_reading_is_paused() {
    let edge = TestEdge::with(Limits { requests_in_flight_max: 1, heartbeat_ms: 1_000, ..Limits::default() });
    let (mut paused, connection) = edge.member(user(1), &[]);
    paused.send_text(&history(1));
    edge.next_client_event();
    // This client falls silent later, yet times out while the first one is still waiting.
    let (mut silent, _) = edge.member(user(2), &[]);
    assert_eq!(silent.close_code(), CloseCode::Silent.number());
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { user: Some(closed_user), .. } if closed_user == user(2)));
    edge.send_command(WorkerCommand::Send { connection, event: ok(1) });
    assert!(matches!(paused.event(), ServerEvent::Ok(_)));
    assert_eq!(paused.close_code(), CloseCode::Silent.number());
}

#[test]
fn rate_limited_user_gets_a_retry_delay_but_may_page_and_ping() {
    let edge = TestEdge::with(Limits { user_events_burst: 3, user_events_per_minute: 1, ..Limits::default() });
    let (mut client, connection) = edge.member(user(1), &[]);
    let (mut second, _) = edge.member(user(1), &[]);
    let watch = |id: u32| format!(r#"{{"watch":{{"id":{id},"users":[]}}}}"#);
    (1..=2).for_each(|id| client.send_text(&watch(id)));
    assert_eq!((edge.next_client_event().0, edge.next_client_event().0), (connection, connection));
    second.send_text(&watch(3));
    edge.next_client_event();
    client.send_text(&watch(4));
    match client.event() {
        ServerEvent::Error(refusal) => {
            assert_eq!((refusal.id, refusal.code), (4, ErrorCode::RateLimited));
            assert!(refusal.retry_after_ms.is_some_and(|ms| (1..=60_000).contains(&ms)));
        }
        other => panic!("{other:?}"),
    }
    client.send_text(&history(5));
    edge.next_client_event();
    client.send_text(r#"{"ping":{"id":6}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(_)));
}

#[test]
fn signals_have_a_limit_of_their_own() {
    const FLOOD: usize = 1_000;
    let edge = TestEdge::with(Limits { user_events_burst: 1, user_events_per_minute: 1, ..Limits::default() });
    let (mut client, _) = edge.member(user(1), &[]);
    let signal = format!(r#"{{"signal":{{"room":"{}","kind":"aim","data":""}}}}"#, room(1));
    client.write(&crate::support::ws_client::frame(0x81, signal.as_bytes()).repeat(FLOOD));
    client.send_text(r#"{"watch":{"id":1,"users":[]}}"#);
    assert!(matches!(client.event(), ServerEvent::Error(refusal) if (refusal.id, refusal.code) == (0, ErrorCode::RateLimited)));
    // The `watch` ends the count, so it was admitted too.
    let admitted = (0..).take_while(|_| matches!(edge.next_client_event().1, schema::ClientEvent::Signal(_))).count();
    assert!((60..FLOOD).contains(&admitted), "{admitted}");
}

#[test]
fn socket_over_the_user_limit_replaces_the_idlest() {
    let edge = TestEdge::with(Limits { connections_per_user_max: 2, ..Limits::default() });
    let (mut first, _) = edge.member(user(1), &[]);
    let (_second, _) = edge.member(user(1), &[]);
    let (_third, _) = edge.member(user(1), &[]);
    assert_eq!(first.close_code(), CloseCode::Replaced.number());
}

#[test]
fn socket_over_the_address_limit_gets_429_until_another_closes() {
    let edge = TestEdge::with(Limits { connections_per_address_max: 2, ..Limits::default() });
    let (first, _) = edge.member(user(1), &[]);
    let (_second, _) = edge.member(user(2), &[]);
    let mut third = Client::open(edge.address);
    third.write(request(edge.address, "/v1/ws", &UPGRADE).as_bytes());
    let head = third.read_head();
    assert!(head.starts_with("HTTP/1.1 429 ") && head.contains("retry-after: "), "{head}");
    drop((first, third));
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { .. }));
    while edge.workers.connections() > 1 {
        std::thread::yield_now();
    }
    edge.member(user(3), &[]);
}

#[test]
fn unauthenticated_sockets_are_limited_per_address_until_one_authenticates() {
    let edge = TestEdge::with(Limits { unauthenticated_per_address_max: 3, ..Limits::default() });
    let (mut known, connection) = edge.hello(Format::Json);
    let unauthenticated: Vec<Client> = (0..2).map(|_| Client::connect(edge.address, Format::Json)).collect();
    let mut refused = Client::open(edge.address);
    let head = refused.read_head();
    assert!(head.starts_with("HTTP/1.1 503 ") && head.contains("retry-after: "), "{head}");
    edge.complete_sync(connection, user(1));
    assert!(matches!(known.event(), ServerEvent::Ready(_)));
    // An upgrade briefly needs two permits: one for the HTTP connection, and one for the socket that has not sent `hello`.
    let mut admitted = Client::open(edge.address);
    admitted.write(request(edge.address, "/hi", &[]).as_bytes());
    assert!(admitted.read_head().starts_with("HTTP/1.1 200 "));
    drop(unauthenticated);
}

#[test]
fn a_pool_may_open_all_its_connections_before_it_sends_requests() {
    let edge = TestEdge::with(Limits::default());
    let mut pool: Vec<Client> = (0..100).map(|_| Client::open(edge.address)).collect();
    for client in pool.iter_mut().rev() {
        client.write(request(edge.address, "/hi", &[]).as_bytes());
        assert!(client.read_head().starts_with("HTTP/1.1 200 "));
    }
}

#[test]
fn http_connection_over_the_node_limit_gets_503() {
    let edge = TestEdge::with(Limits { http_connections_max: 1, ..Limits::default() });
    let mut first = Client::open(edge.address);
    first.write(request(edge.address, "/hi", &[]).as_bytes());
    assert!(first.read_head().starts_with("HTTP/1.1 200 "));
    let head = Client::open(edge.address).read_head();
    assert!(head.starts_with("HTTP/1.1 503 ") && head.contains("retry-after: "), "{head}");
}

#[test]
fn last_quarter_of_the_http_connections_is_not_kept_alive() {
    let edge = TestEdge::with(Limits { http_connections_max: 8, ..Limits::default() });
    let get = |client: &mut Client| {
        client.write(request(edge.address, "/hi", &[]).as_bytes());
        let head = client.read_head();
        (head.starts_with("HTTP/1.1 200 "), head.contains("connection: close"))
    };
    let mut kept = Vec::new();
    for _ in 0..6 {
        let mut client = Client::open(edge.address);
        assert_eq!(get(&mut client), (true, false));
        kept.push(client);
    }
    for _ in 0..10 {
        let mut client = Client::open(edge.address);
        assert_eq!(get(&mut client), (true, true));
        client.read_to_end();
        while edge.listener.http_connections() > kept.len() {
            std::thread::yield_now();
        }
    }
}

#[test]
fn flood_without_ids_gets_one_error_per_second_and_requests_one_each() {
    const FLOOD: usize = 5_000;
    let edge = TestEdge::with(Limits { user_events_burst: 1, user_events_per_minute: 1, ..Limits::default() });
    let (mut client, _) = edge.member(user(1), &[]);
    let started = std::time::Instant::now();
    let typing = format!(r#"{{"typing":{{"room":"{}","on":true}}}}"#, room(1));
    client.write(&crate::support::ws_client::frame(0x81, typing.as_bytes()).repeat(FLOOD));
    (1..=3).for_each(|id| client.send_text(&format!(r#"{{"watch":{{"id":{id},"users":[]}}}}"#)));
    client.send_text(r#"{"ping":{"id":9}}"#);
    let mut refused = Vec::new();
    loop {
        match client.event() {
            ServerEvent::Error(refusal) => refused.push(refusal.id),
            ServerEvent::Pong(_) => break,
            other => panic!("{other:?}"),
        }
    }
    let without_id = refused.iter().filter(|id| **id == 0).count();
    assert!((1..=2 + started.elapsed().as_secs() as usize).contains(&without_id), "{without_id} refusals of a flood of {FLOOD}");
    assert_eq!(refused[without_id..], [1, 2, 3]);
}

#[test]
fn connections_above_the_accept_rate_get_503() {
    // An accepted but silent connection is closed without a response after `head_ms`, so two of these attempts fall within one second.
    let edge = TestEdge::with(Limits { accepts_per_second_max: 1, head_ms: 100, ..Limits::default() });
    let is_refused = |response: String| response.starts_with("HTTP/1.1 503 ") && response.contains("retry-after: ");
    assert!((0..20).any(|_| is_refused(Client::open(edge.address).read_to_end())));
}

#[test]
fn drain_notifies_clients_waits_for_responses_and_rejects_upgrades() {
    let edge = TestEdge::new();
    let (mut idle, _) = edge.member(user(1), &[]);
    let (mut busy, connection) = edge.member(user(2), &[]);
    busy.send_text(&history(1));
    edge.next_client_event();
    edge.listener.drain();
    let status_of = |path| {
        let mut socket = Client::open(edge.address);
        socket.write(request(edge.address, path, &UPGRADE).as_bytes());
        socket.read_head()[9..12].to_owned()
    };
    assert_eq!([status_of("/v1/ws"), status_of("/elsewhere")], ["503", "404"], "sockets are refused, other requests answered");
    edge.send_command(WorkerCommand::Drain(Drain { timeout_ms: 60_000, spread_ms: 60_000, is_staggered: false }));
    let expect_drain = |client: &mut Client| {
        assert!(matches!(client.event(), ServerEvent::Draining {}));
        assert!(matches!(client.event(), ServerEvent::Reconnect(hint) if hint.delay_ms <= 60_000));
    };
    expect_drain(&mut idle);
    assert_eq!(idle.close_code(), CloseCode::Drain.number());
    expect_drain(&mut busy);
    edge.send_command(WorkerCommand::Send { connection, event: ok(1) });
    assert!(matches!(busy.event(), ServerEvent::Ok(_)));
    assert_eq!(busy.close_code(), CloseCode::Drain.number());
}

#[test]
fn node_that_is_fit_again_accepts_clients_after_its_drain() {
    let edge = TestEdge::new();
    let (mut client, _) = edge.member(user(1), &[]);
    edge.listener.set_unfit(true);
    edge.send_command(WorkerCommand::Drain(Drain { timeout_ms: 0, spread_ms: 0, is_staggered: false }));
    assert!(matches!(client.event(), ServerEvent::Draining {}));
    assert!(matches!(client.event(), ServerEvent::Reconnect(_)));
    drop(client);
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { .. }));
    let mut refused = Client::open(edge.address);
    refused.write(request(edge.address, "/v1/ws", &UPGRADE).as_bytes());
    assert_eq!(&refused.read_head()[9..12], "503");
    edge.listener.set_unfit(false);
    let (mut client, _) = edge.member(user(2), &[]);
    client.send_text(r#"{"ping":{"id":1}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(_)));
}

#[test]
fn staggered_drain_serves_clients_until_they_must_reconnect() {
    let staggered = |spread_ms| WorkerCommand::Drain(Drain { timeout_ms: 600_000, spread_ms, is_staggered: true });
    // Only the drain schedule wakes the worker.
    let edge = TestEdge::with(Limits { hello_ms: 600_000, ..Limits::default() });
    let (mut client, connection) = edge.member(user(1), &[room(1)]);
    let (mut other, _) = edge.member(user(2), &[]);
    edge.send_command(staggered(600_000));
    assert!(matches!(client.event(), ServerEvent::Draining {}));
    edge.broadcast(room(1), vec![message(room(1), 1, "still here")]);
    assert!(matches!(client.event(), ServerEvent::Event(event) if event.seq == 1));
    client.send_text(&history(1));
    edge.next_client_event();
    edge.send_command(WorkerCommand::Send { connection, event: ok(1) });
    assert!(matches!(client.event(), ServerEvent::Ok(_)));
    assert!(matches!(other.event(), ServerEvent::Draining {}));
    edge.send_command(staggered(100));
    for mut client in [client, other] {
        assert!(matches!(client.event(), ServerEvent::Draining {}));
        assert!(matches!(client.event(), ServerEvent::Reconnect(hint) if hint.delay_ms == 0));
        assert_eq!(client.close_code(), CloseCode::Drain.number());
    }
}

#[test]
fn only_trusted_proxies_set_the_address_that_is_counted() {
    let edge = TestEdge::with(Limits { connections_per_address_max: 1, unauthenticated_per_address_max: 2, ..Limits::default() });
    let upgrade = |from: [u8; 4], client: &str| {
        let mut socket = open_from(from, edge.address);
        socket.write(request(edge.address, "/v1/ws", &[&UPGRADE[..], &[("X-Forwarded-For", client)]].concat()).as_bytes());
        let status = socket.read_head()[9..12].to_owned();
        (socket, status)
    };
    let proxied: Vec<_> = ["203.0.113.1", "203.0.113.2", "203.0.113.3"].map(|client| upgrade([127, 0, 0, 9], client)).into();
    assert!(proxied.iter().all(|(_, status)| status == "101"));
    assert_eq!(upgrade([127, 0, 0, 9], "203.0.113.1").1, "429");
    assert_eq!(edge.listener.check_proxies(), Ok(()));
    let (_open, first) = upgrade([127, 0, 0, 8], "203.0.113.7");
    assert_eq!((first.as_str(), upgrade([127, 0, 0, 8], "203.0.113.8").1.as_str()), ("101", "429"));
    assert!(edge.listener.check_proxies().unwrap_err().starts_with("127.0.0.8 "));
}

#[test]
fn half_open_handshakes_time_out_and_block_no_client() {
    let edge = TestEdge::with(Limits { head_ms: 1_000, ..Limits::default() });
    let mut half_open = Vec::new();
    for host in 1..=100 {
        for _ in 0..20 {
            let mut client = open_from([127, 0, 1, host], edge.address);
            client.write(b"GET /v1/ws HTTP/1.1\r\nHost: a\r\nUpg");
            half_open.push(client);
        }
    }
    edge.member(user(1), &[]);
    for mut client in half_open {
        assert_eq!(client.read_to_end(), "", "an incomplete request gets no response");
    }
}
