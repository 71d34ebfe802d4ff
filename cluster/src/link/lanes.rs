//! Dispatches the traffic of one listener to the handler of each lane. Bootstrap requests go to the cluster lane's handler.

use std::sync::Arc;

use bytes::Bytes;
use tokio::runtime::Handle;

use super::bootstrap::BootstrapRequest;
use super::frame::{Lane, PROBE};
use super::listener::{LinkHandler, ReceivedMessage, ReceivedRequest, SenderInfo};
use super::quiet::QuietLinks;

pub struct Lanes {
    pub cluster: Arc<dyn LinkHandler>,
    pub chat: Arc<dyn LinkHandler>,
}

impl Lanes {
    fn handler(&self, from: SenderInfo) -> &dyn LinkHandler {
        match from.lane {
            Lane::Cluster => &*self.cluster,
            Lane::Chat => &*self.chat,
        }
    }
}

impl LinkHandler for Lanes {
    fn on_connected(&self, from: SenderInfo) {
        self.handler(from).on_connected(from);
    }
    fn on_message(&self, message: ReceivedMessage) {
        self.handler(message.from).on_message(message);
    }
    fn on_request(&self, request: ReceivedRequest) {
        if request.body[..] != PROBE {
            return self.handler(request.from).on_request(request);
        }
        // A probe waits for the runtime as a request does. An empty echo says that load may have delayed it.
        let echo = if self.quiet_links().is_loaded() { Bytes::new() } else { request.body.clone() };
        tokio::spawn(async move { request.respond(Ok(echo), 0) });
    }
    fn on_disconnected(&self, from: SenderInfo) {
        self.handler(from).on_disconnected(from);
    }
    fn runtime(&self, lane: Lane) -> Option<Handle> {
        match lane {
            Lane::Cluster => self.cluster.runtime(lane),
            Lane::Chat => self.chat.runtime(lane),
        }
    }
    fn on_bootstrap(&self, request: BootstrapRequest) {
        self.cluster.on_bootstrap(request);
    }
    fn quiet_links(&self) -> QuietLinks {
        self.cluster.quiet_links()
    }
}
