//! The subscribe requests from peers that are being handled, for deduplication. Limited by the number of rooms that peers are waiting for.

use std::collections::HashSet;
use std::sync::Arc;

use cluster::NodeId;
use schema::RoomId;
use store::locks::NodeMutex;

/// The room, the subscribing node and its request ID.
type SubscribeKey = (RoomId, NodeId, u64);

#[derive(Clone, Default)]
pub struct InFlightSubscribes(Arc<NodeMutex<HashSet<SubscribeKey>>>);

/// The request counts as in flight until this is dropped.
pub struct InFlightGuard {
    subscribes: InFlightSubscribes,
    key: SubscribeKey,
}

impl InFlightSubscribes {
    /// Returns `None` if the same request is already in flight.
    pub fn try_start(&self, key: SubscribeKey) -> Option<InFlightGuard> {
        self.0.lock().insert(key).then(|| InFlightGuard { subscribes: self.clone(), key })
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.subscribes.0.lock().remove(&self.key);
    }
}
