//! The change feed: delivers every committed event to a consumer, in order within a room and at least once.
//!
//! The owner of a slot reads its rooms' history from a stored cursor; a room that is up to date gets its new event without a read.
//! Each consumer has its own state and workers, and a batch of commits only updates a bounded map, so a stuck consumer delays neither
//! posting nor other consumers. Consumers that are up to date share their stored cursors and their scans.

mod backlog;
mod barrier;
mod checkpoint;
mod cursors;
mod handover;
mod members;
mod scan;
mod seek;
mod worker;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use schema::{Event, RoomId};

pub use barrier::barrier;
pub(crate) use cursors::stored_cursor;
pub use handover::hand_over;
pub(crate) use members::Members;
pub(crate) use seek::last_seq_before;
pub use worker::run;

pub trait Consumer: Send + Sync + 'static {
    /// Identifies the stored cursors and labels the metrics. A new name starts without cursors.
    fn name(&self) -> &'static str;

    /// Selects the events that `handle` receives. It runs for every commit, so it must be cheap and must not block or panic.
    fn wants(&self, _event: &Event) -> bool {
        true
    }

    /// Whether a new event needs no work if all earlier events of its room are handled. Unlike `wants`, it may depend on what
    /// `handle` did for those. It runs for every commit too.
    fn can_skip(&self, event: &Event) -> bool {
        !self.wants(event)
    }

    /// Whether the consumer keeps running at full speed while the node is overloaded.
    fn is_urgent(&self) -> bool {
        false
    }

    /// Whether `peek` is called while a damaged room waits for its repair.
    fn peeks_past_damage(&self) -> bool {
        false
    }

    /// Receives the readable events after the cursor, at each retry. `handle` still gets them after the repair.
    fn peek(&self, _events: &[Arc<Event>]) {}

    /// The only rooms that concern the consumer, sorted; `None` for all. Others cost no read and no cursor. It must not change.
    fn rooms(&self) -> Option<&[RoomId]> {
        None
    }

    /// A time before which `wants` selects none of the room's events. A room that has been quiet since then gets no cursor.
    fn starts_at(&self, _room: RoomId) -> u64 {
        0
    }

    /// Returns the initial cursor, at most `head`, of a room that has events but no stored cursor. The default backfills all history.
    ///
    /// Such a room is older than the consumer, or was created shortly before its slot moved.
    fn bootstrap(&self, _room: RoomId, _head: u64) -> impl Future<Output = anyhow::Result<u64>> + Send {
        async { Ok(0) }
    }

    /// Processes a batch. The effect must be durable on success, and idempotent: `(room, seq)` identifies an event.
    ///
    /// After an error the feed retries this room with back-off, while other rooms continue. The error is logged.
    fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> impl Future<Output = anyhow::Result<()>> + Send;

    /// Completes when the rooms that wait for a retry should be tried at once.
    fn recovered(&self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    /// Identifies the stored cursors, for a consumer that starts over when its output is lost.
    fn cursor_name(&self) -> &str {
        self.name()
    }

    /// Whether its cursors may share rows with those of other consumers. Shared rows are never deleted, so a consumer that removes its
    /// cursors must return `false`.
    fn shares_cursors(&self) -> bool {
        true
    }

    /// Lets `handle` buffer its effects. Returns whether everything handled before this call is durable; cursors are stored only then.
    /// It is called once a second while there is work, and until it returns `true`.
    fn flush(&self) -> impl Future<Output = anyhow::Result<bool>> + Send {
        async { Ok(true) }
    }

    /// For each room, the first handled event whose remaining work exists only in memory. The stored cursor stays before it, so the
    /// room's next owner receives it again.
    fn deferred(&self) -> HashMap<RoomId, u64> {
        HashMap::new()
    }

    /// Drops the deferred work of rooms that have moved away. The consumer must not drop it earlier. It must not block.
    fn abandon(&self, _rooms: &HashSet<RoomId>) {}

    /// Makes buffered effects readable on other nodes, durable or not. It runs before the node answers a [`barrier()`].
    fn publish(&self) -> impl Future<Output = anyhow::Result<()>> + Send {
        async { Ok(()) }
    }

    /// Receives this node's remaining work once a second, until none is left. `events` covers only the slots scanned so far.
    fn report(&self, _unscanned_slots: usize, _events: u64) {}
}

/// An error of [`Consumer::handle`]: an outside service refused the batch. The room backs off for longer than after other errors.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub struct Refused {
    pub reason: String,
    /// The minimum delay.
    pub retry_after: Duration,
}

/// The resources of one consumer on one node.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Rooms processed at the same time.
    pub concurrency: usize,
    /// Rooms tracked in memory. Beyond that, a rescan of the slot finds the work later.
    pub rooms: usize,
}

/// Handlers mostly wait for the store, so each core runs several.
const HANDLERS_PER_CORE: usize = 8;
const HANDLERS_MIN: usize = 16;
const ROOMS_PER_GIB: usize = 100_000;

impl Default for Limits {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { concurrency: (cores * HANDLERS_PER_CORE).max(HANDLERS_MIN), rooms: store::memory::scaled_limit(ROOMS_PER_GIB) }
    }
}
