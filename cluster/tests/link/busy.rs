//! Heartbeats and Raft must not depend on the runtime that runs the rooms.

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use bytes::Bytes;
use cluster::link::{Authority, DialTarget, Lane, LinkHandler, Listener, Peer, ReceivedMessage, ReceivedRequest, SenderInfo, TcpTransport};
use tokio::runtime::{Builder, Handle};

use crate::link::conformance::{lenient_limits, wait_until_up};
use crate::link::fixture::{A, B, any_port};

struct RuntimeHandler {
    runtime: Handle,
    messages: Sender<Bytes>,
}

impl LinkHandler for RuntimeHandler {
    fn arrived(&self, _: SenderInfo) {}
    fn said(&self, message: ReceivedMessage) {
        drop(self.messages.send(message.body.clone()));
    }
    fn asked(&self, _: ReceivedRequest) {}
    fn gone(&self, _: SenderInfo) {}
    fn runtime(&self, _: Lane) -> Option<Handle> {
        Some(self.runtime.clone())
    }
}

#[tokio::test]
async fn cluster_lane_is_read_while_the_accepting_runtime_is_blocked() {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let authority = Authority::generate().unwrap();
    let bind = async |node| Arc::new(TcpTransport::bind(any_port(), &authority.issue(node).unwrap(), Arc::new(|_, _| true)).await.unwrap());
    let (a, b) = (bind(A).await, bind(B).await);
    let (address, (messages, received)) = (b.address().unwrap().to_string(), channel());
    let _listener = Listener::listen(b, B, lenient_limits(), Arc::new(RuntimeHandler { runtime: runtime.handle().clone(), messages }));
    let peer = {
        let _guard = runtime.enter();
        Peer::dial(a, DialTarget { us: A, them: B, address, lane: Lane::Group }, lenient_limits())
    };
    wait_until_up(&peer).await;
    peer.send(Bytes::from_static(b"alive")).unwrap();
    // This blocks the test's runtime until the message arrives.
    assert_eq!(received.recv_timeout(Duration::from_secs(30)).unwrap(), "alive");
    drop(peer);
    runtime.shutdown_background();
}
