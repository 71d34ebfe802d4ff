//! Simulated peer links. As in production, each node has one ordered link to each other node, and both ends learn when it ends. The
//! simulation decides what arrives when and what breaks. There is no order between links.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actors::routing::PeerTransport;
use bytes::Bytes;
use cluster::{NodeId, Ring};
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// A link with more queued frames ends.
const FRAMES_MAX: usize = 256;

#[derive(Clone, Debug)]
pub struct Frame {
    /// The sender's table version.
    pub table: u64,
    pub body: Bytes,
    /// `None` for a one-way message.
    pub rpc_id: Option<u64>,
}

/// The link from one node to another. Each end has its own view of whether it is up.
#[derive(Default)]
pub struct Link {
    pub session: u64,
    /// The sender considers the link up.
    pub is_sending: bool,
    /// The receiver considers the link up.
    pub is_receiving: bool,
    /// Frames already in transit may still arrive, but no later ones.
    pub has_ended: bool,
    pub frames: VecDeque<Frame>,
    /// RPC responses in transit to the sender.
    pub responses: VecDeque<(u64, Bytes)>,
}

#[derive(Default)]
pub struct Links {
    pub pairs: BTreeMap<(NodeId, NodeId), Link>,
    /// The directions in which nothing gets through.
    pub cut: BTreeSet<(NodeId, NodeId)>,
    last_id: u64,
    pending_calls: BTreeMap<(NodeId, NodeId, u64), oneshot::Sender<Bytes>>,
}

pub type SharedLinks = Arc<Mutex<Links>>;

/// One process's handle to the links.
pub struct SimTransport {
    pub links: SharedLinks,
    pub ring: Arc<Ring>,
}

impl Links {
    pub fn is_open(&self, a: NodeId, b: NodeId) -> bool {
        !self.cut.contains(&(a, b)) && !self.cut.contains(&(b, a))
    }
    pub fn link(&mut self, from: NodeId, to: NodeId) -> &mut Link {
        self.pairs.entry((from, to)).or_default()
    }

    fn send(&mut self, from: NodeId, to: NodeId, frame: Frame) -> bool {
        let link = self.link(from, to);
        if !link.is_sending || (!link.has_ended && link.frames.len() >= FRAMES_MAX) {
            link.has_ended |= link.is_sending;
            return false;
        }
        if !link.has_ended {
            link.frames.push_back(frame);
        }
        true
    }

    /// Starts a new link session. The receiver must already know that the previous one ended.
    pub fn connect(&mut self, from: NodeId, to: NodeId) {
        self.last_id += 1;
        let session = self.last_id;
        *self.link(from, to) = Link { session, is_sending: true, is_receiving: true, ..Link::default() };
    }
    /// Ends the link session. The first `arrive` frames in transit still arrive.
    pub fn end(&mut self, from: NodeId, to: NodeId, arrive: usize) {
        let link = self.link(from, to);
        link.has_ended = true;
        link.frames.truncate(arrive);
        link.responses.clear();
    }
    /// Tells the sender that the link is down, and returns its RPCs that will get no response.
    pub fn disconnect_sender(&mut self, from: NodeId, to: NodeId) -> Vec<oneshot::Sender<Bytes>> {
        self.link(from, to).is_sending = false;
        let lost = self.pending_calls.extract_if(.., |(caller, callee, _), _| (*caller, *callee) == (from, to));
        lost.map(|(_, responder)| responder).collect()
    }
    /// Ends all links of a crashed process. Some of its outgoing frames still arrive.
    pub fn crash(&mut self, node: NodeId, mut arrive: impl FnMut(usize) -> usize) {
        let pairs: Vec<(NodeId, NodeId)> = self.pairs.keys().copied().filter(|(a, b)| *a == node || *b == node).collect();
        for (from, to) in pairs {
            let frames = self.link(from, to).frames.len();
            self.end(from, to, if from == node { arrive(frames) } else { 0 });
            if from == node {
                drop(self.disconnect_sender(from, to));
            } else {
                self.link(from, to).is_receiving = false;
            }
        }
    }

    /// Queues an RPC response, unless the request's link session has ended.
    pub fn respond(&mut self, from: NodeId, to: NodeId, session: u64, id: u64, body: Bytes) {
        let link = self.link(to, from);
        if link.session == session && !link.has_ended {
            link.responses.push_back((id, body));
        }
    }
    pub fn take_pending_call(&mut self, from: NodeId, to: NodeId, id: u64) -> Option<oneshot::Sender<Bytes>> {
        self.pending_calls.remove(&(from, to, id))
    }
}

impl PeerTransport for SimTransport {
    fn send_message(&self, to: NodeId, message: Bytes) -> bool {
        self.links.lock().send(self.ring.node(), to, Frame { table: self.ring.version(), body: message, rpc_id: None })
    }
    fn send_request(&self, to: NodeId, body: Bytes, timeout: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let (responder, response) = oneshot::channel();
        let mut links = self.links.lock();
        links.last_id += 1;
        let id = links.last_id;
        if links.send(self.ring.node(), to, Frame { table: self.ring.version(), body, rpc_id: Some(id) }) {
            links.pending_calls.insert((self.ring.node(), to, id), responder);
        }
        Box::pin(async move { tokio::time::timeout(timeout, response).await.ok()?.ok() })
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        let links = self.links.lock();
        links.pairs.iter().filter(|((from, _), link)| *from == self.ring.node() && link.is_sending).map(|((_, to), _)| *to).collect()
    }
    fn set_table_version(&self, _: u64) {}
}
