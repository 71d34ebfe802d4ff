//! Batches the statuses that a session owner sends to the nodes that watch them.
//!
//! The outbox holds who has changed, not the change. Each message is built and sent under the table's lock, so its rooms are never older
//! than an `Enter` or `Exit` that the node has already received.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use schema::UserId;
use schema::client::Status;
use schema::peer::PeerMessage;
use tokio::sync::Notify;

use super::Inner;
use crate::delivery::Delivery;
use crate::routing::MessageBatches;

/// The first change after a pause is sent at once, and later ones at this interval.
const BATCH_INTERVAL: Duration = Duration::from_millis(25);
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Outbox {
    /// The value is the user's last-seen time.
    unsent: BTreeMap<(NodeId, UserId), Option<u64>>,
    signal: Arc<Notify>,
}

impl Outbox {
    pub(super) fn add(&mut self, to: NodeId, user: UserId, last_seen: Option<u64>) {
        if self.unsent.is_empty() {
            self.signal.notify_one();
        }
        let queued = self.unsent.entry((to, user)).or_default();
        *queued = last_seen.or(*queued);
    }

    /// For users whose statuses become unknown, and would be sent as offline.
    pub(super) fn discard(&mut self, filter: impl Fn(UserId) -> bool) {
        self.unsent.retain(|(_, user), _| !filter(*user));
    }
}

impl Inner {
    fn take_status_messages(&mut self) -> MessageBatches {
        let mut batches = MessageBatches::default();
        for ((node, user), last_seen) in std::mem::take(&mut self.outbox.unsent) {
            // If the session has moved, this node no longer knows the status.
            if self.watching_nodes.get(&user).is_some_and(|nodes| nodes.contains(&node)) {
                let status = self.status(user);
                let last_seen = last_seen.filter(|_| status == Status::Offline);
                batches.add(node, PeerMessage::Seen { user, status, last_seen, rooms: self.rooms_of(user) });
            }
        }
        batches
    }
}

pub(crate) async fn run(ctx: Weak<Delivery>) {
    let Some(signal) = ctx.upgrade().map(|ctx| ctx.presence.0.lock().outbox.signal.clone()) else { return };
    loop {
        let has_changes = tokio::time::timeout_at(crate::tick::next(SLEEP_MAX), signal.notified()).await.is_ok();
        let Some(delivery) = ctx.upgrade() else { return };
        if has_changes {
            send(&delivery);
            drop(delivery);
            tokio::time::sleep(BATCH_INTERVAL).await;
        }
    }
}

fn send(ctx: &Delivery) {
    let mut inner = ctx.presence.0.lock();
    inner.take_status_messages().send(&ctx.peers, |node| ctx.ring.understands_extra(node));
}
