//! Tests a network that silently stops delivering.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::link::{DialTarget, Lane, Limits, Listener, Mesh, Peer, QuietLinks, SimNet, Status};
use tokio::time::{Instant, sleep};

use crate::link::conformance::wait_until_up;
use crate::link::fixture::{A, B, RecordingHandler, listen};

#[tokio::test(start_paused = true)]
async fn one_way_partition_is_detected_by_both_ends_and_heals() {
    let net = SimNet::default();
    let [a, b] = [(A, "a"), (B, "b")].map(|(node, address)| Arc::new(net.join(node, address)));
    let limits = Limits { silence_ms: 300, ..Limits::default() };
    let (_listener, mut events) = listen(&b, B, limits);
    let peer = Peer::dial(a, DialTarget { local_node: A, remote_node: B, address: "b".into(), lane: Lane::Chat }, limits);
    let session = wait_until_up(&peer).await;
    events.expect_connected().await;
    net.cut(A, B);
    peer.status().wait_for(|status| *status == Status::Unreachable).await.unwrap();
    assert_eq!(events.expect_disconnected().await.session, session);
    net.heal(A, B);
    let next = wait_until_up(&peer).await;
    assert_ne!(next, session);
    assert_eq!(events.expect_connected().await.session, next);
    peer.send(Bytes::from_static(b"again")).unwrap();
    assert_eq!(events.expect_message().await.body, "again");
}

#[tokio::test(start_paused = true)]
async fn chat_lane_waits_for_a_busy_peer_while_its_cluster_lane_is_up() {
    // Each lane has its own network, so that one can stall alone.
    let (cluster_net, chat_net) = (SimNet::default(), SimNet::default());
    let start = |net: &SimNet, lane, (us, address), (them, their_address): (_, &str), links: &QuietLinks| {
        let transport = Arc::new(net.join(us, address));
        let (mut handler, events) = RecordingHandler::new();
        handler.1 = links.clone();
        let listener = Listener::listen(transport.clone(), us, Limits::default(), Arc::new(handler));
        let mesh = Mesh::with_quiet_links(transport, us, lane, Limits::default(), Arc::new(()), links.clone());
        mesh.set_peers(&[(them, their_address.to_owned())].into());
        (mesh, events, listener)
    };
    let (a, b) = ((A, "a"), (B, "b"));
    let (links_of_a, links_of_b) = (QuietLinks::default(), QuietLinks::default());
    let _cluster_lanes = [start(&cluster_net, Lane::Cluster, a, b, &links_of_a), start(&cluster_net, Lane::Cluster, b, a, &links_of_b)];
    let (chat, _, _listener) = start(&chat_net, Lane::Chat, a, b, &links_of_a);
    let (_mesh, mut received, _listener) = start(&chat_net, Lane::Chat, b, a, &links_of_b);
    let mut status = chat.status(B).unwrap();
    received.expect_connected().await;
    status.wait_for(|status| *status != Status::Unreachable).await.unwrap();

    chat_net.cut(A, B);
    chat.send(B, Bytes::from_static(b"late")).unwrap();
    sleep(Duration::from_secs(12)).await;
    chat_net.heal(A, B);
    assert_eq!(received.expect_message().await.body, "late");
    sleep(Duration::from_secs(1)).await;
    assert!(!status.has_changed().unwrap(), "the link was reset");

    let cases = [(vec![&chat_net], false, 13..=16), (vec![&chat_net], true, 1..=4), (vec![&chat_net, &cluster_net], false, 1..=4)];
    for (stalled, cluster_lane_reconnects, seconds) in cases {
        let started = Instant::now();
        stalled.iter().for_each(|net| net.cut(A, B));
        if cluster_lane_reconnects {
            cluster_net.break_between(A, B);
        }
        status.wait_for(|status| *status == Status::Unreachable).await.unwrap();
        received.expect_disconnected().await;
        assert!(seconds.contains(&started.elapsed().as_secs()), "{:?}", started.elapsed());
        stalled.iter().for_each(|net| net.heal(A, B));
        status.wait_for(|status| *status != Status::Unreachable).await.unwrap();
        received.expect_connected().await;
    }
}
