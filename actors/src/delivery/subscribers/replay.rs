//! What a connection missed in a room that it subscribes to after its initial sync.

use std::sync::Arc;

use parking_lot::Mutex;
use schema::server::Gap;
use schema::{Event, ServerEvent, UserId, limits};

use super::deferred::DeferredRoom;
use super::join::PendingJoin;
use crate::history::{Confirmation, Reader, View, room_state};

/// A busy room may advance during every read. The rest then becomes a gap.
const READS_MAX: usize = 4;

/// The events and bytes that a connection's rooms have replayed. They share the limits of an initial sync, which fit in its outbox.
#[derive(Default)]
pub(crate) struct ReplayBudget(Mutex<(usize, usize)>);

impl ReplayBudget {
    fn try_spend(&self, event: &Event) -> bool {
        let mut spent = self.0.lock();
        let events = spent.0 + 1;
        let bytes = spent.1 + crate::journal::weight(event);
        let fits = events <= limits::RESUME_EVENTS_MAX && bytes <= limits::RESUME_BYTES_MAX;
        if fits {
            *spent = (events, bytes);
        }
        fits
    }
}

pub(super) struct Replay<'a> {
    deferred: &'a DeferredRoom,
    budget: &'a ReplayBudget,
    /// Contiguous from the client's position.
    events: Vec<Arc<Event>>,
}

impl<'a> Replay<'a> {
    pub fn new(deferred: &'a DeferredRoom, budget: &'a ReplayBudget) -> Self {
        Self { deferred, budget, events: Vec::new() }
    }

    /// Reads the events up to the broadcast head, unless they are too many or damaged. Fails if the client is ahead of this node and the
    /// room is too.
    pub async fn read(&mut self, reader: &Reader, pending: &PendingJoin<'_>) -> Result<(), store::Error> {
        let room = pending.room;
        let after = self.deferred.after;
        for _ in 0..READS_MAX {
            let Some(head) = pending.with(|entry| entry.head()) else { break };
            if head < after && reader.head(room, Confirmation::Now).await? > head {
                return Err(store::Error::Unknown("client's resume position is ahead of this node".into()));
            }
            let last_read = self.events.last().map_or(after, |event| event.seq);
            if head <= last_read || head - after > limits::RESUME_ROOM_EVENTS_MAX {
                break;
            }
            let events = reader.resumed_events(room, last_read + 1, head).await?;
            if events.is_empty() {
                break;
            }
            self.events.extend(events);
        }
        Ok(())
    }

    /// The room's state, followed by events or a gap that bring the client up to `view`.
    pub fn frames(&self, user: UserId, view: &View) -> Vec<ServerEvent> {
        let session_room = &self.deferred.session_room;
        let mut frames = vec![ServerEvent::Room(room_state(user, session_room, view))];
        let mut last_sent = self.deferred.after;
        for event in &self.events {
            if event.seq > view.head || !self.budget.try_spend(event) {
                break;
            }
            frames.push(ServerEvent::Event(Event::clone(event)));
            last_sent = event.seq;
        }
        if last_sent < view.head {
            frames.push(ServerEvent::Gap(Gap { room: session_room.room, from: last_sent + 1, to: view.head }));
        }
        frames
    }
}
