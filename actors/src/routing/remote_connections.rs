//! Pure. Maps other nodes' connections to local connection IDs. An otherwise unused worker number identifies the node, and the index
//! encodes the connection there. Any structure that holds connection IDs can thus hold remote ones at no extra cost.

use cluster::NodeId;
use parking_lot::RwLock;
use schema::ConnectionId;

/// Set in the worker number of a remote connection.
const REMOTE_FLAG: u16 = 1 << 15;
/// A remote connection's index holds its worker number and its original index. A node has at most 1,024 I/O workers.
const WORKER_BITS: u32 = 10;
const INDEX_BITS: u32 = u32::BITS - WORKER_BITS;

/// Every node whose connections were seen since start-up, by index.
#[derive(Default)]
pub(crate) struct RemoteConnections(RwLock<Vec<NodeId>>);

impl RemoteConnections {
    /// Panics: if the connection does not fit in `2^10` workers of `2^22` connections.
    pub fn local_id(&self, node: NodeId, connection: ConnectionId) -> ConnectionId {
        let ConnectionId { worker, generation, index } = connection;
        assert!(worker < 1 << WORKER_BITS && index < 1 << INDEX_BITS, "{connection:?} is out of range for a local connection");
        ConnectionId { worker: REMOTE_FLAG | self.node_index(node), generation, index: u32::from(worker) << INDEX_BITS | index }
    }

    pub fn resolve(&self, connection: ConnectionId) -> Option<(NodeId, ConnectionId)> {
        let ConnectionId { worker, generation, index } = connection;
        if worker & REMOTE_FLAG == 0 {
            return None;
        }
        let node = self.0.read()[usize::from(worker & !REMOTE_FLAG)];
        Some((node, ConnectionId { worker: (index >> INDEX_BITS) as u16, generation, index: index & ((1 << INDEX_BITS) - 1) }))
    }

    fn node_index(&self, node: NodeId) -> u16 {
        if let Some(n) = self.0.read().iter().position(|other| *other == node) {
            return n as u16;
        }
        let mut nodes = self.0.write();
        let n = nodes.iter().position(|other| *other == node).unwrap_or_else(|| {
            nodes.push(node);
            nodes.len() - 1
        });
        assert!(n < usize::from(REMOTE_FLAG), "too many nodes for remote connection IDs");
        n as u16
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_ids_round_trip_and_differ_from_local_ids() {
        let (remote, local) = (RemoteConnections::default(), ConnectionId { worker: 1_023, generation: 7, index: (1 << 22) - 1 });
        let (a, b) = (remote.local_id(NodeId(3), local), remote.local_id(NodeId(9), local));
        assert_ne!(a, b);
        assert_eq!(remote.resolve(a), Some((NodeId(3), local)));
        assert_eq!(remote.resolve(b), Some((NodeId(9), local)));
        assert_eq!(remote.local_id(NodeId(3), local), a, "the mapping is stable");
        assert_eq!(remote.resolve(local), None);
    }
}
