//! A node's checked clock: the time on which deletions, scheduled sends and other irreversible work may rely.

use std::sync::atomic::{AtomicI64, Ordering};
// Tokio's instants stand still or leap when a test pauses time.
use std::time::Instant;

use metrics::{Gauge, gauge};
use parking_lot::Mutex;

use super::jump::{HOLD_MS, Hold, JumpCheck, Reading, Verdict};
use super::now_ms;

pub struct CheckedClock {
    started: Instant,
    shift_ms: AtomicI64,
    state: Mutex<State>,
    held: Gauge,
}

struct State {
    check: JumpCheck,
    /// The hold that the log and the gauge show.
    reported: Option<Hold>,
}

impl Default for CheckedClock {
    fn default() -> Self {
        let held = gauge!(
            description: "1 while the node distrusts its clock and holds expiry and scheduled work. Check the clock, and correct it if it is wrong.",
            "hubbub_clock_held"
        );
        held.set(0.0);
        let state = State { check: JumpCheck::new(now_ms(), 0), reported: None };
        Self { started: Instant::now(), shift_ms: AtomicI64::new(0), state: Mutex::new(state), held }
    }
}

impl CheckedClock {
    /// The unchecked time, which dates events. It takes no lock.
    pub fn wall_ms(&self) -> u64 {
        now_ms().saturating_add_signed(self.shift_ms.load(Ordering::Relaxed))
    }

    /// The time that has certainly been reached. `None` while the cluster has not confirmed it or disputes it.
    pub fn checked_ms(&self) -> Option<u64> {
        let Reading { steady_ms, hold } = self.read(None);
        matches!(hold, None | Some(Hold::Jumped)).then_some(steady_ms)
    }

    /// The best estimate of the time, for scheduling. It leaves out a forward jump that has not been accepted.
    pub fn steady_ms(&self) -> u64 {
        self.read(None).steady_ms
    }

    /// Whether irreversible work must not follow the wall clock.
    pub fn is_held(&self) -> bool {
        self.read(None).hold.is_some()
    }

    /// Whether a time that is far ahead of this clock may be taken for wrong, rather than this clock for behind.
    pub(crate) fn may_rewind(&self) -> bool {
        self.read(None);
        self.state.lock().check.may_rewind()
    }

    /// The verdict applies until the next one, except that a later jump overrides [`Verdict::Agrees`].
    pub fn set_cluster_verdict(&self, verdict: Verdict) {
        self.read(Some(verdict));
    }

    /// Sets this node's offset from the system clock, so that a test can give one of several nodes a wrong time.
    pub fn shift(&self, offset_ms: i64) {
        self.shift_ms.store(offset_ms, Ordering::Relaxed);
    }

    fn read(&self, verdict: Option<Verdict>) -> Reading {
        let mut state = self.state.lock();
        let wall_ms = self.wall_ms();
        let uptime_ms = self.started.elapsed().as_millis() as u64;
        if let Some(verdict) = verdict {
            state.check.set_verdict(verdict, wall_ms, uptime_ms);
        }
        let reading = state.check.read(wall_ms, uptime_ms);
        let previous = std::mem::replace(&mut state.reported, reading.hold);
        if previous != reading.hold {
            self.held.set(u8::from(reading.hold.is_some()));
            log_change(previous, reading, wall_ms);
        }
        reading
    }
}

fn log_change(previous: Option<Hold>, reading: Reading, wall_ms: u64) {
    match (previous, reading.hold) {
        (_, Some(Hold::Jumped)) => tracing::warn!(
            ahead_s = (wall_ms - reading.steady_ms) / 1_000,
            accepted_in_s = HOLD_MS / 1_000,
            "the clock jumped forward; holding the expiry and scheduled work that this made due. Correct the clock if it is wrong"
        ),
        (_, Some(Hold::Disputed)) => {
            tracing::warn!("the clock differs from the cluster's; holding expiry and scheduled work until it is corrected");
        }
        (_, Some(Hold::Unconfirmed)) | (Some(Hold::Unconfirmed), None) => {}
        (_, None) => tracing::info!("the clock is trusted again; resuming expiry and scheduled work"),
    }
}
