//! The owner's side of renewing many subscriptions at once. `remote/resubscriptions.rs` schedules these steps.
//!
//! Invariant: a renewal is confirmed only at the room's current head. Events may precede the confirmation, because the subscriber
//! broadcasts only those that continue its head, and requests the others.

use cluster::NodeId;
use schema::peer::PeerMessage;
use schema::{RoomId, SlotId};

use super::{SubscribeRequest, Subscribers};
use crate::history::{Reader, View};
use crate::routing::MessageBatches;

/// A subscription request from a node that already has a view of the room.
#[derive(Clone)]
pub(crate) struct Resubscription {
    pub room: RoomId,
    pub subscriber: NodeId,
    pub request_id: u64,
    pub view: View,
}

impl From<Resubscription> for SubscribeRequest {
    fn from(request: Resubscription) -> Self {
        Self { known: Some(request.view.head), request_id: request.request_id, view: Some(request.view) }
    }
}

impl Subscribers {
    /// Starts to send a local room's new events to the subscriber, without a store read or a confirmation.
    pub(crate) fn add_unconfirmed_subscriber(&self, reader: &Reader, request: &Resubscription) {
        let mut shard = self.shard(request.room).lock();
        // Checked under the lock, so that a move of the room removes the subscriber again.
        if reader.owner(request.room).is_none() {
            shard.entry(request.room).or_default().remote.get_or_insert_default().subscriptions.add_follower(request.subscriber);
        }
    }

    /// Gives the slot's rooms that have no view the view of a subscriber that has missed nothing. A room's content at a head never changes.
    pub(crate) async fn adopt_views(&self, reader: &Reader, slot: SlotId, requests: &[Resubscription]) -> Result<(), store::Error> {
        let mut unloaded = Vec::new();
        for request in requests {
            let pending = self.start_join(request.room);
            let state = pending.state();
            if !state.has_view {
                unloaded.push((pending, state.broadcasts, &request.view));
            }
        }
        let rooms = unloaded.iter().map(|(pending, ..)| pending.room).collect::<Vec<_>>();
        let heads = reader.local_heads(slot, &rooms).await?;
        for (pending, broadcasts, view) in unloaded {
            if heads.get(&pending.room) == Some(&view.head) {
                pending.store_view(View { online: 0, ..view.clone() }, broadcasts);
            }
        }
        Ok(())
    }

    /// Confirms the request if the subscriber is at the room's broadcast head. Returns the online count in the confirmation.
    pub(crate) fn confirm_if_unchanged(&self, reader: &Reader, request: &Resubscription, batches: &mut MessageBatches) -> Option<u32> {
        let mut shard = self.shard(request.room).lock();
        let entry = shard.get_mut(&request.room).filter(|_| reader.owner(request.room).is_none())?;
        let view = entry.view.as_ref().filter(|view| view.head == request.view.head)?;
        batches.add(
            request.subscriber,
            PeerMessage::Subscribed { room: request.room, view: view.clone().into(), request_id: request.request_id },
        );
        entry.remote.get_or_insert_default().subscriptions.add_follower(request.subscriber);
        Some(view.online)
    }
}
