//! Keeps deletions working while the store's disk is nearly full.
//!
//! Such a store accepts only blocks that remove data, and a refused block restarts its slot. After a refusal the node therefore rejects
//! other requests itself for a while, so that they cannot share a block with a deletion.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use schema::client::RoomCommand;
use schema::timing::Backoff;
use tokio::time::Instant;

const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(15));

#[derive(Default)]
pub(crate) struct FullDisk {
    /// Spares other requests the lock and the clock.
    may_be_paused: AtomicBool,
    /// The end and length of the last pause.
    pause: Mutex<Option<(Instant, Duration)>>,
}

impl FullDisk {
    /// Starts a pause. It doubles while the store keeps refusing.
    pub fn record_refusal(&self) {
        let now = Instant::now();
        let mut pause = self.pause.lock();
        let length = match *pause {
            Some((end, _)) if now < end => return,
            Some((end, length)) if now < end + length => PAUSES.after(length),
            _ => PAUSES.first,
        };
        *pause = Some((now + length, length));
        self.may_be_paused.store(true, Ordering::Relaxed);
    }

    /// Unlike a pause, this lasts from one refusal to the next while users keep posting.
    pub fn has_refused_recently(&self) -> bool {
        self.pause.lock().is_some_and(|(end, _)| Instant::now() < end + PAUSES.max)
    }

    pub fn is_paused(&self) -> bool {
        if !self.may_be_paused.load(Ordering::Relaxed) {
            return false;
        }
        let pause = self.pause.lock();
        let is_paused = pause.is_some_and(|(end, _)| Instant::now() < end);
        self.may_be_paused.store(is_paused, Ordering::Relaxed);
        is_paused
    }
}

/// The commands whose events are removals in the sense of [`schema::EventBody::is_removal`].
pub fn is_removal(command: &RoomCommand) -> bool {
    use RoomCommand::*;
    matches!(command, Delete { .. } | ExpireMessage { .. } | DropHistory { .. } | DeleteRoom | Leave | Kick { .. })
}
