//! Activates the slot's rooms and sessions, and cleans up after they stop.

use std::sync::Weak;

use ractor::{Actor, ActorCell, ActorId, ActorRef};
use schema::{RoomId, UserId};

use super::{SlotMessage, State};
use crate::journal::Submitter;
use crate::journal::core::Input;
use crate::room::RoomActor;
use crate::routing::directory::Mailbox;
use crate::session::SessionActor;

impl State {
    pub(super) async fn activate_pending_rooms(&mut self, myself: &ActorRef<SlotMessage>) {
        if !self.core.is_serving() || self.pending_rooms.is_empty() {
            return;
        }
        let ready: Vec<RoomId> =
            self.pending_rooms.iter().copied().filter(|room| !self.rooms.contains_key(room) && !self.core.is_in_flight(*room)).collect();
        for room in ready {
            if !self.ensure_caught_up(room) {
                continue;
            }
            self.pending_rooms.remove(&room);
            let slot: Weak<dyn Submitter> = self.shared.clone();
            match Box::pin(RoomActor::start(self.ctx.rooms.clone(), room, self.activation, slot, myself.get_cell())).await {
                Ok(handle) => {
                    self.rooms.insert(room, handle.clone());
                    self.rooms_by_actor.insert(handle.id(), room);
                    self.ctx.rooms.directory.finish_activation(room, handle);
                }
                Err(error) => {
                    tracing::error!(%error, "failed to start a room actor");
                    drop(self.ctx.rooms.directory.remove(room));
                }
            }
        }
    }

    pub(super) async fn activate_session(&mut self, myself: &ActorRef<SlotMessage>, user: UserId) {
        match Actor::spawn_linked(None, SessionActor, (self.ctx.sessions.clone(), user), myself.get_cell()).await {
            Ok((actor, _)) => {
                self.sessions_by_actor.insert(actor.get_id(), user);
                self.ctx.sessions.directory.finish_activation(user, actor);
            }
            Err(error) => {
                tracing::error!(%error, "failed to start a session actor");
                drop(self.ctx.sessions.directory.remove(user));
            }
        }
    }

    pub(super) fn is_active(&self, room: RoomId, actor: ActorId) -> bool {
        self.rooms.get(&room).is_some_and(|handle| handle.id() == actor)
    }

    /// Broadcasts the events that a failed room actor had applied but not broadcast.
    pub(super) async fn catch_up_after_failure(&self, actor: ActorId) {
        if let Some(room) = self.rooms_by_actor.get(&actor).copied() {
            // Read now, because the tail may be projected during the catch-up.
            let tail = self.ctx.reader.local_tail(room).unwrap_or_default();
            // Session owners may have missed notifications too, even without subscribers. If the slot has moved, its next owner sends them.
            if self.catch_up_room(room).await {
                self.ctx.sessions.notify_members(&tail, |_| true);
            }
        }
    }

    /// Returns false if the slot has a new grant. The read would wait for it to be served, possibly by this actor, and deadlock.
    async fn catch_up_room(&self, room: RoomId) -> bool {
        let missed = tokio::select! {
            biased;
            () = self.wait_until_replaced() => return false,
            missed = self.ctx.subscribers.missed_events(&self.ctx.reader, room) => missed,
        };
        // Even an empty broadcast is needed, because it invalidates a view that is being loaded.
        self.ctx.rooms.publish(room, &missed);
        true
    }

    /// Returns when the table's owner or grant for the slot differs from this activation's.
    async fn wait_until_replaced(&self) {
        loop {
            let table = self.ctx.env.ring.changed();
            if self.grant != self.granted() {
                return;
            }
            table.await;
        }
    }

    /// Cleans up after an actor has passivated or failed. A failed room's events in the open block must not be journalled.
    pub(super) async fn on_child_stopped(&mut self, myself: &ActorRef<SlotMessage>, cell: &ActorCell) {
        if let Some(user) = self.sessions_by_actor.remove(&cell.get_id()) {
            if self.ctx.sessions.directory.is_current(user, cell.get_id()) {
                drop(self.ctx.sessions.directory.remove(user));
            }
            return;
        }
        let Some(room) = self.rooms_by_actor.remove(&cell.get_id()) else { return };
        if self.is_active(room, cell.get_id()) {
            self.rooms.remove(&room);
            if self.ctx.rooms.directory.is_current(room, cell.get_id()) {
                drop(self.ctx.rooms.directory.remove(room));
            }
            self.step(myself, Input::RoomLost(room)).await;
        }
        self.activate_pending_rooms(myself).await;
    }

    /// Rejects the queued requests of a room that cannot be activated now.
    pub(super) fn refuse(&self, room: RoomId) {
        self.ctx.rooms.directory.remove(room).into_iter().for_each(|message| message.refuse(self.refusal));
    }
}
