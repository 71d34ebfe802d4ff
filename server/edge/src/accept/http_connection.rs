//! The state that the requests on one HTTP connection share.

use std::net::SocketAddr;

use hubbub_telemetry::logs::RequestId;
use hyper::upgrade::OnUpgrade;
use parking_lot::Mutex;
use schema::wire::Format;
use tokio::sync::Notify;

use super::admission::Admission;
use crate::Peer;
use crate::addresses::{AddressPermit, SocketKind};
use crate::workers::IoWorkers;

pub(super) struct HttpConnection {
    pub peer: SocketAddr,
    pub secure: bool,
    /// Counts as `Unknown` until the first complete request, then as `Http`.
    pub address_permit: Mutex<(SocketKind, Option<AddressPermit>)>,
    pub is_proxy: bool,
    pub upgrade: Mutex<Option<Upgrade>>,
    /// Closes the connection, even in the middle of a response.
    pub aborted: Notify,
}

/// An accepted WebSocket request whose response may not be written yet.
pub(super) struct Upgrade {
    pub socket: OnUpgrade,
    pub admission: Admission,
    pub format: Format,
    pub level: u8,
    pub recent: Option<u32>,
    pub request: RequestId,
}

impl HttpConnection {
    /// The other end of the socket, which may be a proxy.
    pub(crate) fn direct_peer(&self) -> Peer {
        Peer { address: self.peer.ip(), tls: self.secure }
    }

    /// On the first complete request, exchanges the `Unknown` permit for an `Http` one. Returns false if the address is at its limit.
    pub(crate) fn acquire_http_permit(&self, workers: &IoWorkers) -> bool {
        if self.is_proxy {
            return true;
        }
        let mut address_permit = self.address_permit.lock();
        if address_permit.0 == SocketKind::Unknown {
            *address_permit = (SocketKind::Http, workers.addresses().try_acquire(self.peer.ip(), SocketKind::Http));
        }
        address_permit.1.is_some()
    }

    /// The current response must be the connection's last.
    pub(crate) fn release_http_permit(&self) {
        self.address_permit.lock().1 = None;
    }
}
