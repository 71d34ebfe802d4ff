//! The guarantees that must hold over every transport.

use std::time::Duration;

use bytes::Bytes;
use cluster::link::{CallError, Lane, Limits, Listener, Peer, Refusal, SendError, SenderInfo, Status};

use crate::link::fixture::{A, B, EventLog, LinkEvent, TestNet};

const LONG_TIMEOUT: Duration = Duration::from_secs(600);

/// Limits under which a slow test machine cannot cause an idle timeout.
pub fn lenient_limits() -> Limits {
    Limits { silence_ms: 600_000, ..Limits::default() }
}

pub async fn wait_until_up(peer: &Peer) -> u64 {
    let mut status = peer.status();
    let status = status.wait_for(|status| matches!(status, Status::Up { .. })).await.unwrap();
    let Status::Up { session } = *status else { unreachable!("the predicate requires `Up`") };
    session
}

async fn wait_until_closed(peer: &Peer, session: u64) {
    peer.status().wait_for(|status| *status != Status::Up { session }).await.unwrap();
}

/// Connects A to B and waits until B's handler has seen the connection.
async fn connected<N: TestNet>(limits: Limits) -> (N, Listener, EventLog, Peer, SenderInfo) {
    let net = N::new().await;
    let (listener, mut events) = net.listen(limits);
    let peer = net.dial(Lane::Chat, limits);
    wait_until_up(&peer).await;
    let from = events.expect_connected().await;
    (net, listener, events, peer, from)
}

fn number(n: u64) -> Bytes {
    Bytes::copy_from_slice(&n.to_be_bytes())
}

pub async fn messages_arrive_once_and_in_order<N: TestNet>() {
    let net = N::new().await;
    let (_listener, mut events) = net.listen(lenient_limits());
    let peer = net.dial(Lane::Chat, lenient_limits());
    peer.set_table_version(7);
    let session = wait_until_up(&peer).await;
    let from = events.expect_connected().await;
    assert_eq!((from.node, from.lane, from.session), (A, Lane::Chat, session));
    (0..10_000).for_each(|n| peer.send(number(n)).unwrap());
    for n in 0..10_000 {
        let message = events.expect_message().await;
        assert_eq!((message.from, message.table, &message.body), (from, 7, &number(n)));
    }
}

pub async fn every_request_gets_its_own_response<N: TestNet>() {
    let (_net, _listener, mut events, peer, _) = connected::<N>(lenient_limits()).await;
    let responses: Vec<_> = (0..100).map(|n| peer.request(number(n), LONG_TIMEOUT)).collect();
    let mut requests = Vec::new();
    for _ in 0..100 {
        requests.push(events.expect_request().await);
    }
    // Respond in reverse order, to show that responses are matched by ID.
    for request in requests.into_iter().rev() {
        let body = [b"re: ", &request.body[..]].concat();
        request.respond(Ok(body.into()), 1);
    }
    for (n, response) in (0..).zip(responses) {
        assert_eq!(response.await.unwrap(), [b"re: ", &number(n)[..]].concat());
    }
}

pub async fn unanswered_request_fails<N: TestNet>() {
    let (_net, _listener, mut events, peer, _) = connected::<N>(lenient_limits()).await;
    let (dropped, late) = (peer.request(number(1), LONG_TIMEOUT), peer.request(number(2), Duration::from_millis(20)));
    drop(events.expect_request().await);
    assert_eq!(dropped.await, Err(CallError::Refused(Refusal::Gone)));
    let held = events.expect_request().await;
    assert_eq!(late.await, Err(CallError::TimedOut));
    // A late response is ignored.
    held.respond(Ok(number(3)), 1);
    let next = peer.request(number(4), LONG_TIMEOUT);
    events.expect_request().await.respond(Err(Refusal::Busy), 1);
    assert_eq!(next.await, Err(CallError::Refused(Refusal::Busy)));
}

pub async fn nothing_is_queued_while_disconnected<N: TestNet>() {
    let net = N::new().await;
    let peer = net.dial(Lane::Chat, lenient_limits());
    assert_eq!(peer.send(number(1)), Err(SendError::Unreachable));
    assert_eq!(peer.request(number(1), LONG_TIMEOUT).await, Err(CallError::Unreachable));
    let (_listener, mut events) = net.listen(lenient_limits());
    wait_until_up(&peer).await;
    events.expect_connected().await;
    peer.send(number(2)).unwrap();
    assert_eq!(events.expect_message().await.body, number(2));
}

pub async fn oversized_body_is_rejected_and_the_connection_survives<N: TestNet>() {
    let (_net, _listener, mut events, peer, _) = connected::<N>(lenient_limits()).await;
    let long = Bytes::from(vec![0; 1 << 20]);
    assert_eq!(peer.send(long.clone()), Err(SendError::TooLong));
    assert_eq!(peer.request(long.clone(), LONG_TIMEOUT).await, Err(CallError::TooLong));
    let response = peer.request(number(1), LONG_TIMEOUT);
    events.expect_request().await.respond(Ok(long), 1);
    assert_eq!(response.await, Err(CallError::Refused(Refusal::Busy)));
}

const WINDOW: u32 = 64 << 10;

fn small_window_limits() -> Limits {
    Limits { window_bytes: WINDOW, ..lenient_limits() }
}

pub async fn slow_receiver_applies_backpressure<N: TestNet>() {
    let (_net, _listener, mut events, peer, _) = connected::<N>(small_window_limits()).await;
    let body = Bytes::from(vec![1; WINDOW as usize / 4]);
    (0..12).for_each(|_| peer.send(body.clone()).unwrap());
    let mut held = Vec::new();
    for _ in 0..4 {
        held.push(events.expect_message().await);
    }
    // The window is full, so nothing more arrives until a message is released.
    assert!(events.drain().is_empty());
    for _ in 4..12 {
        held.remove(0);
        held.push(events.expect_message().await);
    }
}

pub async fn queue_overflow_resets_the_connection_and_notifies_both_ends<N: TestNet>() {
    let limits = Limits { queue_bytes_max: 256 << 10, ..small_window_limits() };
    let (_net, _listener, mut events, peer, SenderInfo { session, .. }) = connected::<N>(limits).await;
    let body = Bytes::from(vec![1; 16 << 10]);
    let mut held = vec![];
    let error = loop {
        if let Err(error) = peer.send(body.clone()) {
            break error;
        }
    };
    assert_eq!(error, SendError::Full);
    assert_eq!(peer.send(number(1)), Err(SendError::Unreachable), "no message may follow one that was rejected");
    loop {
        match events.next().await {
            LinkEvent::Message(message) => held.push(message),
            LinkEvent::Disconnected(from) => {
                assert_eq!(from.session, session);
                break;
            }
            LinkEvent::Connected(_) | LinkEvent::Request(_) => panic!("the old connection must close before the next one opens"),
        }
    }
    drop(held);
    let next = events.expect_connected().await.session;
    assert_ne!(next, session);
    assert_eq!(wait_until_up(&peer).await, next);
    peer.send(number(2)).unwrap();
    assert_eq!(events.expect_message().await.body, number(2));
}

pub async fn broken_connection_fails_pending_requests_and_reconnects<N: TestNet>() {
    let (net, _listener, mut events, peer, SenderInfo { session, .. }) = connected::<N>(lenient_limits()).await;
    let response = peer.request(number(1), LONG_TIMEOUT);
    let request = events.expect_request().await;
    net.break_connections();
    assert_eq!(response.await, Err(CallError::Lost));
    wait_until_closed(&peer, session).await;
    assert_eq!(events.expect_disconnected().await.session, session);
    // A response on a closed connection is discarded.
    request.respond(Ok(number(1)), 1);
    let next = events.expect_connected().await.session;
    assert_ne!(next, session);
    wait_until_up(&peer).await;
    let response = peer.request(number(2), LONG_TIMEOUT);
    events.expect_request().await.respond(Ok(number(3)), 1);
    assert_eq!(response.await, Ok(number(3)));
}

pub async fn stalled_lane_does_not_block_the_other<N: TestNet>() {
    let (net, _listener, mut events, chat, _) = connected::<N>(small_window_limits()).await;
    let body = Bytes::from(vec![1; WINDOW as usize]);
    (0..3).for_each(|_| chat.send(body.clone()).unwrap());
    let _held = events.expect_message().await;
    let cluster = net.dial(Lane::Cluster, lenient_limits());
    wait_until_up(&cluster).await;
    assert_eq!(events.expect_connected().await.lane, Lane::Cluster);
    let response = cluster.request(number(1), LONG_TIMEOUT);
    events.expect_request().await.respond(Ok(number(2)), 1);
    assert_eq!(response.await, Ok(number(2)));
}

pub async fn new_connection_replaces_the_old_one_on_its_lane<N: TestNet>() {
    let net = N::new().await;
    let (_listener, mut events) = net.listen(lenient_limits());
    let before = net.dial(Lane::Chat, lenient_limits());
    let first = events.expect_connected().await;
    let session = wait_until_up(&before).await;
    let after = net.dial(Lane::Chat, lenient_limits());
    assert_eq!(events.expect_disconnected().await, first, "the old connection must close before the new one is announced");
    let second = events.expect_connected().await;
    // Otherwise it would redial, and the two peers would keep evicting each other.
    drop(before);
    assert_ne!(second.session, session);
    drop(after);
}

pub async fn dropping_a_peer_notifies_the_handler<N: TestNet>() {
    let (_net, _listener, mut events, peer, SenderInfo { session, .. }) = connected::<N>(lenient_limits()).await;
    let response = peer.request(number(1), LONG_TIMEOUT);
    events.expect_request().await.respond(Ok(number(2)), 1);
    assert_eq!(response.await, Ok(number(2)));
    drop(peer);
    let closed = events.expect_disconnected().await;
    assert_eq!((closed.node, closed.session), (A, session));
    assert_ne!(closed.node, B);
}

macro_rules! suite {
    ($net:ident) => {
        crate::link::conformance::suite!($net:
            messages_arrive_once_and_in_order,
            every_request_gets_its_own_response,
            unanswered_request_fails,
            nothing_is_queued_while_disconnected,
            oversized_body_is_rejected_and_the_connection_survives,
            slow_receiver_applies_backpressure,
            queue_overflow_resets_the_connection_and_notifies_both_ends,
            broken_connection_fails_pending_requests_and_reconnects,
            stalled_lane_does_not_block_the_other,
            new_connection_replaces_the_old_one_on_its_lane,
            dropping_a_peer_notifies_the_handler,
        );
    };
    ($net:ident: $($test:ident),* $(,)?) => {
        $(#[tokio::test]
        async fn $test() {
            crate::link::conformance::$test::<$net>().await;
        })*
    };
}
pub(crate) use suite;
