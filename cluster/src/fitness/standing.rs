//! Pure. Decides when a node that is marked down counts as unfit, and when it may return.
//!
//! A node that only missed heartbeats returns at once and keeps its clients. An unfit node waits until its fault has been absent for a
//! while. That wait grows with each relapse, also for a node that keeps stalling, so a flapping node does not keep moving slots.

use schema::timing::{Backoff, PauseDetector};

use super::Fault;

/// A fault that ends sooner only delays the return.
const CONFIRMATION_MS: u64 = 500;
/// After a stall, the links have timed out and must be dialled again.
const CONFIRMATION_AFTER_STALL_MS: u64 = 3_000;
/// The wait after each lapse.
const WAITS_MS: Backoff<u64> = Backoff::new(1_000, 256_000).with_factor(4);
/// Lapses are forgotten after this long in service.
const PROBATION_MS: u64 = 600_000;
/// A pause that even the longest failure detection timeout does not tolerate.
const STALL_MS: u64 = 2_500;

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
    absence: Option<Absence>,
    lapses: u32,
    last_down_ms: u64,
    stalls: PauseDetector<STALL_MS>,
    stalled_ms: Option<u64>,
}

/// One period of being marked down.
#[derive(Debug, Default)]
struct Absence {
    unfit: Option<Fault>,
    has_stalled: bool,
    is_lapse: bool,
    fault_since_ms: Option<u64>,
    clear_since_ms: u64,
}

impl Standing {
    pub fn unfit(&self) -> Option<Fault> {
        self.absence.as_ref()?.unfit
    }

    /// Returns whether a node that is marked down may activate now. Call it regularly.
    pub fn check(&mut self, seen: Observation, now_ms: u64) -> bool {
        if self.stalls.check(now_ms).is_some() {
            self.stalled_ms = Some(now_ms);
        }
        if now_ms - self.last_down_ms > PROBATION_MS {
            self.lapses = 0;
        }
        if !seen.is_down {
            self.absence = None;
            return false;
        }
        self.last_down_ms = now_ms;
        let absence = self.absence.get_or_insert(Absence { clear_since_ms: now_ms, ..Absence::default() });
        absence.has_stalled |= self.stalled_ms.take().is_some_and(|at_ms| now_ms - at_ms < STALL_MS);
        // The leader no longer finds these faults once the other nodes have lost the store too, or too few clocks are left to compare.
        let persists = |fault: &Fault| *fault == Fault::Store && !seen.reaches_store || *fault == Fault::Clock && seen.is_clock_disputed;
        let fault = seen.fault.or(absence.unfit.filter(persists));
        let confirmation_ms = if absence.has_stalled { CONFIRMATION_AFTER_STALL_MS } else { CONFIRMATION_MS };
        absence.fault_since_ms = fault.map(|_| absence.fault_since_ms.unwrap_or(now_ms));
        if absence.fault_since_ms.is_some_and(|since_ms| now_ms - since_ms >= confirmation_ms) {
            absence.unfit = fault;
        }
        if (absence.unfit.is_some() || absence.has_stalled) && !std::mem::replace(&mut absence.is_lapse, true) {
            self.lapses = self.lapses.saturating_add(1);
        }
        let must_wait = absence.unfit.is_some() || absence.is_lapse && self.lapses > 1;
        if fault.is_some() || must_wait && !seen.has_findings {
            absence.clear_since_ms = now_ms;
        }
        let wait_ms = if must_wait { WAITS_MS.delay(self.lapses.saturating_sub(1)) } else { 0 };
        seen.is_needed || fault.is_none() && now_ms - absence.clear_since_ms >= wait_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UP: Observation =
        Observation { is_down: false, fault: None, has_findings: true, reaches_store: true, is_clock_disputed: false, is_needed: false };
    const DOWN: Observation = Observation { is_down: true, ..UP };

    /// Checks every 50 ms for at most `limit_ms`. Returns how long it took until the node may activate.
    fn observe(standing: &mut Standing, seen: Observation, limit_ms: u64) -> Option<u64> {
        let start_ms = standing.stalls.last_check_ms();
        (50..=limit_ms).step_by(50).find(|elapsed_ms| standing.check(seen, start_ms + elapsed_ms))
    }

    #[test]
    fn missed_heartbeats_and_brief_faults_cost_no_wait() {
        let mut standing = Standing::default();
        for _ in 0..10 {
            assert_eq!(observe(&mut standing, Observation { fault: Some(Fault::Links), ..DOWN }, 300), None);
            assert_eq!(observe(&mut standing, DOWN, 1_000), Some(50));
            assert_eq!(standing.unfit(), None);
            observe(&mut standing, UP, 1_000);
        }
    }

    #[test]
    fn wait_grows_with_relapses_and_is_forgotten_in_service() {
        let mut standing = Standing::default();
        let waits = [1_000, 1_000, 1_000, 1_000, 1_000, 1_000, PROBATION_MS + 100].map(|service_ms| {
            observe(&mut standing, UP, service_ms);
            observe(&mut standing, Observation { fault: Some(Fault::Clock), ..DOWN }, 1_000);
            assert_eq!(standing.unfit(), Some(Fault::Clock));
            observe(&mut standing, DOWN, 300_000).unwrap()
        });
        assert_eq!(waits, [1_000, 4_000, 16_000, 64_000, 256_000, 256_000, 1_000]);
    }

    #[test]
    fn node_that_keeps_stalling_waits_but_keeps_its_clients() {
        let mut standing = Standing::default();
        let waits = [(); 3].map(|()| {
            standing.check(UP, standing.stalls.last_check_ms() + 3_000);
            let wait_ms = observe(&mut standing, DOWN, 60_000).unwrap();
            assert_eq!(standing.unfit(), None);
            observe(&mut standing, UP, 1_000);
            wait_ms
        });
        assert_eq!(waits, [50, 4_050, 16_050]);
    }

    #[test]
    fn unfit_node_returns_only_with_its_store_and_a_leader_unless_it_is_needed() {
        let mut standing = Standing::default();
        let without_store = Observation { reaches_store: false, ..DOWN };
        observe(&mut standing, Observation { fault: Some(Fault::Store), ..without_store }, 1_000);
        assert_eq!(observe(&mut standing, without_store, 60_000), None);
        assert_eq!(observe(&mut standing, Observation { has_findings: false, ..DOWN }, 60_000), None);
        assert_eq!(observe(&mut standing, Observation { is_needed: true, ..without_store }, 1_000), Some(50));
    }
}
