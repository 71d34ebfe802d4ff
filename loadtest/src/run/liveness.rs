//! Pure. Notices a silent connection as the SDK does: it pings after 1.7 heartbeat intervals without input, and gives up at about two.

const PROBE_TIMEOUT_MIN_US: u64 = 4_000_000;
/// Checks fall on whole seconds, so that idle connections share their wake-ups.
const RESOLUTION_US: u64 = 1_000_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Liveness {
    interval_ms: u32,
    /// Whether the server sends no heartbeats and expects pings instead.
    pub must_ping: bool,
    is_probing: bool,
    /// The time of the last input, or of the probe.
    since_us: u64,
}

impl Liveness {
    /// `on_input` must follow.
    pub fn new(interval_ms: u32, must_ping: bool) -> Self {
        Self { interval_ms, must_ping, ..Self::default() }
    }

    pub(crate) fn on_input(&mut self, now_us: u64) {
        self.is_probing = false;
        self.since_us = now_us;
    }

    /// Returns whether to ping now, or `None` if the connection is dead.
    pub fn check(&mut self, now_us: u64) -> Option<bool> {
        if now_us < self.deadline_us() {
            return Some(self.must_ping);
        }
        self.since_us = now_us;
        if std::mem::replace(&mut self.is_probing, true) { None } else { Some(true) }
    }

    /// `random`, from 0 to 1, keeps clients that connected together from pinging together.
    pub(crate) fn next_check_us(&self, now_us: u64, random: f64) -> u64 {
        let ping_us = if self.must_ping { now_us + self.intervals_us(0.7 + 0.25 * random) } else { u64::MAX };
        ping_us.min(self.deadline_us())
    }

    fn deadline_us(&self) -> u64 {
        let wait_us = if self.is_probing { self.intervals_us(0.3).max(PROBE_TIMEOUT_MIN_US) } else { self.intervals_us(1.7) };
        (self.since_us + wait_us).next_multiple_of(RESOLUTION_US)
    }

    fn intervals_us(&self, count: f64) -> u64 {
        (f64::from(self.interval_ms) * 1000.0 * count) as u64
    }
}
