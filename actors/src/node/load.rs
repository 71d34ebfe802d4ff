//! Queue and cache utilisation, overload, and load shedding under memory pressure.

use std::sync::{Arc, Weak};

use cluster::recovery::Recovery;
use schema::RoomId;

use super::Node;
use crate::telemetry::metrics::metrics;

/// Current utilisation. The `slot` fields are for the fullest slot, and the others are node totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Bytes of requests that await a response.
    pub waiting_bytes: usize,
    pub waiting_slot_bytes: usize,
    /// Bytes of unprojected events.
    pub tail_bytes: usize,
    pub tail_slot_bytes: usize,
    /// Appends that are blocked until projection frees tail space.
    pub appends_waiting: usize,
    /// Bytes of cached history pages, decoded and encoded.
    pub page_cache_bytes: u64,
}

impl Node {
    pub fn load(&self) -> Load {
        let admission = &self.services.rooms.admission;
        let tails = &self.services.tails;
        Load {
            waiting_bytes: admission.node_bytes(),
            waiting_slot_bytes: admission.largest_slot_bytes(),
            tail_bytes: tails.budget.bytes(),
            tail_slot_bytes: tails.largest_bytes(),
            appends_waiting: tails.budget.waiting(),
            page_cache_bytes: self.services.reader.cached_bytes(),
        }
    }

    /// Publishes the load as metrics. Must be called every few seconds.
    pub fn measure(&self) {
        let load = self.load();
        let metrics = metrics();
        metrics.waiting_bytes.set(load.waiting_bytes as f64);
        metrics.waiting_slot_bytes.set(load.waiting_slot_bytes as f64);
        metrics.tail_bytes.set(load.tail_bytes as f64);
        metrics.tail_slot_bytes.set(load.tail_slot_bytes as f64);
        metrics.page_cache_bytes.set(load.page_cache_bytes as f64);
        metrics.appends_waiting.set(load.appends_waiting as f64);
        metrics.pressure.set(self.services.subscribers.local_pressure());
        let config = &self.services.env.config;
        metrics.set_queue_usage([
            (load.waiting_slot_bytes, config.slot_bytes_max),
            (load.waiting_bytes, config.node_bytes_max),
            (load.tail_slot_bytes, config.tail_bytes_max),
            (load.tail_bytes, config.node_tail_bytes_max),
        ]);
    }

    /// Whether the node's queues have been long within the last second. Work that can wait should.
    pub fn is_overloaded(&self) -> bool {
        self.services.subscribers.is_overloaded()
    }

    pub fn recovery(&self) -> Arc<Recovery> {
        self.services.env.peers.recovery.clone()
    }

    /// Sets how overload control finds a room's tenant. It must not block. Only the first call has an effect.
    pub fn set_tenant_lookup(&self, tenant_of: Weak<dyn Fn(RoomId) -> Option<RoomId> + Send + Sync>) {
        let _ = self.services.subscribers.pressure.tenant_of.set(tenant_of);
    }

    /// Makes the rooms shrink if they exceed their part of the memory budget. Must be called every second.
    pub fn apply_memory_limit(&self) {
        self.services.rooms.apply_memory_limit();
    }

    /// Makes the first `classes` entries of `Class::ALL` fail with `busy`.
    pub fn shed(&self, classes: u8) {
        self.services.shed.set(classes);
    }
}
