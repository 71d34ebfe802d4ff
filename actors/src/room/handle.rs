//! The address of an active room. It handles a message on the caller's thread if the room is free, and otherwise uses the actor's mailbox.
//!
//! The actor holds the state's lock while it handles a message. A caller that finds the lock free and the mailbox empty does exactly what
//! the actor would do with that message next, without waking its task.
//!
//! Invariant: a message that is sent through the handle never overtakes another.
//! Invariant: a panic on a caller's thread fails the room's actor, as it would on the actor's own task.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{Mutex, MutexGuard};
use ractor::{ActorId, ActorRef};

use super::actor::{RoomMessage, State};
use crate::routing::directory::Mailbox;

#[derive(Clone)]
pub struct RoomHandle(Arc<Shared>);

struct Shared {
    /// A copy, which saves a cache miss for each post.
    id: ActorId,
    actor: ActorRef<Envelope>,
    /// The ordered messages in the mailbox. It falls only under the lock.
    queued: AtomicUsize,
    /// `None` until the room has loaded, and once it has stopped or failed.
    state: Mutex<Option<State>>,
}

/// What the actor's mailbox holds.
pub enum Envelope {
    /// Sent through the handle, and counted until it is handled.
    Ordered(RoomMessage),
    /// A message that others may overtake.
    Unordered(RoomMessage),
}

/// The right to handle the room's next message.
pub(crate) struct Turn<'a> {
    state: MutexGuard<'a, Option<State>>,
    handle: &'a RoomHandle,
}

impl RoomHandle {
    pub(super) fn new(actor: ActorRef<Envelope>) -> Self {
        Self(Arc::new(Shared { id: actor.get_id(), actor, queued: AtomicUsize::new(0), state: Mutex::new(None) }))
    }

    /// Handles `Requests` or `Applied` at once if the room is free, and otherwise queues the message.
    pub(crate) fn deliver(&self, message: RoomMessage) {
        match self.try_turn() {
            Some(turn) => turn.handle(message),
            None => self.send(message),
        }
    }

    pub(crate) fn try_turn(&self) -> Option<Turn<'_>> {
        let state = self.0.state.try_lock()?;
        let is_free = self.0.queued.load(Ordering::Relaxed) == 0 && state.as_ref().is_some_and(State::is_serving);
        is_free.then_some(Turn { state, handle: self })
    }

    /// For the actor: waits for the lock, and unwraps the message that it is about to handle.
    pub(super) fn open(&self, envelope: Envelope) -> (MutexGuard<'_, Option<State>>, RoomMessage) {
        let state = self.lock();
        match envelope {
            Envelope::Ordered(message) => {
                self.0.queued.fetch_sub(1, Ordering::Relaxed);
                (state, message)
            }
            Envelope::Unordered(message) => (state, message),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Option<State>> {
        self.0.state.lock()
    }

    pub(super) fn actor(&self) -> &ActorRef<Envelope> {
        &self.0.actor
    }
}

impl Mailbox for RoomHandle {
    type Message = RoomMessage;

    fn send(&self, message: RoomMessage) {
        self.0.queued.fetch_add(1, Ordering::Relaxed);
        // A dead actor's messages are dropped, which responds to them.
        let _ = self.0.actor.cast(Envelope::Ordered(message));
    }

    fn id(&self) -> ActorId {
        self.0.id
    }
}

impl Turn<'_> {
    pub fn handle(mut self, message: RoomMessage) {
        let state = self.state.as_mut().expect("a turn is given only while the room has its state");
        if catch_unwind(AssertUnwindSafe(|| state.handle(self.handle.actor(), message))).is_err() {
            state.is_broken = true;
            self.handle.send(RoomMessage::End);
        }
    }
}
