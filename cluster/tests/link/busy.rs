//! A node whose rooms keep its runtime busy must keep its heartbeats, Raft and connections.

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use bytes::Bytes;
use cluster::link::{
    Authority, DialTarget, Incoming, Lane, LinkHandler, Listener, Peer, ReceivedMessage, ReceivedRequest, SenderInfo, TcpTransport,
    Transport,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::{Builder, Handle};

use crate::link::conformance::{lenient_limits, wait_until_up};
use crate::link::fixture::{A, B, any_port};

struct RuntimeHandler {
    runtime: Handle,
    messages: Sender<Bytes>,
}

impl LinkHandler for RuntimeHandler {
    fn on_connected(&self, _: SenderInfo) {}
    fn on_message(&self, message: ReceivedMessage) {
        drop(self.messages.send(message.body.clone()));
    }
    fn on_request(&self, _: ReceivedRequest) {}
    fn on_disconnected(&self, _: SenderInfo) {}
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
        Peer::dial(a, DialTarget { local_node: A, remote_node: B, address, lane: Lane::Cluster }, lenient_limits())
    };
    wait_until_up(&peer).await;
    peer.send(Bytes::from_static(b"alive")).unwrap();
    // This blocks the test's runtime until the message arrives.
    assert_eq!(received.recv_timeout(Duration::from_secs(120)).unwrap(), "alive");
    drop(peer);
    runtime.shutdown_background();
}

#[tokio::test]
async fn a_full_receive_window_does_not_close_the_chat_lane() {
    const BYTES: usize = 4 << 20;
    let authority = Authority::generate().unwrap();
    let bind = async |node| TcpTransport::bind(any_port(), &authority.issue(node).unwrap(), Arc::new(|_, _| true)).await.unwrap();
    let (a, b) = (bind(A).await, bind(B).await);
    let address = b.address().unwrap().to_string();
    let send = async {
        let mut stream = a.dial(B, &address, Lane::Chat).await.unwrap();
        stream.write_all(&vec![7; BYTES]).await.unwrap();
        stream.flush().await.unwrap();
        stream
    };
    let receive = async {
        let (_, mut stream) = b.accept().await.unwrap().open().await.unwrap();
        tokio::time::sleep(Duration::from_secs(5)).await; // poll: the kernel's timers need real time
        stream.read_exact(&mut vec![0; BYTES]).await.unwrap()
    };
    let (_stream, received) = tokio::join!(send, receive);
    assert_eq!(received, BYTES);
}
