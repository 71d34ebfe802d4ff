//! The rooms and sessions of a slot: how they wake, and what becomes of them when they end.

use std::pin::pin;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use ractor::{Actor, ActorCell, ActorId, ActorRef};
use schema::{RoomId, UserId};

use super::{SlotMessage, State};
use crate::journal::core::Input;
use crate::room::RoomActor;
use crate::session::SessionActor;

/// Rooms of a slot that are looked at together for what was missed.
const MISSED_TOGETHER: usize = 32;
/// Between two looks at the table while something else is waited for.
const REPLACED_AGAIN: Duration = Duration::from_millis(20);

impl State {
    pub(super) async fn wake_wanted(&mut self, myself: &ActorRef<SlotMessage>) {
        if !self.core.is_serving() || self.wanted.is_empty() {
            return;
        }
        let ready: Vec<RoomId> =
            self.wanted.iter().copied().filter(|room| !self.rooms.contains_key(room) && !self.core.is_in_flight(*room)).collect();
        for room in ready {
            self.wanted.remove(&room);
            let arguments = (self.ctx.rooms.clone(), room, self.activation, myself.clone());
            match Box::pin(Actor::spawn_linked(None, RoomActor, arguments, myself.get_cell())).await {
                Ok((actor, _)) => {
                    self.rooms.insert(room, actor.get_cell());
                    self.rooms_by_actor.insert(actor.get_id(), room);
                    self.ctx.rooms.directory.woken(room, actor);
                }
                Err(error) => {
                    tracing::error!(%error, "failed to start a room actor");
                    drop(self.ctx.rooms.directory.lost(room));
                }
            }
        }
    }

    pub(super) async fn wake_session(&mut self, myself: &ActorRef<SlotMessage>, user: UserId) {
        match Actor::spawn_linked(None, SessionActor, (self.ctx.sessions.clone(), user), myself.get_cell()).await {
            Ok((actor, _)) => {
                self.sessions_by_actor.insert(actor.get_id(), user);
                self.ctx.sessions.directory.woken(user, actor);
            }
            Err(error) => {
                tracing::error!(%error, "failed to start a session actor");
                drop(self.ctx.sessions.directory.lost(user));
            }
        }
    }

    pub(super) fn is_awake(&self, room: RoomId, actor: ActorId) -> bool {
        self.rooms.get(&room).is_some_and(|known| known.get_id() == actor)
    }

    /// Rooms that are watched here while somebody else had the slot: what happened in them since, in order, before anything new.
    /// False: it is not all shown, and the next activation does it.
    pub(super) async fn show_missed_of_all(&self, grant: u64) -> bool {
        let ctx = &self.ctx;
        let watched = ctx.subscribers.watched(|room| ctx.reader.slot(room) == self.slot);
        let missed = watched.into_iter().map(async |room| (room, ctx.subscribers.missed(&ctx.reader, room).await));
        let mut missed = pin!(stream::iter(missed).buffered(MISSED_TOGETHER));
        loop {
            let (room, missed) = tokio::select! {
                biased;
                () = self.replaced() => return false,
                next = missed.next() => match next {
                    Some(next) => next,
                    None => break,
                },
            };
            ctx.rooms.show(room, &missed);
        }
        ctx.reader.slot_tail(self.slot).catch_up(grant);
        true
    }

    /// A room failed with applied events that it had not shown: whoever watches it must not miss them.
    pub(super) async fn show_missed(&self, actor: ActorId) {
        if let Some(room) = self.rooms_by_actor.get(&actor).copied() {
            // By then it may be carried.
            let tail = self.ctx.reader.tail_here(room).unwrap_or_default();
            // Nor may people's homes have been told, whoever watches the room here. Whoever has the slot next tells them.
            if self.show_missed_of(room).await {
                self.ctx.sessions.tell_members(&tail, |_| true);
            }
        }
    }

    /// False: the slot has another grant by now. Whoever reads it waits for that to be served, and here it would be for this very
    /// actor, which has yet to hear of it.
    async fn show_missed_of(&self, room: RoomId) -> bool {
        let missed = tokio::select! {
            biased;
            () = self.replaced() => return false,
            missed = self.ctx.subscribers.missed(&self.ctx.reader, room) => missed,
        };
        // Shown even if it is nothing: whoever loads the room just now has to load it again.
        self.ctx.rooms.show(room, &missed);
        true
    }

    /// Returns when the table has another owner or grant for the slot than this activation.
    async fn replaced(&self) {
        let placement = || self.ctx.ring.placement(self.slot);
        while self.grant == Some(placement().grant).filter(|_| placement().owner == self.ctx.ring.node()) {
            tokio::time::sleep(REPLACED_AGAIN).await;
        }
    }

    /// An actor ended: parked in good order, or broken. Of a broken one nothing unapplied may be journaled.
    pub(super) async fn gone(&mut self, myself: &ActorRef<SlotMessage>, cell: &ActorCell) {
        if let Some(user) = self.sessions_by_actor.remove(&cell.get_id()) {
            if self.ctx.sessions.directory.is_place_of(user, cell.get_id()) {
                drop(self.ctx.sessions.directory.lost(user));
            }
            return;
        }
        let Some(room) = self.rooms_by_actor.remove(&cell.get_id()) else { return };
        if self.is_awake(room, cell.get_id()) {
            self.rooms.remove(&room);
            if self.ctx.rooms.directory.is_place_of(room, cell.get_id()) {
                drop(self.ctx.rooms.directory.lost(room));
            }
            self.step(myself, Input::RoomLost(room)).await;
        }
        self.wake_wanted(myself).await;
    }

    /// What waits for a room that cannot be woken now.
    pub(super) fn refuse(&self, room: RoomId) {
        self.ctx.rooms.directory.lost(room).into_iter().for_each(|message| message.refuse(self.refusal));
    }
}
