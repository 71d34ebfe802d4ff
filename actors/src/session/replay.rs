//! Pure. The read markers and mention notifications recently sent to the user's connections. A remote connection may miss them when a link
//! breaks or the session moves, so an active session replays them when the connection reattaches.

use std::collections::VecDeque;

use schema::{ConnectionId, RoomId, ServerEvent};

/// Longer than a node takes to detect lost messages and reattach its users.
const TTL_MS: u64 = 15_000;
/// Above this, the oldest entry is dropped. The next initial sync includes it.
const ENTRIES_MAX: usize = 64;

#[derive(Debug, Default)]
pub struct ReplayBuffer {
    now_ms: u64,
    entries: VecDeque<Entry>,
}

#[derive(Debug)]
struct Entry {
    at_ms: u64,
    /// The connection that caused the event.
    except: Option<ConnectionId>,
    event: ServerEvent,
}

impl ReplayBuffer {
    pub fn advance(&mut self, elapsed_ms: u64) {
        self.now_ms = elapsed_ms;
        while self.entries.pop_front_if(|entry| entry.at_ms + TTL_MS <= elapsed_ms).is_some() {}
    }
    pub fn record(&mut self, except: Option<ConnectionId>, event: &ServerEvent) {
        self.entries.retain(|entry| !supersedes(event, &entry.event));
        if self.entries.len() == ENTRIES_MAX {
            self.entries.pop_front();
        }
        self.entries.push_back(Entry { at_ms: self.now_ms, except, event: event.clone() });
    }
    pub fn has_mention(&self, room: RoomId, seq: u64) -> bool {
        self.entries.iter().any(|entry| matches!(&entry.event, ServerEvent::Notify(notify) if (notify.room, notify.seq) == (room, seq)))
    }
    pub fn forget_room(&mut self, room: RoomId) {
        self.entries.retain(|entry| match &entry.event {
            ServerEvent::Read(read) => read.room != room,
            ServerEvent::Notify(notify) => notify.room != room,
            _ => true,
        });
    }
    /// Oldest first.
    pub fn events_for(&self, connection: ConnectionId) -> impl Iterator<Item = ServerEvent> {
        self.entries.iter().filter(move |entry| entry.except != Some(connection)).map(|entry| entry.event.clone())
    }
}

/// A marker replaces the room's earlier markers and the mentions that it covers.
fn supersedes(event: &ServerEvent, earlier: &ServerEvent) -> bool {
    let ServerEvent::Read(read) = event else { return false };
    match earlier {
        ServerEvent::Read(earlier_read) => earlier_read.room == read.room,
        ServerEvent::Notify(notify) => notify.room == read.room && read.marks.iter().any(|mark| mark.seq >= notify.seq),
        _ => false,
    }
}
