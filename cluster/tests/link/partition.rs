//! Tests a network that silently stops delivering.

use std::sync::Arc;

use bytes::Bytes;
use cluster::link::{DialTarget, Lane, Limits, Peer, SimNet, Status};

use crate::link::conformance::wait_until_up;
use crate::link::fixture::{A, B, listen};

#[tokio::test]
async fn one_way_partition_is_detected_by_both_ends_and_heals() {
    let net = SimNet::default();
    let [a, b] = [(A, "a"), (B, "b")].map(|(node, address)| Arc::new(net.join(node, address)));
    let limits = Limits { silence_ms: 300, ..Limits::default() };
    let (_listener, mut events) = listen(&b, B, limits);
    let peer = Peer::dial(a, DialTarget { us: A, them: B, address: "b".into(), lane: Lane::Chat }, limits);
    let session = wait_until_up(&peer).await;
    events.expect_connected().await;
    net.cut(A, B);
    peer.status().wait_for(|status| *status == Status::Away).await.unwrap();
    assert_eq!(events.expect_disconnected().await.session, session);
    net.heal(A, B);
    let next = wait_until_up(&peer).await;
    assert_ne!(next, session);
    assert_eq!(events.expect_connected().await.session, next);
    peer.send(Bytes::from_static(b"again")).unwrap();
    assert_eq!(events.expect_message().await.body, "again");
}
