//! Checks that `hubbub_cluster_link_queue_bytes` sums all links. It is a separate test binary because the gauge is process-wide.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{DialTarget, Lane, Limits, LinkHandler, Listener, Peer, ReceivedMessage, ReceivedRequest, SenderInfo, SimNet, Status};
use metrics::{Counter, Gauge, GaugeFn, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use parking_lot::Mutex;
use tokio::sync::watch;

const QUEUE_BYTES: &str = "hubbub_cluster_link_queue_bytes";
/// Measured on the paused clock, so a broken gauge fails the test quickly.
const TIMEOUT: Duration = Duration::from_secs(120);
const WINDOW: u32 = 1_000;

/// A gauge whose changes can be awaited.
struct WatchedGauge(watch::Sender<f64>);

impl GaugeFn for WatchedGauge {
    fn increment(&self, by: f64) {
        self.0.send_modify(|value| *value += by);
    }
    fn decrement(&self, by: f64) {
        self.increment(-by);
    }
    fn set(&self, to: f64) {
        self.0.send_replace(to);
    }
}

struct GaugeRecorder(Arc<WatchedGauge>);

impl Recorder for GaugeRecorder {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn register_counter(&self, _: &Key, _: &Metadata<'_>) -> Counter {
        Counter::noop()
    }
    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        if key.name() == QUEUE_BYTES { Gauge::from_arc(self.0.clone()) } else { Gauge::noop() }
    }
    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}

/// Holds on to every message, so the sender gets no more credit.
#[derive(Default)]
struct HoldingHandler(Mutex<Vec<ReceivedMessage>>);

impl LinkHandler for HoldingHandler {
    fn on_connected(&self, _: SenderInfo) {}
    fn on_message(&self, message: ReceivedMessage) {
        self.0.lock().push(message);
    }
    fn on_request(&self, _: ReceivedRequest) {}
    fn on_disconnected(&self, _: SenderInfo) {}
}

/// Connects to a node that accepts one window of data and then stalls.
async fn stalled_link(net: &SimNet, remote_node: NodeId, limits: Limits) -> (Listener, Peer) {
    let address = format!("node {}", remote_node.0);
    let listener = Listener::listen(Arc::new(net.join(remote_node, &address)), remote_node, limits, Arc::new(HoldingHandler::default()));
    let local_node = NodeId(1);
    let peer = Peer::dial(Arc::new(net.join(local_node, "us")), DialTarget { local_node, remote_node, address, lane: Lane::Chat }, limits);
    peer.status().wait_for(|status| *status != Status::Unreachable).await.unwrap();
    (listener, peer)
}

#[tokio::test(start_paused = true)]
async fn gauge_sums_all_links_and_drops_closed_ones() {
    let (sender, mut gauge) = watch::channel(0.0);
    metrics::set_global_recorder(GaugeRecorder(Arc::new(WatchedGauge(sender)))).unwrap();
    let mut expect_gauge = async |expected: usize, reason: &str| {
        let reached = tokio::time::timeout(TIMEOUT, gauge.wait_for(|value| *value == expected as f64)).await.map(drop);
        assert!(reached.is_ok(), "{reason}: the gauge shows {} bytes, expected {expected}", *gauge.borrow());
    };
    let limits = Limits { window_bytes: WINDOW, silence_ms: 600_000, ..Limits::default() };
    let net = SimNet::default();
    let (_first_listener, first) = stalled_link(&net, NodeId(2), limits).await;
    let (_second_listener, second) = stalled_link(&net, NodeId(3), limits).await;
    let window = Bytes::from(vec![0; WINDOW as usize]);
    (0..4).for_each(|_| first.send(window.clone()).unwrap());
    expect_gauge(3 * WINDOW as usize, "one window is in flight").await;
    (0..6).for_each(|_| second.send(window.clone()).unwrap());
    expect_gauge((3 + 5) * WINDOW as usize, "the second link's queue is added").await;
    first.send(window.clone()).unwrap();
    expect_gauge((4 + 5) * WINDOW as usize, "a stalled link still reports new messages").await;
    net.break_between(NodeId(1), NodeId(3));
    expect_gauge(4 * WINDOW as usize, "a broken connection drops its queue").await;
    drop(first);
    expect_gauge(0, "a dropped peer drops its queue").await;
}
