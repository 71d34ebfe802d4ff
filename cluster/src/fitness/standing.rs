//! Pure. Decides when a node that is marked down counts as unfit, and when it may return.
//!
//! A node that only missed heartbeats returns at once and keeps its clients. An unfit node waits until its fault has been absent for a
//! while. That wait grows with each further failure, also for a node that keeps stalling or going down, so it does not keep moving slots.

use schema::timing::{Backoff, PauseDetector};

use super::Fault;

/// A fault that ends sooner only delays the return.
const CONFIRMATION_MS: u64 = 500;
/// After a stall, the links have timed out and must be dialled again.
const CONFIRMATION_AFTER_STALL_MS: u64 = 3_000;
/// The wait after each failure.
const WAITS_MS: Backoff<u64> = Backoff::new(1_000, 256_000).with_factor(4);
/// Failures are forgotten after this long in service.
const PROBATION_MS: u64 = 600_000;
/// A pause that even the longest failure detection timeout does not tolerate.
const STALL_MS: u64 = 2_500;
/// Going down this soon after a return is a failure, whatever the cause.
const REPEAT_MS: u64 = 10_000;

#[derive(Clone, Copy, Debug, Default)]
pub struct Observation {
    pub is_down: bool,
    pub fault: Option<Fault>,
    /// Without a leader's findings, the absence of a fault is unconfirmed.
    pub has_findings: bool,
    pub reaches_store: bool,
    pub is_clock_disputed: bool,
    /// No other node is active, so a faulty node is better than none.
    pub is_needed: bool,
}

#[derive(Debug, Default)]
pub struct Standing {
    down_period: Option<DownPeriod>,
    failures: u32,
    last_down_ms: Option<u64>,
    stalls: PauseDetector<STALL_MS>,
    stalled_ms: Option<u64>,
}

/// One period of being marked down.
#[derive(Debug, Default)]
struct DownPeriod {
    unfit: Option<Fault>,
    has_stalled: bool,
    is_failure: bool,
    fault_since_ms: Option<u64>,
    clear_since_ms: u64,
}

impl Standing {
    pub fn unfit(&self) -> Option<Fault> {
        self.down_period.as_ref()?.unfit
    }

    /// Returns whether a node that is marked down may activate now. Call it regularly.
    pub fn check(&mut self, seen: Observation, now_ms: u64) -> bool {
        if self.stalls.check(now_ms).is_some() {
            self.stalled_ms = Some(now_ms);
        }
        let in_service_ms = self.last_down_ms.map_or(u64::MAX, |down_ms| now_ms - down_ms);
        if in_service_ms > PROBATION_MS {
            self.failures = 0;
        }
        if !seen.is_down {
            self.down_period = None;
            return false;
        }
        self.last_down_ms = Some(now_ms);
        let is_repeated = self.down_period.is_none() && in_service_ms < REPEAT_MS;
        let down_period = self.down_period.get_or_insert(DownPeriod { clear_since_ms: now_ms, ..DownPeriod::default() });
        down_period.has_stalled |= self.stalled_ms.take().is_some_and(|at_ms| now_ms - at_ms < STALL_MS);
        // The leader no longer finds these faults once the other nodes have lost the store too, or too few clocks are left to compare.
        let persists = |fault: &Fault| *fault == Fault::Store && !seen.reaches_store || *fault == Fault::Clock && seen.is_clock_disputed;
        let fault = seen.fault.or(down_period.unfit.filter(persists));
        let confirmation_ms = if down_period.has_stalled { CONFIRMATION_AFTER_STALL_MS } else { CONFIRMATION_MS };
        down_period.fault_since_ms = fault.map(|_| down_period.fault_since_ms.unwrap_or(now_ms));
        if down_period.fault_since_ms.is_some_and(|since_ms| now_ms - since_ms >= confirmation_ms) {
            down_period.unfit = fault;
        }
        if (down_period.unfit.is_some() || down_period.has_stalled || is_repeated) && !std::mem::replace(&mut down_period.is_failure, true)
        {
            self.failures = self.failures.saturating_add(1);
        }
        let must_wait = down_period.unfit.is_some() || down_period.is_failure && self.failures > 1;
        if fault.is_some() || must_wait && !seen.has_findings {
            down_period.clear_since_ms = now_ms;
        }
        let wait_ms = if must_wait { WAITS_MS.delay(self.failures.saturating_sub(1)) } else { 0 };
        seen.is_needed || fault.is_none() && now_ms - down_period.clear_since_ms >= wait_ms
    }
}
