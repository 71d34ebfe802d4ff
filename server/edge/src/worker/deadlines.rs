//! Checks connections' deadlines when their timers fire.

use schema::CloseCode;

use super::IoWorker;
use super::read::may_read;
use crate::heartbeat::{Tick, Timer};
use crate::slab::{Entry, Phase};
use crate::workers::WorkerMode;

/// The action to take when a deadline passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expiry {
    Close(CloseCode),
    /// The peer never answered the close frame.
    DropSocket,
}

impl IoWorker {
    /// Schedules a deadline check at `at` or earlier.
    pub(super) fn schedule_check(&mut self, index: u32, at: Tick) {
        let now = self.now;
        let entry = self.slab.at(index);
        if entry.check_at <= now || at < entry.check_at {
            let timer = Timer { index, generation: entry.generation };
            entry.check_at = self.wheel.set(timer, at);
        }
    }

    pub(super) fn check_deadlines(&mut self) {
        let mut due = std::mem::take(&mut self.due);
        self.wheel.due(self.now, &mut due);
        for timer in due.drain(..) {
            let now = self.now;
            if self.slab.get_for_timer(timer).is_none_or(|entry| entry.check_at > now) {
                continue;
            }
            if self.is_unused(timer.index) {
                self.close(timer.index, CloseCode::Normal);
                continue;
            }
            match self.next_deadline(timer.index) {
                Some((at, expiry)) if at <= now => match expiry {
                    Expiry::Close(code) => self.close(timer.index, code),
                    Expiry::DropSocket => self.drop_socket(timer.index, None),
                },
                Some((at, _)) => self.schedule_check(timer.index, at),
                None => {}
            }
        }
        self.due = due;
    }

    /// Returns a connection's earliest deadline and its action.
    fn next_deadline(&mut self, index: u32) -> Option<(Tick, Expiry)> {
        let (now, draining) = (self.now, self.draining);
        let limits = &self.shared.limits;
        let silence_ms = limits.heartbeat_ms.saturating_mul(2);
        let entry = self.slab.at(index);
        let write_deadline = stuck_since(entry).map(|since| (since.after_ms(limits.slow_ms), Expiry::Close(CloseCode::Slow)));
        let message_deadline = entry.parser.since().map(|since| (since.after_ms(limits.message_ms), Expiry::Close(CloseCode::Policy)));
        let read_deadline = match entry.phase {
            Phase::Closed => return None,
            Phase::Closing => return Some((entry.last_activity.after_ms(limits.linger_ms), Expiry::DropSocket)),
            Phase::AwaitingHello => (entry.last_activity.after_ms(limits.hello_ms), Expiry::Close(CloseCode::HelloTimeout)),
            Phase::Syncing => {
                return Some((entry.last_activity.after_ms(silence_ms.saturating_add(limits.hello_ms)), Expiry::Close(CloseCode::Busy)));
            }
            Phase::Live if entry.draining => (draining.unwrap_or(now), Expiry::Close(CloseCode::Drain)),
            // Read timeouts are suspended while the worker does not read. `resume_reading` restarts them.
            Phase::Live if !may_read(entry, limits) => {
                return Some(write_deadline.unwrap_or((now.after_ms(silence_ms), Expiry::Close(CloseCode::Silent))));
            }
            Phase::Live if self.shared.mode == WorkerMode::Echo => return write_deadline.or(message_deadline),
            Phase::Live => (entry.last_activity.after_ms(silence_ms), Expiry::Close(CloseCode::Silent)),
        };
        [Some(read_deadline), write_deadline, message_deadline].into_iter().flatten().min_by_key(|(at, _)| *at)
    }
}

/// Returns since when the outbox has made no progress, or `None` if no output is waiting for the peer.
fn stuck_since(entry: &Entry) -> Option<Tick> {
    let outbox = entry.outbox.as_ref().filter(|outbox| !outbox.held)?;
    let tls_waits = entry.tls.as_ref().is_some_and(|tls| !tls.is_flushed());
    (outbox.has_bytes() || tls_waits).then_some(outbox.since)
}
