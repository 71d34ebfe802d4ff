//! Counts a member's unread messages at read time: those above the read marker, without own, deleted, silent and imported ones.
//!
//! A count walks back from the head until it reaches the marker, `limits::UNREAD_MAX` or its scan limit. Every message beyond that limit
//! counts, so a count is never too low. It reads history as chunks, which are the same for every member. A cached chunk needs no
//! invalidation, because the walk meets a deletion or a floor before the messages that it removes.

mod chunk;
mod tally;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use schema::rest::OlderUnread;
use schema::server::RoomState;
use schema::{RoomId, UserId};
use store::Error;
use store::memory::{Bounds, Cache};

use self::chunk::Chunk;
use self::tally::Tally;
use super::Reader;

const CHUNK_EVENTS: u64 = 200;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unread {
    /// At most `limits::UNREAD_MAX`.
    pub count: u64,
    /// The seqs of the newest messages that `count` leaves out, in ascending order.
    pub uncounted: Vec<u64>,
    /// What `uncounted` does not cover.
    pub older: Option<OlderUnread>,
}

/// Bounds the history that the unread counts of one request read. A count that has a budget to itself always finishes.
pub(crate) struct ScanBudget {
    events_per_count: u64,
    /// The events of the whole chunks that were not in the cache.
    events_read: AtomicU64,
}

/// Other counts have spent the request's budget.
pub(crate) struct OverBudget;

impl ScanBudget {
    pub fn new(events_per_count: u64) -> Self {
        Self { events_per_count, events_read: AtomicU64::new(0) }
    }

    fn is_spent(&self) -> bool {
        self.events_read.load(Ordering::Relaxed) > 2 * self.events_per_count
    }
}

/// Which of other users' messages an unread count includes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Counted {
    All,
    /// Leaves out the replies that were sent only to a thread, except in direct rooms.
    Timeline,
}

/// Whole chunks, by room and last seq.
pub(super) struct ChunkCache(Cache<(RoomId, u64), Arc<Chunk>>);

impl Default for ChunkCache {
    fn default() -> Self {
        Self(Cache::new(Bounds::up_to(16 << 20), |_, chunk: &Arc<Chunk>| chunk.memory_bytes()))
    }
}

impl Reader {
    pub(crate) async fn count_unread(
        &self,
        user: UserId,
        state: &RoomState,
        counted: Counted,
        budget: &ScanBudget,
    ) -> Result<Result<Unread, OverBudget>, Error> {
        let room = state.room;
        let mut tally = Tally::new(user, state, counted);
        // Nearly all counts are short, and read only what they need.
        let is_long = state.head - tally.after() > CHUNK_EVENTS;
        while let Some(last) = tally.next_seq().filter(|last| state.head - last < budget.events_per_count) {
            let chunk = if !is_long {
                self.read_chunk(room, tally.after(), last).await?
            } else if last % CHUNK_EVENTS > 0 {
                self.read_chunk(room, last - last % CHUNK_EVENTS, last).await?
            } else if budget.is_spent() {
                return Ok(Err(OverBudget));
            } else {
                let read = async {
                    budget.events_read.fetch_add(CHUNK_EVENTS, Ordering::Relaxed);
                    self.read_chunk(room, last - CHUNK_EVENTS, last).await
                };
                self.unread.0.get_or_insert_async(&(room, last), read).await?
            };
            tally.add(&chunk);
        }
        Ok(Ok(tally.finish()))
    }

    async fn read_chunk(&self, room: RoomId, after: u64, last: u64) -> Result<Arc<Chunk>, Error> {
        // A room's first event is no message.
        let after = after.max(1);
        let events = self.events(room, after, last).await?;
        Ok(Arc::new(Chunk::new(after, &events)))
    }
}
