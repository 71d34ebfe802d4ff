//! A notice to slot owners reaches each of them once, and no other node. A node knows when it may have missed one.

use cluster::NodeId;
use schema::SlotId;
use schema::peer::PeerMessage;

use crate::support::TestCluster;

#[tokio::test(start_paused = true)]
async fn a_notice_to_slot_owners_is_not_broadcast() {
    let cluster = TestCluster::new(4).await;
    let mut receivers = [1, 2].map(|node| cluster.node(node).node.subscribe("topic"));
    // Node 1 owns slot 0, and node 2 owns slots 1 and 5.
    cluster.node(1).node.send_notice_to_owners(&[0, 1, 5].map(SlotId), "topic", "data");
    for receiver in &mut receivers {
        assert_eq!(receiver.recv().await.unwrap(), "data");
    }
    let sent = cluster.node(1).take_sent().into_iter().filter(|(_, message)| matches!(message, PeerMessage::Notice { .. }));
    assert_eq!(sent.map(|(to, _)| to).collect::<Vec<_>>(), [NodeId(2)]);
}

#[tokio::test(start_paused = true)]
async fn a_node_counts_the_reset_of_an_inbound_link() {
    let cluster = TestCluster::new(2).await;
    let settle = || tokio::time::sleep(std::time::Duration::from_secs(10)); // poll: paused time
    settle().await;
    let changes = cluster.node(2).node.link_changes();
    let before = *changes.borrow();
    settle().await;
    assert_eq!(*changes.borrow(), before);
    cluster.net.cut(NodeId(1), NodeId(2));
    settle().await;
    cluster.net.heal(NodeId(1), NodeId(2));
    settle().await;
    assert!(*changes.borrow() >= before + 2, "the link has ended and begun again");
}
