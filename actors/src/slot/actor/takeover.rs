//! Starts and ends a slot's activations: runs the takeover steps, and cleans up after a stop.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::try_join;
use ractor::ActorRef;
use schema::block::Block;
use schema::{ErrorCode, Event};
use store::{Error, StoredBlock};
use tokio::time::Instant;

use super::{BACKOFF_MS, SlotMessage, State, halt, sleep_ms};
use crate::journal::core::{Core, Effect, Input, READ_BLOCKS, Stop, TailLimits};
use crate::room::RoomMessage;
use crate::routing::directory::Mailbox;
use crate::session::SessionMessage;
use crate::telemetry::metrics::metrics;

impl State {
    /// Starts a takeover with a new epoch under `grant`. Without one, releases the slot.
    pub(super) async fn take_over_or_release(&mut self, myself: &ActorRef<SlotMessage>, grant: Option<u64>) {
        let limits =
            TailLimits { tail_events_max: self.ctx.env.config.tail_events_max, tail_bytes_max: self.ctx.env.config.tail_bytes_max };
        // A new activation number makes the previous activation's pending results stale.
        let activation = self.ctx.next_activation(self.slot);
        debug_assert!(activation > self.activation, "an epoch belongs to one activation");
        self.activation = activation;
        self.core = Core::new(self.slot, limits);
        let previous_grant = std::mem::replace(&mut self.grant, grant);
        let Some(epoch) = self.epoch() else { return self.release() };
        debug_assert_eq!(Some(epoch >> 16), grant, "the grant fits in the epoch");
        debug_assert!(self.rooms.is_empty(), "no room outlives its activation");
        if previous_grant.is_some() && previous_grant != grant {
            // Another node may have owned the sessions in between.
            self.stop_sessions();
        }
        if let Some(reason) = self.halt_reason().cloned() {
            self.stop_rooms();
            return self.stop_halted(&reason);
        }
        self.step(myself, Input::Start { epoch }).await;
    }

    /// The grant under which the current table assigns the slot to this node.
    pub(super) fn granted(&self) -> Option<u64> {
        let placement = self.ctx.env.ring.placement(self.slot);
        (placement.owner == self.ctx.env.ring.node()).then_some(placement.grant)
    }

    /// The epoch of this activation. `None` if another node owns the slot.
    pub(super) fn epoch(&self) -> Option<u64> {
        self.grant.map(|grant| grant << 16 | u64::from(self.activation))
    }

    /// Takes the slot over or releases it. Does nothing if the grant is unchanged, as when a restart has already read the new table.
    pub(super) async fn on_table_change(&mut self, myself: &ActorRef<SlotMessage>, previous_owner: NodeId) {
        let grant = self.granted();
        if grant == self.grant {
            return;
        }
        self.close_tail();
        if grant.is_some() {
            self.stop_rooms();
        }
        self.previous_owner = Some(previous_owner).filter(|previous| grant.is_some() && *previous != self.ctx.env.ring.node());
        self.take_over_or_release(myself, grant).await;
    }

    /// Gives the slot up. Unapplied requests go to its new owner.
    fn release(&mut self) {
        self.reroute_rooms();
        self.stop_sessions();
        self.serving_waiters.clear();
    }

    /// Tells the sessions to save their state and stop. Their next activation loads that state.
    fn stop_sessions(&mut self) {
        let ctx = self.ctx.clone();
        let stopping = std::mem::take(&mut self.sessions_stopping);
        self.sessions_stopped = stopping.subscribe();
        for (_, user) in std::mem::take(&mut self.sessions_by_actor) {
            ctx.sessions.directory.send_if_active(user, SessionMessage::Leave(stopping.clone()));
        }
        let dropped = ctx.sessions.directory.remove_where(|user| ctx.env.router.session_slot(*user) == self.slot);
        dropped.into_iter().for_each(|user| ctx.sessions.invalidate_cached_updates(user, true));
    }

    /// Stops the rooms, and routes their queued and unapplied requests to the next owner.
    fn reroute_rooms(&mut self) {
        let ctx = self.ctx.clone();
        for (room, handle) in std::mem::take(&mut self.rooms) {
            handle.send(RoomMessage::Moved);
            ctx.rooms.reroute_queued(room);
            // Queued after all earlier messages.
            handle.send(RoomMessage::End);
        }
        self.rooms_by_actor.clear();
        std::mem::take(&mut self.pending_rooms).into_iter().for_each(|room| ctx.rooms.reroute_queued(room));
    }

    /// Stops the rooms when an activation ends. A cluster node reroutes their requests, unless the store is read-only. Otherwise the
    /// requests are rejected with `refusal`.
    fn stop_rooms(&mut self) {
        if self.ctx.env.peers.is_clustered() && self.refusal == ErrorCode::Unavailable {
            return self.reroute_rooms();
        }
        for (room, handle) in std::mem::take(&mut self.rooms) {
            handle.send(RoomMessage::Dropped(self.refusal));
            self.refuse(room);
        }
        self.rooms_by_actor.clear();
        std::mem::take(&mut self.pending_rooms).into_iter().for_each(|room| self.refuse(room));
    }

    /// Runs one takeover step in a task, after `delay_ms`. Its result returns to this actor as `SlotMessage::Step`.
    pub(super) fn run_takeover_step(&mut self, myself: &ActorRef<SlotMessage>, step: Effect, delay_ms: u64) {
        let ctx = self.ctx.clone();
        let slot = self.slot;
        let activation = self.activation;
        let myself = myself.clone();
        // The previous owner is asked only once, because a retry means that its state was not sufficient.
        let previous_owner = if step == Effect::ReadWatermark { self.previous_owner.take() } else { None };
        tokio::spawn(async move {
            sleep_ms(delay_ms).await;
            let input = match step {
                Effect::ReadWatermark => {
                    let read = try_join(ctx.reader.watermark(slot, previous_owner), halt::check_recorded(&ctx, slot)).await;
                    Input::WatermarkRead(read.map(|(watermark, ())| watermark))
                }
                Effect::Fence { epoch } => {
                    ctx.tails.slot(slot).record_fence(epoch >> 16, Instant::now());
                    Input::Fenced(ctx.journal.fence(slot, epoch).await)
                }
                Effect::ReadTail { from } => Input::TailRead(ctx.journal.read(slot, from, READ_BLOCKS).await.and_then(decode)),
                _ => return,
            };
            if let Some(error) = step_error(&input).filter(|_| ctx.tails.slot(slot).halt.get().is_none()) {
                tracing::warn!(slot = slot.0, %error, "slot takeover failed; retrying");
            }
            let _ = myself.cast(SlotMessage::Step { activation, input: Box::new(input) });
        });
    }

    /// A store that refuses even the fence may stay that way for long, so requests are rejected instead of queued.
    pub(super) fn refuse_if_full(&mut self, input: &Input) {
        if let Some(Error::ReadOnly(_)) = step_error(input) {
            self.refusal = ErrorCode::ReadOnly;
            self.stop_rooms();
        }
    }

    /// Completes a takeover: opens the tail to readers and starts the catch-up. The caller then activates the pending rooms.
    pub(super) fn on_serving(&mut self, watermark: u64, tail: Vec<(u64, Vec<Arc<Event>>)>) {
        debug_assert!(self.rooms.is_empty(), "rooms are activated only after the tail is open");
        self.backoff_ms.reset();
        self.refusal = ErrorCode::Unavailable;
        // If the slot had been released, this activation's results would have been ignored.
        let grant = self.grant.expect("a served slot has a grant");
        self.ctx.tails.slot(self.slot).open(grant, watermark, tail.clone());
        self.ctx.tails.commits.notify(|listener| listener.opened(self.slot));
        self.ctx.tails.slot(self.slot).mark_reported();
        self.start_catch_up(grant, tail);
    }

    /// Stops serving reads of the slot.
    pub(super) fn close_tail(&mut self) {
        self.catch_up = None;
        self.ctx.tails.slot(self.slot).close();
    }

    pub(super) fn on_stopped(&mut self, myself: &ActorRef<SlotMessage>, stop: Stop) {
        metrics().slot_stops.increment(1);
        self.refusal = if stop == Stop::ReadOnly { ErrorCode::ReadOnly } else { ErrorCode::Unavailable };
        self.stop_rooms();
        if let Stop::Internal(error) = &stop
            && self.core.has_regressed()
        {
            self.record_regression(error);
        }
        if let Some(reason) = self.halt_reason().cloned() {
            return self.stop_halted(&reason);
        }
        let delay_ms = match stop {
            Stop::Moved => 0,
            Stop::ReadOnly => {
                // Deletions wait for the restart, and the node rejects other requests meanwhile.
                self.ctx.rooms.full_disk.record_refusal();
                self.refusal = ErrorCode::Unavailable;
                0
            }
            Stop::Superseded { epoch } => {
                // The new owner has events that this tail lacks.
                self.close_tail();
                tracing::warn!(slot = self.slot.0, epoch, "slot was fenced by a higher epoch");
                // Either a newer table is about to arrive, or the cluster must be asked for a grant above this epoch.
                self.ctx.env.ring.outgrown.report(self.slot, epoch);
                BACKOFF_MS.max
            }
            Stop::Internal(error) => {
                tracing::error!(slot = self.slot.0, %error, "slot stopped with an error; restarting in 1 s");
                self.serving_waiters.drain(..).for_each(|waiter| drop(waiter.send(Err(error.to_string()))));
                BACKOFF_MS.max
            }
        };
        // The timer is detached. If the actor stops first, the message is dropped.
        let activation = self.activation;
        drop(myself.send_after(Duration::from_millis(delay_ms), move || SlotMessage::Restart { activation }));
    }
}

fn decode(blocks: Vec<StoredBlock>) -> Result<Vec<(u64, Block)>, Error> {
    blocks
        .into_iter()
        .map(|stored| match Block::decode(&stored.block) {
            Ok(block) => Ok((stored.number, block)),
            Err(error) => Err(Error::Corrupt(format!("failed to decode journal block {}: {error}", stored.number))),
        })
        .collect()
}

fn step_error(input: &Input) -> Option<&Error> {
    match input {
        Input::WatermarkRead(result) => result.as_ref().err(),
        Input::Fenced(result) => result.as_ref().err(),
        Input::TailRead(result) => result.as_ref().err(),
        _ => None,
    }
}
