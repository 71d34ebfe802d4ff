//! The handles that slot actors use.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use parking_lot::Mutex;
use schema::SlotId;
use store::Journal;
use tokio::sync::Notify;

use crate::delivery::subscribers::Subscribers;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::journal::Tails;
use crate::room::Rooms;
use crate::session::Sessions;
use crate::telemetry::hot::HotRooms;

/// Shared by all slot actors of a node.
pub struct SlotContext {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub journal: Arc<dyn Journal>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub hot: Arc<Mutex<HotRooms>>,
    pub sessions: Arc<Sessions>,
    pub rooms: Arc<Rooms>,
    /// Counts this process's takeovers, by slot number, so that no two activations share an epoch.
    pub activations: Vec<AtomicU16>,
    /// Wakes the projector when a tail grows long.
    pub projector_wakeup: Arc<Notify>,
}

impl SlotContext {
    /// Activation numbers start at 1.
    pub(crate) fn next_activation(&self, slot: SlotId) -> u16 {
        let before = self.activations[usize::from(slot.0)].fetch_add(1, Ordering::Relaxed);
        before.checked_add(1).expect("a slot is not taken over 65,535 times by one process")
    }
}
