//! After a takeover, broadcasts the events that subscribers missed while another node owned the slot.
//!
//! Most rooms have missed nothing, but only a scan of the slot's heads can tell. That scan runs in the background, and a room with a
//! waiting request reads its own head instead.
//!
//! Invariant: a room is activated only after its missed events have been broadcast, so that its subscribers see no gap.

use std::sync::{Arc, Weak};

use futures_util::{StreamExt, stream};
use schema::hash::FastMap;
use schema::{Event, RoomId, SlotId};
use tokio::task::JoinSet;

use super::append::for_each_room;
use super::{SharedState, SlotMessage, State};
use crate::slot::SlotContext;

const CONCURRENT_CATCH_UPS: usize = 32;

/// Exists while the tail is open and some room is unchecked. Dropping it ends its tasks.
pub(super) struct CatchUp {
    grant: u64,
    /// The activation that started it. It continues during a restart under the same grant, until the next activation replaces it.
    activation: u16,
    unchecked: FastMap<RoomId, Unchecked>,
    tasks: JoinSet<()>,
}

#[derive(Default)]
struct Unchecked {
    /// The room's events in the tail. The sessions that they affect may not have been notified.
    tail: Vec<Arc<Event>>,
    /// Whether a task is checking this room ahead of the scan.
    is_urgent: bool,
}

/// What a task needs to check rooms without the slot's lock.
struct Checker {
    ctx: Arc<SlotContext>,
    shared: Weak<SharedState>,
    slot: SlotId,
    /// Identifies its catch-up.
    activation: u16,
}

impl State {
    /// `tail` is the tail that has just been opened under `grant`.
    pub(super) fn start_catch_up(&mut self, grant: u64, tail: Vec<(u64, Vec<Arc<Event>>)>) {
        let subscribed = self.ctx.subscribers.subscribed_rooms_of(self.slot);
        let mut unchecked: FastMap<RoomId, Unchecked> = subscribed.iter().map(|room| (*room, Unchecked::default())).collect();
        for (_, events) in tail {
            // Events that committed after the previous activation stopped were never published.
            for_each_room(events, |room, events| match unchecked.get_mut(&room) {
                Some(room) => room.tail.extend(events),
                None => self.ctx.rooms.publish(room, &events),
            });
        }
        if unchecked.is_empty() {
            return self.finish_catch_up(grant);
        }
        let (quiet, recent) = subscribed.into_iter().partition(|room| unchecked[room].tail.is_empty());
        let mut tasks = JoinSet::new();
        tasks.spawn(self.checker(self.activation).check_all(recent, quiet));
        self.catch_up = Some(CatchUp { grant, activation: self.activation, unchecked, tasks });
    }

    /// Whether the room may be activated. If not, it is checked now and then woken again.
    pub(super) fn ensure_caught_up(&mut self, room: RoomId) -> bool {
        let Some(mut catch_up) = self.catch_up.take() else { return true };
        let unchecked = catch_up.unchecked.get_mut(&room);
        let is_caught_up = unchecked.is_none();
        if unchecked.is_some_and(|room| !std::mem::replace(&mut room.is_urgent, true)) {
            let checker = self.checker(catch_up.activation);
            catch_up.tasks.spawn(async move { checker.check(vec![room]).await });
        }
        self.catch_up = Some(catch_up);
        is_caught_up
    }

    fn checker(&self, activation: u16) -> Checker {
        Checker { ctx: self.ctx.clone(), shared: self.shared.clone(), slot: self.slot, activation }
    }

    /// `None` once the ring has another grant: a read may then have ended early, and the next activation completes the work.
    fn current_catch_up(&mut self) -> Option<&mut CatchUp> {
        let granted = self.granted();
        self.catch_up.as_mut().filter(|catch_up| Some(catch_up.grant) == granted)
    }

    fn on_checked(&mut self, room: RoomId, missed: &[Arc<Event>]) {
        // A room can be checked twice. The later result may contain new events, which the room's actor broadcasts.
        let Some(unchecked) = self.current_catch_up().and_then(|catch_up| catch_up.unchecked.remove(&room)) else { return };
        self.ctx.rooms.publish(room, missed);
        if !unchecked.tail.is_empty() {
            self.ctx.rooms.publish(room, &unchecked.tail);
        }
        self.wake_if_pending(room);
    }

    /// The rooms that are still unchecked have missed nothing.
    fn on_scanned(&mut self) {
        let Some(catch_up) = self.current_catch_up() else { return };
        let grant = catch_up.grant;
        let urgent: Vec<RoomId> = catch_up.unchecked.iter().filter(|(_, room)| room.is_urgent).map(|(room, _)| *room).collect();
        self.finish_catch_up(grant);
        urgent.into_iter().for_each(|room| self.wake_if_pending(room));
    }

    fn finish_catch_up(&mut self, grant: u64) {
        self.catch_up = None;
        self.ctx.tails.slot(self.slot).mark_caught_up(grant);
        self.serving_waiters.drain(..).for_each(|waiter| drop(waiter.send(Ok(()))));
    }

    /// Only the slot's actor can activate a room.
    fn wake_if_pending(&mut self, room: RoomId) {
        if self.pending_rooms.remove(&room) {
            let _ = self.ctx.env.router.slot(self.slot).cast(SlotMessage::WakeRoom(room));
        }
    }
}

/// Nobody joins the tasks, so after a panic their rooms would stay unchecked for ever.
impl Drop for Checker {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Some(shared) = self.shared.upgrade()
        {
            shared.fail();
        }
    }
}

impl Checker {
    /// The `recent` rooms have events in the tail, so their heads are known without the scan.
    async fn check_all(self, recent: Vec<RoomId>, quiet: Vec<RoomId>) {
        self.check(recent).await;
        let behind = self.ctx.subscribers.rooms_behind(&self.ctx.reader, self.slot, quiet).await;
        self.check(behind).await;
        self.update(State::on_scanned).await;
    }

    async fn check(&self, rooms: Vec<RoomId>) {
        let checks = rooms.into_iter().map(async |room| {
            let missed = self.ctx.subscribers.missed_events(&self.ctx.reader, room).await;
            self.update(|state| state.on_checked(room, &missed)).await;
        });
        stream::iter(checks).buffer_unordered(CONCURRENT_CATCH_UPS).collect::<()>().await;
    }

    async fn update(&self, change: impl FnOnce(&mut State)) {
        let Some(shared) = self.shared.upgrade() else { return };
        let Ok(mut update) = shared.lock_for(None).await else { return };
        // An aborted task runs until its next suspension. Its results say nothing about the rooms of a later catch-up.
        if update.state().catch_up.as_ref().is_some_and(|catch_up| catch_up.activation == self.activation) {
            change(update.state());
        }
        update.finish();
    }
}
