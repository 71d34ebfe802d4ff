//! Pure. Decides when a silent connection gets a `heartbeat`, and how long it has to answer.
//!
//! Both times are rounded to the worker's sweeps, so that one wake-up serves hundreds of connections.

use super::heartbeat::Tick;

/// The default of `limits.heartbeat_ms`. It asks proxies to allow 60 s of silence.
const DEFAULT_HEARTBEAT_MS: u32 = 30_000;
const DEFAULT_IDLE_MS: u32 = 50_000;
const SWEEPS_PER_INTERVAL: u32 = 24;
/// About 2 s.
const SWEEP_TICKS_MAX: u32 = 64;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Sweeps {
    idle_ms: u32,
    answer_ms: u32,
    period_ticks: u32,
}

impl Sweeps {
    /// With the default `heartbeat_ms`, an idle connection is pinged after `DEFAULT_IDLE_MS`. A configured interval is used unchanged,
    /// because it may match a proxy's timeout.
    pub fn new(heartbeat_ms: u32) -> Self {
        let (idle_ms, answer_ms) = match heartbeat_ms {
            DEFAULT_HEARTBEAT_MS => (DEFAULT_IDLE_MS, 2 * DEFAULT_HEARTBEAT_MS - DEFAULT_IDLE_MS),
            _ => (heartbeat_ms, heartbeat_ms),
        };
        let period_ticks = (idle_ms / SWEEPS_PER_INTERVAL / Tick::MS).clamp(1, SWEEP_TICKS_MAX);
        Self { idle_ms, answer_ms, period_ticks }
    }

    /// The last sweep before the connection has been silent for too long.
    pub fn heartbeat_at(self, last_input: Tick) -> Tick {
        let latest = last_input.after_ms(self.idle_ms).0;
        Tick(latest - latest % self.period_ticks)
    }

    /// It counts from the heartbeat, so that a late worker does not shorten the client's time. It also makes up for an early heartbeat,
    /// so that no connection closes before two intervals of silence.
    pub fn answer_deadline(self, sent: Tick) -> Tick {
        let earliest = sent.after_ms(self.answer_ms).0 + self.period_ticks - 1;
        Tick(earliest.next_multiple_of(self.period_ticks))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use hubbub_config::limits::Limits;

    use super::*;

    /// The milliseconds from the last input to the heartbeat and to the close, at every position between two sweeps.
    fn delays(heartbeat_ms: u32) -> impl Iterator<Item = (u32, u32)> {
        let sweeps = Sweeps::new(heartbeat_ms);
        (0..2 * SWEEP_TICKS_MAX).map(move |input| {
            let sent = sweeps.heartbeat_at(Tick(input));
            ((sent.0 - input) * Tick::MS, (sweeps.answer_deadline(sent).0 - input) * Tick::MS)
        })
    }

    #[test]
    fn the_default_outlasts_a_proxy_timeout_of_a_minute_and_notices_a_dead_client_in_about_as_long() {
        for (heartbeat_ms, close_ms) in delays(Limits::default().heartbeat_ms) {
            assert!((48_000..=50_016).contains(&heartbeat_ms), "{heartbeat_ms}");
            assert!((60_000..=63_000).contains(&close_ms), "{close_ms}");
        }
    }

    #[test]
    fn a_configured_interval_bounds_the_silence_and_closes_after_two() {
        for interval_ms in [1, 1_000, 15_000, 29_999, 45_000, 600_000] {
            for (heartbeat_ms, close_ms) in delays(interval_ms) {
                assert!((1..interval_ms + Tick::MS).contains(&heartbeat_ms), "{heartbeat_ms} of {interval_ms}");
                assert!((2 * interval_ms..=interval_ms * 21 / 10 + 2 * Tick::MS).contains(&close_ms), "{close_ms} of {interval_ms}");
            }
        }
    }

    #[test]
    fn a_late_heartbeat_leaves_the_whole_time_to_answer() {
        let late = Tick::from_ms(90_000);
        assert!(Sweeps::new(DEFAULT_HEARTBEAT_MS).answer_deadline(late) >= late.after_ms(10_000));
    }

    #[test]
    fn all_connections_share_a_few_sweeps() {
        let sweeps = Sweeps::new(DEFAULT_HEARTBEAT_MS);
        let times: BTreeSet<Tick> = (0..DEFAULT_IDLE_MS / Tick::MS).map(|input| sweeps.heartbeat_at(Tick(input))).collect();
        assert_eq!(times.len(), 25);
    }
}
