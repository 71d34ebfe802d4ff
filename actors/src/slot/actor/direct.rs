//! Handles a slot's frequent inputs on the caller's task, without the mailbox: a submission, a successful append and a gap's end.
//!
//! The actor holds the state's lock while it handles a message. A caller that finds the lock free does exactly what the actor would do
//! with that message next; otherwise it sends the message.
//!
//! Invariant: a submission never overtakes one that is in the mailbox.
//! Invariant: no input reaches a state whose last update was interrupted. The actor is restarted instead.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use ractor::{ActorId, ActorRef};
use schema::{Event, RoomId};
use store::{Appended, Error};
use tokio::sync::{Mutex, MutexGuard};
use uuid::Uuid;

use super::{SlotMessage, State};
use crate::journal::Submitter;
use crate::journal::budget::Reservation;
use crate::journal::core::{Effect, Input};

pub(crate) struct SharedState {
    actor: ActorRef<SlotMessage>,
    locked: Mutex<Locked>,
    /// The submissions in the mailbox. It falls only under the lock.
    queued_submissions: AtomicUsize,
}

struct Locked {
    state: State,
    is_intact: bool,
    /// Empty between steps; only its capacity is reused.
    effects: Vec<Effect>,
}

/// One update of the state. Dropping it without `finish`, as after a panic, stops the actor.
pub(super) struct Update<'a> {
    locked: MutexGuard<'a, Locked>,
    actor: &'a ActorRef<SlotMessage>,
}

impl SharedState {
    pub(super) fn new(actor: ActorRef<SlotMessage>, state: impl FnOnce(Weak<Self>) -> State) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            actor,
            locked: Mutex::new(Locked { state: state(this.clone()), is_intact: true, effects: Vec::new() }),
            queued_submissions: AtomicUsize::new(0),
        })
    }

    /// Waits for the lock. The actor passes the message that it is about to handle.
    pub(super) async fn lock_for(&self, message: Option<&SlotMessage>) -> Result<Update<'_>, &'static str> {
        let is_submission = matches!(message, Some(SlotMessage::Submit { .. }));
        let locked = self.locked.lock().await;
        if is_submission {
            let _ = self.queued_submissions.try_update(Ordering::Relaxed, Ordering::Relaxed, |count| count.checked_sub(1));
        }
        self.begin(locked).ok_or("an update of the slot's state was interrupted")
    }

    /// Stops the actor as an interrupted update does, so that it is restarted.
    pub(super) fn fail(&self) {
        self.actor.kill();
    }

    fn try_lock(&self) -> Option<Update<'_>> {
        self.begin(self.locked.try_lock().ok()?)
    }

    fn begin<'a>(&'a self, mut locked: MutexGuard<'a, Locked>) -> Option<Update<'a>> {
        std::mem::take(&mut locked.is_intact).then(|| Update { locked, actor: &self.actor })
    }

    /// Passes on the result of the append in flight.
    pub(super) fn appended(&self, activation: u16, result: Result<Appended, Error>, reserved: Reservation) {
        if matches!(result, Ok(Appended::Applied))
            && let Some(mut update) = self.try_lock()
        {
            // Only the actor can activate the rooms that wait for this result.
            if update.state().activation == activation && update.state().pending_rooms.is_empty() {
                update.step(Input::Appended(result));
                return update.finish();
            }
            update.finish();
        }
        let _ = self.actor.cast(SlotMessage::Appended { activation, result, reserved });
    }

    /// Ends the gap after `batch`, and appends what has collected in it.
    pub(super) async fn end_gap(&self, batch: Uuid) {
        let Ok(mut update) = self.lock_for(None).await else { return };
        let Locked { state, effects, .. } = &mut *update.locked;
        state.core.end_gap(batch, effects);
        update.execute();
        update.finish();
    }
}

impl Submitter for SharedState {
    fn submit(&self, activation: u16, from: ActorId, room: RoomId, events: Vec<Arc<Event>>) {
        if self.queued_submissions.load(Ordering::Relaxed) == 0
            && let Some(mut update) = self.try_lock()
        {
            if update.state().activation == activation && update.state().is_active(room, from) {
                update.step(Input::Submit(events));
            }
            return update.finish();
        }
        self.queued_submissions.fetch_add(1, Ordering::Relaxed);
        let _ = self.actor.cast(SlotMessage::Submit { activation, from, room, events });
    }
}

impl Update<'_> {
    pub fn state(&mut self) -> &mut State {
        &mut self.locked.state
    }

    pub fn finish(mut self) {
        self.locked.is_intact = true;
    }

    fn step(&mut self, input: Input) {
        let Locked { state, effects, .. } = &mut *self.locked;
        state.core.handle(input, effects);
        self.execute();
    }

    fn execute(&mut self) {
        let Locked { state, effects, .. } = &mut *self.locked;
        for effect in effects.drain(..) {
            match effect {
                Effect::Append { append, is_retry: false } => {
                    state.start_gap(append.batch);
                    state.append(append, None, 0);
                }
                Effect::Applied { block, events } => state.on_applied(block, events),
                _ => unreachable!("the direct inputs have no other effects"),
            }
        }
    }
}

impl Drop for Update<'_> {
    fn drop(&mut self) {
        if !self.locked.is_intact {
            self.actor.kill();
        }
    }
}
