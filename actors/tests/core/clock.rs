//! The checked clock: which steps it accepts, how long it holds, and what the cluster's verdict changes.

use actors::clock::{HOLD_MS, Hold, JumpCheck, TOLERANCE_MS, Verdict};

const START: u64 = 1_800_000_000_000;
const JUMP: i64 = 40 * 86_400_000;
const HELD: (i64, Option<Hold>) = (0, Some(Hold::Jumped));

struct Machine {
    check: JumpCheck,
    uptime_ms: u64,
    /// The wall clock minus the true time.
    error_ms: i64,
}

impl Machine {
    fn start(error_ms: i64) -> Self {
        Self { check: JumpCheck::new(START.saturating_add_signed(error_ms), 0), uptime_ms: 0, error_ms }
    }
    fn wall_ms(&self) -> u64 {
        (START + self.uptime_ms).saturating_add_signed(self.error_ms)
    }
    /// Lets time pass. Returns the error of the steady time, and the hold.
    fn wait(&mut self, ms: u64) -> (i64, Option<Hold>) {
        self.uptime_ms += ms;
        let reading = self.check.read(self.wall_ms(), self.uptime_ms);
        (reading.steady_ms as i64 - (START + self.uptime_ms) as i64, reading.hold)
    }
    fn set_error(&mut self, error_ms: i64) -> (i64, Option<Hold>) {
        self.error_ms = error_ms;
        self.wait(0)
    }
    fn compare(&mut self, verdict: Verdict) -> (i64, Option<Hold>) {
        self.check.set_verdict(verdict, self.wall_ms(), self.uptime_ms);
        self.wait(0)
    }
}

#[test]
fn downtime_and_small_steps_hold_nothing() {
    assert_eq!(Machine::start(JUMP).wait(1_000), (JUMP, None));
    let mut machine = Machine::start(0);
    for error_ms in [1, 2, 1, 0, -1].map(|steps| steps * TOLERANCE_MS as i64) {
        assert_eq!(machine.set_error(error_ms), (error_ms, None));
    }
}

#[test]
fn forward_jump_is_ignored_until_the_clock_returns() {
    let mut machine = Machine::start(0);
    assert_eq!(machine.set_error(JUMP), HELD);
    assert_eq!(machine.wait(HOLD_MS - 1), HELD);
    assert_eq!(machine.set_error(20), (20, None));
}

#[test]
fn each_jump_is_accepted_after_its_own_hold() {
    let mut machine = Machine::start(0);
    machine.set_error(JUMP);
    machine.wait(HOLD_MS - 1);
    assert_eq!(machine.set_error(2 * JUMP), HELD);
    assert_eq!(machine.wait(1), (JUMP, Some(Hold::Jumped)));
    assert_eq!(machine.wait(HOLD_MS - 1), (JUMP, Some(Hold::Jumped)));
    assert_eq!(machine.wait(1), (2 * JUMP, None));
}

#[test]
fn backward_jump_and_its_return_hold_nothing() {
    let mut machine = Machine::start(0);
    assert_eq!(machine.set_error(-JUMP), (-JUMP, None));
    machine.wait(60_000);
    assert!(!machine.check.may_rewind());
    assert_eq!(machine.set_error(0), (0, None));
    assert!(machine.check.may_rewind());
}

#[test]
fn disagreement_holds_for_as_long_as_it_lasts() {
    let mut started_wrong = Machine::start(JUMP);
    assert_eq!(started_wrong.compare(Verdict::Pending).1, Some(Hold::Unconfirmed));
    started_wrong.compare(Verdict::Disagrees);
    assert_eq!(started_wrong.wait(10 * HOLD_MS).1, Some(Hold::Disputed));
    assert!(!started_wrong.check.may_rewind());
    started_wrong.set_error(0);
    assert_eq!(started_wrong.compare(Verdict::Agrees), (0, None));

    let mut jumped = Machine::start(0);
    jumped.set_error(JUMP);
    jumped.compare(Verdict::Disagrees);
    assert_eq!(jumped.wait(10 * HOLD_MS), (0, Some(Hold::Disputed)));
    assert_eq!(jumped.compare(Verdict::Unknown), HELD);
}

#[test]
fn agreement_ends_a_hold_only_if_it_follows_the_jump() {
    let mut machine = Machine::start(0);
    machine.compare(Verdict::Agrees);
    assert_eq!(machine.set_error(JUMP), HELD);
    machine.error_ms = 2 * JUMP;
    assert_eq!(machine.compare(Verdict::Agrees), HELD);
    assert_eq!(machine.compare(Verdict::Agrees), (2 * JUMP, None));
}
