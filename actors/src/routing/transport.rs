//! The interface between a node and its peer links. The mesh implements it in production, and simulated links in tests.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::Mesh;

pub trait PeerTransport: Send + Sync {
    /// Sends a message, ordered after earlier ones to the same node. `false`: it was not sent and will never arrive.
    fn send_message(&self, to: NodeId, message: Bytes) -> bool;
    /// Sends an RPC request, in order with messages. Resolves to `None` if no response arrives in time.
    fn send_request(&self, to: NodeId, request: Bytes, timeout: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>>;
    /// The reachable nodes.
    fn reachable_nodes(&self) -> Vec<NodeId>;
    /// Sets this node's table version, which outgoing frames carry.
    fn set_table_version(&self, version: u64);
    /// Redials a node that is known to be up, without waiting for the backoff. It sends no RPC; [`Self::send_request`] does.
    fn call(&self, _node: NodeId) {}
}

impl PeerTransport for Mesh {
    fn send_message(&self, to: NodeId, message: Bytes) -> bool {
        Mesh::send(self, to, message).is_ok()
    }
    fn send_request(&self, to: NodeId, request: Bytes, timeout: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let response = Mesh::request(self, to, request, timeout);
        Box::pin(async move { response.await.ok() })
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        Mesh::connected_nodes(self)
    }
    fn set_table_version(&self, version: u64) {
        Mesh::set_table_version(self, version);
    }
    fn call(&self, node: NodeId) {
        Mesh::redial_now(self, node);
    }
}
