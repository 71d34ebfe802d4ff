//! Keeps what a batch has read of a long history for the room's next batch, which then reads only the events since.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::RoomId;
use tokio::time::{Instant, sleep};

use super::target::{BATCH, Target};

/// A target holds a few megabytes at most, because its index spills to a file.
const TARGETS_MAX: usize = 32;
const IDLE_MAX: Duration = Duration::from_secs(60);

/// The least recently used come first.
#[derive(Default)]
pub(crate) struct OpenTargets(Mutex<VecDeque<(Instant, Target)>>);

impl OpenTargets {
    pub(super) fn take(&self, room: RoomId) -> Option<Target> {
        let mut targets = self.0.lock();
        let index = targets.iter().position(|(_, target)| target.id == room)?;
        targets.remove(index).map(|(_, target)| target)
    }

    pub(super) fn keep(self: &Arc<Self>, target: Target) {
        // A short history is cheap to read again.
        if target.head <= BATCH as u64 || !target.is_intact() {
            return;
        }
        let mut targets = self.0.lock();
        targets.push_back((Instant::now(), target));
        if targets.len() > TARGETS_MAX {
            targets.pop_front();
        }
        let open = Arc::downgrade(self);
        crate::task::spawn(async move {
            sleep(IDLE_MAX).await;
            if let Some(open) = open.upgrade() {
                open.0.lock().retain(|(used, _)| used.elapsed() < IDLE_MAX);
            }
        });
    }
}
