//! Reports how late the worker is with its output. Admission control then refuses new posts, so that accepted ones are still delivered.

use std::time::{Duration, Instant};

use super::IoWorker;

/// A worker that has caught up within this many responses and deliveries was only interrupted, and is not overloaded.
const WORK_MIN: usize = 2_048;

#[derive(Default)]
pub(super) struct Backlog {
    /// When the oldest of the commands that were last taken from the inbox was queued.
    pub since: Option<Instant>,
    /// The responses and deliveries since the worker last caught up.
    pub work: usize,
}

impl Backlog {
    pub fn is_behind(&self) -> bool {
        self.work >= WORK_MIN
    }
}

impl IoWorker {
    pub(super) fn has_commands(&self) -> bool {
        !self.work_queue.is_empty() || !self.commands.is_empty()
    }

    pub(super) fn report_backlog(&mut self) {
        if !self.has_commands() {
            self.backlog.since = None;
            if !self.has_due_write() {
                self.backlog.work = 0;
            }
        }
        let queued = self.backlog.since.map_or(Duration::ZERO, |since| since.elapsed());
        let held = self.held.oldest_us().map_or(Duration::ZERO, |since_us| Duration::from_micros(self.now_us - since_us));
        self.commands.set_delay(if self.backlog.is_behind() { self.load.lateness(queued, held) } else { Duration::ZERO });
    }
}
