//! A node that is full, or whose hellos would wait, refuses with a delay and keeps serving its clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hubbub_edge::ConnectionBudget;
use schema::ServerEvent;

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, UPGRADE, request};

fn get(edge: &TestEdge, path: &str) -> (Client, String) {
    let mut client = Client::open(edge.address);
    client.write(request(edge.address, path, &UPGRADE).as_bytes());
    let head = client.read_head();
    (client, head)
}

#[track_caller]
fn assert_refused(head: &str) {
    assert!(head.starts_with("HTTP/1.1 503 ") && head.contains("retry-after: "), "{head}");
}

#[test]
fn sockets_leave_room_for_http_and_a_full_node_keeps_delivering() {
    let edge = TestEdge::new();
    edge.listener.set_capacity(ConnectionBudget { connections_max: 8, sockets_max: 2 }, || false);
    let (mut member, _) = edge.member(user(1), &[room(1)]);
    let _other = edge.member(user(2), &[]);
    assert_refused(&get(&edge, "/v1/ws").1);
    let wait_for_http = |count: usize| {
        while edge.listener.http_connections() != count {
            std::thread::yield_now();
        }
    };
    wait_for_http(0);
    let mut open: Vec<Client> = (0..5).map(|_| Client::open(edge.address)).collect();
    assert!(get(&edge, "/hi").1.starts_with("HTTP/1.1 200 "));
    wait_for_http(5);
    open.push(Client::open(edge.address));
    wait_for_http(6);
    assert_refused(&get(&edge, "/hi").1);
    assert_eq!(edge.listener.budget_used(), 1.0);
    edge.broadcast(room(1), vec![message(room(1), 1, "still served")]);
    assert!(matches!(member.event(), ServerEvent::Event(event) if event.seq == 1));
}

#[test]
fn upgrades_are_refused_while_hellos_would_wait() {
    let (edge, is_full) = (TestEdge::new(), Arc::new(AtomicBool::new(true)));
    let read = is_full.clone();
    edge.listener.set_capacity(ConnectionBudget::UNLIMITED, move || read.load(Ordering::Relaxed));
    assert_refused(&get(&edge, "/v1/ws").1);
    assert!(get(&edge, "/hi").1.starts_with("HTTP/1.1 200 "));
    let origin = format!("http://{}", edge.address);
    let mut browser = Client::open(edge.address);
    browser.write(request(edge.address, "/v1/ws", &[&UPGRADE[..], &[("Origin", origin.as_str())]].concat()).as_bytes());
    assert!(browser.read_head().starts_with("HTTP/1.1 101 "), "a browser can read a refusal only on an open socket");
    is_full.store(false, Ordering::Relaxed);
    edge.member(user(1), &[]);
}
