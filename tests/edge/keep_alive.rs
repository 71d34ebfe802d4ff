//! HTTP connections behind a balancer: when idle ones close, and how a stopping node ends them.

use hubbub_config::limits::Limits;

use crate::support::edge::TestEdge;
use crate::support::ws_client::{Client, open_from, request};

/// The response has no body.
fn ask(edge: &TestEdge, client: &mut Client) -> String {
    client.write(request(edge.address, "/nothing", &[]).as_bytes());
    client.read_head()
}

#[test]
fn idle_connections_outlast_the_timeout_that_ends_unfinished_requests() {
    let edge = TestEdge::with(Limits { head_ms: 1_000, ..Limits::default() });
    let (mut used, mut from_proxy) = (Client::open(edge.address), open_from([127, 0, 0, 9], edge.address));
    ask(&edge, &mut used);
    assert_eq!(Client::open(edge.address).read_to_end(), "", "a connection that never sends a request is not idle");
    for client in [&mut used, &mut from_proxy] {
        assert!(ask(&edge, client).starts_with("HTTP/1.1 404 "));
        client.write(b"GET /hi HTTP/1.1\r\nHo");
    }
    assert_eq!([used.read_to_end(), from_proxy.read_to_end()], ["", ""]);
}

#[test]
fn an_address_cannot_use_up_its_allowance_with_idle_connections() {
    let edge = TestEdge::with(Limits { head_ms: 1_000, connections_per_address_max: 2, ..Limits::default() });
    let [mut first, mut second] = [(); 2].map(|()| {
        let mut client = Client::open(edge.address);
        ask(&edge, &mut client);
        client
    });
    assert_eq!(second.read_to_end(), "");
    assert!(ask(&edge, &mut first).starts_with("HTTP/1.1 404 "));
}

#[test]
fn a_stopping_node_announces_the_close_and_ends_idle_connections() {
    let edge = TestEdge::new();
    let (mut busy, mut idle) = (Client::open(edge.address), Client::open(edge.address));
    assert!(!ask(&edge, &mut busy).contains("connection: close") && !ask(&edge, &mut idle).contains("connection: close"));
    edge.listener.drain();
    assert!(ask(&edge, &mut busy).contains("connection: close\r\n"));
    edge.listener.close();
    assert_eq!([busy.read_to_end(), idle.read_to_end()], ["", ""]);
}
