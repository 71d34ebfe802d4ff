//! Pure. The mention notifications recently sent to the user's connections. A remote connection may miss them when a link breaks or the
//! session moves, so an active session replays them when the connection reattaches.

use std::collections::VecDeque;

use schema::RoomId;
use schema::server::Notify;

/// Longer than a node takes to detect lost messages and reattach its users.
const TTL_MS: u64 = 15_000;
/// Above this, the oldest entry is dropped. The next initial sync includes it.
const ENTRIES_MAX: usize = 64;

/// Each with the time at which it was sent, oldest first.
#[derive(Debug, Default)]
pub(crate) struct RecentMentions(VecDeque<(u64, Notify)>);

impl RecentMentions {
    pub fn expire(&mut self, elapsed_ms: u64) {
        while self.0.pop_front_if(|(at_ms, _)| *at_ms + TTL_MS <= elapsed_ms).is_some() {}
    }
    pub fn record(&mut self, mention: Notify, elapsed_ms: u64) {
        if self.0.len() == ENTRIES_MAX {
            self.0.pop_front();
        }
        self.0.push_back((elapsed_ms, mention));
    }
    pub fn contains(&self, room: RoomId, seq: u64) -> bool {
        self.all().any(|mention| (mention.room, mention.seq) == (room, seq))
    }
    pub fn forget_through(&mut self, room: RoomId, seq: u64) {
        self.0.retain(|(_, mention)| mention.room != room || mention.seq > seq);
    }
    pub fn all(&self) -> impl Iterator<Item = &Notify> {
        self.0.iter().map(|(_, mention)| mention)
    }
}
