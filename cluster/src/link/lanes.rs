//! Dispatches the traffic of one listener to the handler of each lane. Bootstrap requests go to the cluster lane's handler, `group`.

use std::sync::Arc;

use bytes::Bytes;
use tokio::runtime::Handle;

use super::bootstrap::BootstrapRequest;
use super::frame::{Lane, PROBE};
use super::listener::{LinkHandler, ReceivedMessage, ReceivedRequest, SenderInfo};
use super::quiet::QuietLinks;

pub struct Lanes {
    pub group: Arc<dyn LinkHandler>,
    pub chat: Arc<dyn LinkHandler>,
}

impl Lanes {
    fn handler(&self, from: SenderInfo) -> &dyn LinkHandler {
        match from.lane {
            Lane::Group => &*self.group,
            Lane::Chat => &*self.chat,
        }
    }
}

impl LinkHandler for Lanes {
    fn arrived(&self, from: SenderInfo) {
        self.handler(from).arrived(from);
    }
    fn said(&self, message: ReceivedMessage) {
        self.handler(message.from).said(message);
    }
    fn asked(&self, request: ReceivedRequest) {
        if request.body[..] != PROBE {
            return self.handler(request.from).asked(request);
        }
        // A probe waits for the runtime as a request does. An empty echo says that load may have delayed it.
        let echo = if self.quiet_links().is_loaded() { Bytes::new() } else { request.body.clone() };
        tokio::spawn(async move { request.respond(Ok(echo), 0) });
    }
    fn gone(&self, from: SenderInfo) {
        self.handler(from).gone(from);
    }
    fn runtime(&self, lane: Lane) -> Option<Handle> {
        match lane {
            Lane::Group => self.group.runtime(lane),
            Lane::Chat => self.chat.runtime(lane),
        }
    }
    fn knocked(&self, request: BootstrapRequest) {
        self.group.knocked(request);
    }
    fn quiet_links(&self) -> QuietLinks {
        self.group.quiet_links()
    }
}
