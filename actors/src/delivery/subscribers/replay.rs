//! What a connection missed in a room that it subscribes to after its initial sync.

use std::sync::Arc;

use schema::server::Gap;
use schema::{Event, ServerEvent, UserId, limits};

use super::deferred::DeferredRoom;
use super::join::PendingJoin;
use crate::delivery::room_state;
use crate::history::{Confirmation, Reader, View};

/// A busy room may advance during every read. The rest then becomes a gap.
const READS_MAX: usize = 4;

pub(super) struct Replay<'a> {
    deferred: &'a DeferredRoom,
    /// Contiguous from the client's position.
    events: Vec<Arc<Event>>,
}

impl<'a> Replay<'a> {
    pub fn new(deferred: &'a DeferredRoom) -> Self {
        Self { deferred, events: Vec::new() }
    }

    /// Reads the events up to the broadcast head, unless there are too many. Fails if the client is ahead of this node and the room is too.
    pub async fn read(&mut self, reader: &Reader, pending: &PendingJoin<'_>) -> Result<(), store::Error> {
        let (room, after) = (pending.room, self.deferred.after);
        for _ in 0..READS_MAX {
            let Some(head) = pending.with(|entry| entry.head()) else { break };
            if head < after && reader.head(room, Confirmation::Now).await? > head {
                return Err(store::Error::Unknown("client's resume position is ahead of this node".into()));
            }
            let last_read = self.events.last().map_or(after, |event| event.seq);
            if head <= last_read || head - after > limits::RESUME_ROOM_EVENTS_MAX {
                break;
            }
            self.events.extend(reader.events(room, last_read + 1, head).await?);
        }
        Ok(())
    }

    /// The room's state, followed by events or a gap that bring the client up to `view`.
    pub fn frames(&self, user: UserId, view: &View) -> Vec<ServerEvent> {
        let session_room = &self.deferred.session_room;
        let mut frames = vec![ServerEvent::Room(room_state(user, session_room, view))];
        let mut last_sent = self.deferred.after;
        let mut bytes = 0;
        for event in &self.events {
            bytes += crate::journal::weight(event);
            if event.seq > view.head || bytes > limits::RESUME_BYTES_MAX {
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
