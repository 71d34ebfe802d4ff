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

impl IoWorker {
    pub(super) fn report_backlog(&mut self) {
        let overdue = self.held_overdue();
        if self.work_queue.is_empty() && self.commands.is_empty() {
            self.backlog.since = None;
            if overdue.is_none() {
                self.backlog.work = 0;
            }
        }
        let delay = self.backlog.since.map_or(Duration::ZERO, |since| since.elapsed()) + overdue.unwrap_or_default();
        self.commands.set_delay(if self.backlog.work >= WORK_MIN { delay } else { Duration::ZERO });
    }
}
