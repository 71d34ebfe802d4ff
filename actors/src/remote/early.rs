//! Holds messages from peers with a newer table until this node owns their room or session, in arrival order. A held message keeps its
//! share of the sender's flow-control window, which limits the bytes held.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::link::ReceivedMessage;
use schema::SlotId;
use schema::peer::PeerMessage;
use store::locks::NodeMutex;
use tokio::time::Instant;

use super::messages::handle_message;
use crate::remote::Inbound;

/// Above this many, messages are handled under the current table, and their senders resend them. A message whose slot already has held
/// messages is still held, to preserve their order.
const HELD_MAX: usize = 1_024;
/// The minimum wait for the table before a message is handled under the current one. It is checked once a second and on each new table.
const HOLD_TIMEOUT: Duration = Duration::from_millis(500);

struct HeldMessage {
    since: Instant,
    slot: SlotId,
    received: ReceivedMessage,
    message: PeerMessage,
}

#[derive(Default)]
pub struct EarlyMessages {
    held: NodeMutex<VecDeque<HeldMessage>>,
    /// Spares messages the lock. It is cleared only after the held messages have been handled.
    has_held: AtomicBool,
}

impl EarlyMessages {
    pub(crate) fn handle_or_hold(&self, ctx: &Arc<Inbound>, slot: SlotId, received: ReceivedMessage, message: PeerMessage) {
        if !is_early(ctx, slot, &received) && !self.has_held.load(Ordering::Acquire) {
            return handle_message(ctx, received.from.node, received.table, message);
        }
        let mut held = self.held.lock();
        let is_early = is_early(ctx, slot, &received) && held.len() < HELD_MAX;
        // A message must not overtake held messages of the same slot.
        if is_early || held.iter().any(|entry| entry.slot == slot) {
            self.has_held.store(true, Ordering::Release);
            return held.push_back(HeldMessage { since: Instant::now(), slot, received, message });
        }
        drop(held);
        handle_message(ctx, received.from.node, received.table, message);
    }

    /// Handles the messages whose table has arrived or whose wait has expired. Holds the lock so that new messages stay behind them.
    pub(crate) fn release_ready(&self, ctx: &Arc<Inbound>) {
        let mut held = self.held.lock();
        for entry in std::mem::take(&mut *held) {
            if entry.since.elapsed() < HOLD_TIMEOUT && is_early(ctx, entry.slot, &entry.received) {
                held.push_back(entry);
            } else {
                handle_message(ctx, entry.received.from.node, entry.received.table, entry.message);
            }
        }
        self.has_held.store(!held.is_empty(), Ordering::Release);
    }
}

fn is_early(ctx: &Inbound, slot: SlotId, received: &ReceivedMessage) -> bool {
    received.table > ctx.env.ring.version() && !ctx.env.ring.is_local(slot)
}
