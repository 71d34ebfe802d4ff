//! Checks connections' deadlines when their timers fire, and sends heartbeats to silent ones.

use schema::CloseCode;

use super::IoWorker;
use super::read::may_read;
use crate::heartbeat::{Tick, Timer};
use crate::leases::Scope;
use crate::slab::{Entry, Phase};
use crate::sweeps::Sweeps;
use crate::workers::WorkerMode;

/// The action to take when a deadline passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expiry {
    Close(CloseCode),
    /// The peer never answered the close frame.
    DropSocket,
    SendHeartbeat,
    CloseUnlessAnswered,
    Lease(Scope),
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

    pub(super) fn schedule_next_check(&mut self, index: u32) {
        if let Some((at, _)) = self.next_deadline(index) {
            self.schedule_check(index, at);
        }
    }

    /// Stops after one slice of heartbeats, because clients that connected together also fall silent together.
    pub(super) fn check_deadlines(&mut self) {
        let mut due = std::mem::take(&mut self.due);
        self.wheel.due(self.now, &mut due);
        let mut checked = 0;
        let mut heartbeats = 0;
        while heartbeats < self.shared.limits.slice_members.max(1)
            && let Some(&timer) = due.get(checked)
        {
            checked += 1;
            let now = self.now;
            if self.slab.get_for_timer(timer).is_none_or(|entry| entry.check_at > now) {
                continue;
            }
            if self.is_unused(timer.index) {
                self.close(timer.index, CloseCode::Normal);
                continue;
            }
            match self.next_deadline(timer.index) {
                Some((at, expiry)) if at <= now => {
                    heartbeats += usize::from(expiry == Expiry::SendHeartbeat);
                    self.expire(timer.index, expiry);
                }
                Some((at, _)) => self.schedule_check(timer.index, at),
                None => {}
            }
        }
        due.drain(..checked);
        self.due = due;
        self.read_window.sent_heartbeats(heartbeats, self.now_ms * 1000);
    }

    fn expire(&mut self, index: u32, expiry: Expiry) {
        match expiry {
            Expiry::Close(code) => self.close(index, code),
            Expiry::Lease(scope) => self.advance_lease(index, scope),
            Expiry::DropSocket => self.drop_socket(index, None),
            Expiry::SendHeartbeat => {
                let entry = self.slab.at(index);
                entry.awaits_response = true;
                entry.last_activity = self.now;
                self.send_heartbeat(index);
                self.schedule_next_check(index);
                // An answer sets no timer, and the next heartbeat can be due before this one's deadline.
                self.schedule_check(index, Sweeps::new(self.shared.limits.heartbeat_ms).heartbeat_at(self.now));
            }
            Expiry::CloseUnlessAnswered => {
                // A worker that has stalled may not have polled this socket yet.
                self.slab.at(index).unread = true;
                self.read(index);
                if self.slab.at(index).awaits_response {
                    self.close(index, CloseCode::Silent);
                } else {
                    self.schedule_next_check(index);
                }
            }
        }
    }

    /// Returns a connection's earliest deadline and its action.
    fn next_deadline(&mut self, index: u32) -> Option<(Tick, Expiry)> {
        let is_live = self.slab.at(index).phase == Phase::Live;
        let lease = self.leases.next_due(index).filter(|_| is_live).map(|(at, scope)| (at, Expiry::Lease(scope)));
        lease.into_iter().chain(self.socket_deadline(index)).min_by_key(|(at, _)| *at)
    }

    fn socket_deadline(&mut self, index: u32) -> Option<(Tick, Expiry)> {
        let now = self.now;
        let draining = self.draining;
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
                return Some(write_deadline.unwrap_or_else(|| silence_deadline(entry, now, limits.heartbeat_ms)));
            }
            Phase::Live if self.shared.mode == WorkerMode::Echo => return write_deadline.or(message_deadline),
            Phase::Live => silence_deadline(entry, entry.last_activity, limits.heartbeat_ms),
        };
        [Some(read_deadline), write_deadline, message_deadline].into_iter().flatten().min_by_key(|(at, _)| *at)
    }
}

fn silence_deadline(entry: &Entry, since: Tick, heartbeat_ms: u32) -> (Tick, Expiry) {
    if !entry.gets_heartbeats() {
        (since.after_ms(heartbeat_ms.saturating_mul(2)), Expiry::Close(CloseCode::Silent))
    } else if entry.awaits_response {
        (Sweeps::new(heartbeat_ms).answer_deadline(since), Expiry::CloseUnlessAnswered)
    } else {
        (Sweeps::new(heartbeat_ms).heartbeat_at(since), Expiry::SendHeartbeat)
    }
}

/// Returns since when the outbox has made no progress, or `None` if no output is waiting for the peer.
fn stuck_since(entry: &Entry) -> Option<Tick> {
    let outbox = entry.outbox.as_ref().filter(|outbox| !outbox.held)?;
    let tls_waits = entry.tls.as_ref().is_some_and(|tls| !tls.is_flushed());
    (outbox.has_bytes() || tls_waits).then_some(outbox.since)
}
