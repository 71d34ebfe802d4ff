//! Tests of TLS authentication, and of replacing a certificate while connections are open.

use std::sync::Arc;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{Authority, DialTarget, Incoming, Lane, Peer, TcpTransport, Transport, Trust, fingerprint};

use crate::link::conformance::{lenient_limits, wait_until_up};
use crate::link::fixture::{A, B, any_port, listen};

fn trust_all() -> Arc<Trust> {
    Arc::new(|_, _| true)
}

async fn bind(authority: &Authority, node: NodeId, trust: Arc<Trust>) -> Arc<TcpTransport> {
    Arc::new(TcpTransport::bind(any_port(), &authority.issue(node).unwrap(), trust).await.unwrap())
}

/// Returns whether the handshake from A to B succeeded on each side.
async fn handshake(a: &TcpTransport, b: &TcpTransport) -> (bool, bool) {
    let address = b.address().unwrap().to_string();
    let (dialled, opened) = tokio::join!(a.dial(B, &address, Lane::Chat), async { b.accept().await.unwrap().open().await });
    if let Ok((node, _)) = &opened {
        assert_eq!(*node, Some(A));
    }
    (dialled.is_ok(), opened.is_ok())
}

#[tokio::test]
async fn nodes_with_the_same_ca_connect() {
    let authority = Authority::generate().unwrap();
    let (a, b) = (bind(&authority, A, trust_all()).await, bind(&authority, B, trust_all()).await);
    assert_eq!(handshake(&a, &b).await, (true, true));
}

#[tokio::test]
async fn node_with_another_ca_is_rejected() {
    let (own_ca, other_ca) = (Authority::generate().unwrap(), Authority::generate().unwrap());
    let (a, b) = (bind(&other_ca, A, trust_all()).await, bind(&own_ca, B, trust_all()).await);
    assert_eq!(handshake(&a, &b).await, (false, false));
}

#[tokio::test]
async fn bootstrap_to_another_cluster_gives_a_clear_error() {
    let (own_ca, other_ca) = (Authority::generate().unwrap(), Authority::generate().unwrap());
    let (a, b) = (bind(&own_ca, A, trust_all()).await, bind(&other_ca, B, trust_all()).await);
    let (address, authority) = (b.address().unwrap().to_string(), fingerprint(&own_ca.issue(A).unwrap().authority));
    let (result, _) = tokio::join!(a.dial_bootstrap(&address, authority), async { b.accept().await.unwrap().open().await });
    assert_eq!(result.err().unwrap().to_string(), "the peer belongs to a different cluster");
}

#[tokio::test]
async fn wrong_node_at_the_dialled_address_is_rejected() {
    let authority = Authority::generate().unwrap();
    let (a, c) = (bind(&authority, A, trust_all()).await, bind(&authority, NodeId(3), trust_all()).await);
    assert!(!handshake(&a, &c).await.0);
}

#[tokio::test]
async fn untrusted_fingerprint_is_rejected_by_either_side() {
    let authority = Authority::generate().unwrap();
    let trust_none: Arc<Trust> = Arc::new(|_, _| false);
    let (a, b) = (bind(&authority, A, trust_all()).await, bind(&authority, B, trust_none.clone()).await);
    assert!(!handshake(&a, &b).await.1);
    let (a, b) = (bind(&authority, A, trust_none).await, bind(&authority, B, trust_all()).await);
    assert!(!handshake(&a, &b).await.0);
}

#[tokio::test]
async fn trust_check_receives_the_issued_fingerprint() {
    let authority = Authority::generate().unwrap();
    let issued = authority.issue(A).unwrap();
    let expected = issued.fingerprint();
    let a = TcpTransport::bind(any_port(), &issued, trust_all()).await.unwrap();
    let b = bind(&authority, B, Arc::new(move |node, fingerprint| (node, fingerprint) == (A, expected))).await;
    assert_eq!(handshake(&a, &b).await, (true, true));
}

#[tokio::test]
async fn replaced_certificate_applies_only_to_new_connections() {
    let authority = Authority::generate().unwrap();
    let (a, b) = (bind(&authority, A, trust_all()).await, bind(&authority, B, trust_all()).await);
    let (_listener, mut events) = listen(&b, B, lenient_limits());
    let target = |lane| DialTarget { local_node: A, remote_node: B, address: b.address().unwrap().to_string(), lane };
    let old = Peer::dial(a.clone(), target(Lane::Chat), lenient_limits());
    let session = wait_until_up(&old).await;
    events.expect_connected().await;
    // Use a new CA, so that a node that still used its old certificate would be rejected.
    let next = Authority::generate().unwrap();
    a.replace(&next.issue(A).unwrap()).unwrap();
    b.replace(&next.issue(B).unwrap()).unwrap();
    let new = Peer::dial(a.clone(), target(Lane::Cluster), lenient_limits());
    wait_until_up(&new).await;
    assert_eq!(events.expect_connected().await.lane, Lane::Cluster);
    old.send(Bytes::from_static(b"still here")).unwrap();
    assert_eq!(events.expect_message().await.body, "still here");
    assert_eq!(wait_until_up(&old).await, session);
}
