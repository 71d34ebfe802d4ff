//! Makes a node handle its peers' frames one after another, each in a time that grows with its size. It can also hold one peer's frames.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actors::routing::Peers;
use cluster::NodeId;
use cluster::link::{LinkHandler, ReceivedMessage, ReceivedRequest, SenderInfo};
use parking_lot::Mutex;
use tokio::sync::mpsc;

type Handler = Box<dyn FnOnce(&Peers) + Send>;
type Work = (Duration, Handler);

pub struct LimitedCpu {
    peers: Arc<Peers>,
    /// The time per byte, and the queue. Without a limit, frames are handled at once.
    limit: Mutex<Option<(Duration, mpsc::UnboundedSender<Work>)>>,
    /// The frames of late links, each with its size.
    held: Mutex<HashMap<NodeId, Vec<(usize, Handler)>>>,
}

impl LimitedCpu {
    pub fn new(peers: Arc<Peers>) -> Self {
        Self { peers, limit: Mutex::default(), held: Mutex::default() }
    }

    pub fn limit(&self, per_byte: Duration) {
        // The queue stays, so that no frame overtakes those in it.
        if let Some((cost, _)) = &mut *self.limit.lock() {
            *cost = per_byte;
            return;
        }
        let (sender, mut queue) = mpsc::unbounded_channel::<Work>();
        *self.limit.lock() = Some((per_byte, sender));
        let peers = self.peers.clone();
        tokio::spawn(async move {
            while let Some((cost, work)) = queue.recv().await {
                if !cost.is_zero() {
                    tokio::time::sleep(cost).await; // poll: paused time
                }
                work(&peers);
            }
        });
    }

    /// Handles no frame for this long.
    pub fn pause(&self, time: Duration) {
        let per_byte = self.limit.lock().as_ref().map_or(Duration::ZERO, |(per_byte, _)| *per_byte);
        self.limit(per_byte);
        self.limit.lock().iter().for_each(|(_, queue)| drop(queue.send((time, Box::new(|_| {})))));
    }

    pub fn hold(&self, from: NodeId) {
        self.held.lock().entry(from).or_default();
    }

    pub fn release(&self, from: NodeId) {
        let frames = self.held.lock().remove(&from).unwrap_or_default();
        frames.into_iter().for_each(|(bytes, work)| self.run(from, bytes, work));
    }

    fn run(&self, from: NodeId, bytes: usize, work: impl FnOnce(&Peers) + Send + 'static) {
        if let Some(frames) = self.held.lock().get_mut(&from) {
            return frames.push((bytes, Box::new(work)));
        }
        let limit = self.limit.lock().clone();
        match limit {
            Some((per_byte, queue)) => drop(queue.send((per_byte * bytes as u32, Box::new(work)))),
            None => work(&self.peers),
        }
    }
}

impl LinkHandler for LimitedCpu {
    fn on_connected(&self, from: SenderInfo) {
        self.run(from.node, 0, move |peers| peers.on_connected(from));
    }
    fn on_message(&self, message: ReceivedMessage) {
        self.run(message.from.node, message.body.len(), move |peers| peers.on_message(message));
    }
    fn on_request(&self, request: ReceivedRequest) {
        self.run(request.from.node, request.body.len(), move |peers| peers.on_request(request));
    }
    fn on_disconnected(&self, from: SenderInfo) {
        self.run(from.node, 0, move |peers| peers.on_disconnected(from));
    }
}
