//! Pure. Detects jumps of the wall clock by comparing it with a monotonic clock, and decides how long to distrust them.

/// A step of up to this size, such as an NTP correction, is accepted at once.
pub const TOLERANCE_MS: u64 = 5 * 60_000;
/// A jump that lasts this long is accepted, because a suspended machine cannot be told from a wrong clock.
pub const HOLD_MS: u64 = 30 * 60_000;

/// How this node's clock compares with those of the other nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Verdict {
    /// The majority has the same time, compared just now.
    Agrees,
    /// The majority has another time.
    Disagrees,
    /// The node has peers, and its first comparison is outstanding.
    Pending,
    /// There is nothing to compare with.
    #[default]
    Unknown,
}

/// Why irreversible work does not follow the wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// The work follows the time from before a forward jump.
    Jumped,
    /// The work is stopped by [`Verdict::Disagrees`].
    Disputed,
    /// The work is stopped by [`Verdict::Pending`].
    Unconfirmed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// The wall clock, less any forward jump that has not been accepted.
    pub steady_ms: u64,
    pub hold: Option<Hold>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Jump {
    /// The offset at `since_ms`.
    offset_ms: i64,
    /// The offset at the last reading. It differs after a further jump, whose hold starts when this one's ends.
    latest_offset_ms: i64,
    /// The uptime from which [`HOLD_MS`] counts.
    since_ms: u64,
}

/// An offset is the wall clock minus the uptime. The uptime must never decrease.
#[derive(Debug)]
pub struct JumpCheck {
    accepted_offset_ms: i64,
    /// A backward jump holds nothing. It is tracked so that the clock's return is not taken for a forward jump.
    jump: Option<Jump>,
    verdict: Verdict,
}

impl JumpCheck {
    /// The time at start-up is accepted, because it cannot be told from downtime.
    pub fn new(wall_ms: u64, uptime_ms: u64) -> Self {
        Self { accepted_offset_ms: offset(wall_ms, uptime_ms), jump: None, verdict: Verdict::Unknown }
    }

    pub fn read(&mut self, wall_ms: u64, uptime_ms: u64) -> Reading {
        self.track(offset(wall_ms, uptime_ms), uptime_ms);
        let steady_ms = wall_ms.min(uptime_ms.saturating_add_signed(self.accepted_offset_ms));
        let hold = match self.verdict {
            Verdict::Disagrees => Some(Hold::Disputed),
            Verdict::Pending => Some(Hold::Unconfirmed),
            Verdict::Agrees | Verdict::Unknown => (steady_ms < wall_ms).then_some(Hold::Jumped),
        };
        Reading { steady_ms, hold }
    }

    pub fn set_verdict(&mut self, verdict: Verdict, wall_ms: u64, uptime_ms: u64) {
        let offset_ms = offset(wall_ms, uptime_ms);
        // A jump that is new at this call may have followed the comparison.
        if verdict == Verdict::Agrees && self.jump.is_some_and(|jump| is_near(jump.latest_offset_ms, offset_ms)) {
            self.accept(offset_ms);
        }
        self.verdict = verdict;
    }

    /// Whether, at the last reading, nothing suggested that the clock is behind.
    pub fn may_rewind(&self) -> bool {
        let is_behind = self.jump.is_some_and(|jump| jump.latest_offset_ms < self.accepted_offset_ms);
        !is_behind && matches!(self.verdict, Verdict::Agrees | Verdict::Unknown)
    }

    fn track(&mut self, offset_ms: i64, uptime_ms: u64) {
        if self.verdict == Verdict::Disagrees {
            self.jump = None;
        }
        if let Some(jump) = self.jump.filter(|jump| uptime_ms >= jump.since_ms + HOLD_MS) {
            self.accept(jump.offset_ms.min(offset_ms));
        }
        if is_near(self.accepted_offset_ms, offset_ms) {
            self.accept(offset_ms);
        } else {
            let jump = self.jump.get_or_insert(Jump { offset_ms, latest_offset_ms: offset_ms, since_ms: uptime_ms });
            jump.latest_offset_ms = offset_ms;
        }
    }

    fn accept(&mut self, offset_ms: i64) {
        self.accepted_offset_ms = offset_ms;
        self.jump = None;
    }
}

fn offset(wall_ms: u64, uptime_ms: u64) -> i64 {
    wall_ms as i64 - uptime_ms as i64
}

fn is_near(one_ms: i64, other_ms: i64) -> bool {
    one_ms.abs_diff(other_ms) <= TOLERANCE_MS
}
