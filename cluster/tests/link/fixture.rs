//! A pair of nodes over each transport, and a handler that records what arrives.

use std::net::SocketAddr;
use std::sync::Arc;

use cluster::NodeId;
use cluster::link::{
    Authority, DialTarget, Lane, Limits, LinkHandler, Listener, Peer, QuietLinks, ReceivedMessage, ReceivedRequest, SenderInfo, SimNet,
    SimTransport, TcpTransport, Transport,
};
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

pub const A: NodeId = NodeId(1);
pub const B: NodeId = NodeId(2);

pub enum LinkEvent {
    Connected(SenderInfo),
    Message(ReceivedMessage),
    Request(ReceivedRequest),
    Disconnected(SenderInfo),
}

pub struct RecordingHandler(mpsc::UnboundedSender<LinkEvent>, pub QuietLinks);

impl RecordingHandler {
    pub fn new() -> (Self, EventLog) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Self(sender, QuietLinks::default()), EventLog(receiver))
    }
}

impl LinkHandler for RecordingHandler {
    fn on_connected(&self, from: SenderInfo) {
        drop(self.0.send(LinkEvent::Connected(from)));
    }
    fn on_message(&self, message: ReceivedMessage) {
        drop(self.0.send(LinkEvent::Message(message)));
    }
    fn on_request(&self, request: ReceivedRequest) {
        drop(self.0.send(LinkEvent::Request(request)));
    }
    fn on_disconnected(&self, from: SenderInfo) {
        drop(self.0.send(LinkEvent::Disconnected(from)));
    }
    fn quiet_links(&self) -> QuietLinks {
        self.1.clone()
    }
}

pub struct EventLog(mpsc::UnboundedReceiver<LinkEvent>);

impl EventLog {
    pub async fn next(&mut self) -> LinkEvent {
        self.0.recv().await.expect("the listener lives as long as the test")
    }
    pub async fn expect_connected(&mut self) -> SenderInfo {
        match self.next().await {
            LinkEvent::Connected(from) => from,
            LinkEvent::Message(_) | LinkEvent::Request(_) | LinkEvent::Disconnected(_) => panic!("expected a new connection"),
        }
    }
    pub async fn expect_message(&mut self) -> ReceivedMessage {
        match self.next().await {
            LinkEvent::Message(message) => message,
            LinkEvent::Connected(_) | LinkEvent::Request(_) | LinkEvent::Disconnected(_) => panic!("expected a message"),
        }
    }
    pub async fn expect_request(&mut self) -> ReceivedRequest {
        match self.next().await {
            LinkEvent::Request(request) => request,
            LinkEvent::Connected(_) | LinkEvent::Message(_) | LinkEvent::Disconnected(_) => panic!("expected a request"),
        }
    }
    pub async fn expect_disconnected(&mut self) -> SenderInfo {
        match self.next().await {
            LinkEvent::Disconnected(from) => from,
            LinkEvent::Connected(_) | LinkEvent::Message(_) | LinkEvent::Request(_) => panic!("expected a closed connection"),
        }
    }
    /// Returns the events that have already arrived.
    pub fn drain(&mut self) -> Vec<LinkEvent> {
        std::iter::from_fn(|| self.0.try_recv().ok()).collect()
    }
}

pub fn listen<T: Transport>(transport: &Arc<T>, local_node: NodeId, limits: Limits) -> (Listener, EventLog) {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    let (handler, events) = RecordingHandler::new();
    (Listener::listen(transport.clone(), local_node, limits, Arc::new(handler)), events)
}

/// A network in which A dials B.
pub trait TestNet: Sized {
    type Transport: Transport;

    async fn new() -> Self;
    fn a(&self) -> &Arc<Self::Transport>;
    fn b(&self) -> &Arc<Self::Transport>;
    /// The address at which A reaches B.
    fn address(&self) -> String;
    /// Closes every connection and discards the bytes in flight.
    fn break_connections(&self);

    fn listen(&self, limits: Limits) -> (Listener, EventLog) {
        listen(self.b(), B, limits)
    }
    fn dial(&self, lane: Lane, limits: Limits) -> Peer {
        Peer::dial(self.a().clone(), DialTarget { local_node: A, remote_node: B, address: self.address(), lane }, limits)
    }
}

pub struct Sim {
    net: SimNet,
    a: Arc<SimTransport>,
    b: Arc<SimTransport>,
}

impl TestNet for Sim {
    type Transport = SimTransport;

    async fn new() -> Self {
        let net = SimNet::default();
        let [a, b] = [(A, "a"), (B, "b")].map(|(node, address)| Arc::new(net.join(node, address)));
        Self { net, a, b }
    }
    fn a(&self) -> &Arc<SimTransport> {
        &self.a
    }
    fn b(&self) -> &Arc<SimTransport> {
        &self.b
    }
    fn address(&self) -> String {
        "b".into()
    }
    fn break_connections(&self) {
        self.net.break_between(A, B);
    }
}

pub struct Tcp {
    a: Arc<TcpTransport>,
    b: Arc<TcpTransport>,
    /// A proxy between the nodes, so that the test can break their connections.
    proxy_address: SocketAddr,
    proxy_tasks: Arc<Mutex<JoinSet<()>>>,
}

pub fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

impl TestNet for Tcp {
    type Transport = TcpTransport;

    async fn new() -> Self {
        rlimit::increase_nofile_limit(u64::MAX).unwrap();
        let authority = Authority::generate().unwrap();
        let bind = async |node| {
            let credentials = authority.issue(node).unwrap();
            Arc::new(TcpTransport::bind(any_port(), &credentials, Arc::new(|_, _| true)).await.unwrap())
        };
        let (a, b) = (bind(A).await, bind(B).await);
        let proxy = TcpListener::bind(any_port()).await.unwrap();
        let (proxy_address, to) = (proxy.local_addr().unwrap(), b.address().unwrap());
        let proxy_tasks = Arc::<Mutex<JoinSet<()>>>::default();
        let tasks = proxy_tasks.clone();
        tokio::spawn(async move {
            while let Ok((mut client, _)) = proxy.accept().await {
                tasks.lock().spawn(async move {
                    let mut server = TcpStream::connect(to).await.unwrap();
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
                });
            }
        });
        Self { a, b, proxy_address, proxy_tasks }
    }
    fn a(&self) -> &Arc<TcpTransport> {
        &self.a
    }
    fn b(&self) -> &Arc<TcpTransport> {
        &self.b
    }
    fn address(&self) -> String {
        self.proxy_address.to_string()
    }
    fn break_connections(&self) {
        self.proxy_tasks.lock().abort_all();
    }
}
