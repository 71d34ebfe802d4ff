//! Limits each user's signals by number and size, apart from the user's other events.

use hubbub_config::limits::Limits;
use schema::UserId;

use crate::users::Users;

/// A signal costs one token for each started block of this size, because every member's connection receives it.
const TOKEN_BYTES: usize = 256;

#[derive(Debug)]
pub(crate) struct SignalLimit {
    by_size: Users,
    /// Up to 0.5.0, signals of any size passed at the rate of events. They still do, so the largest one fits whatever the setting.
    by_count: Users,
}

impl SignalLimit {
    pub(crate) fn new(limits: &Limits) -> Self {
        let tokens_per_second = limits.user_signals_per_second;
        let by_size = Users::new(&Limits {
            user_events_per_minute: tokens_per_second.saturating_mul(60),
            user_events_burst: tokens_per_second.saturating_mul(2),
            ..Limits::default()
        });
        Self { by_size, by_count: Users::new(limits) }
    }

    /// Admits a signal of `bytes`, or returns the retry delay in milliseconds.
    pub(crate) fn admit(&self, user: UserId, bytes: usize, now_ms: u64) -> Result<(), u32> {
        let tokens = bytes.div_ceil(TOKEN_BYTES).max(1) as u64;
        let Err(wait_ms) = self.by_size.admit_tokens(user, None, tokens, now_ms) else { return Ok(()) };
        self.by_count.admit(user, None, now_ms).map_err(|other_wait_ms| wait_ms.min(other_wait_ms))
    }
}

#[cfg(test)]
mod tests {
    use schema::limits::SIGNAL_BYTES_MAX;

    use super::*;

    /// How many of `count` signals pass, if one is sent every `every_ms`.
    fn admitted(tokens_per_second: u32, bytes: usize, count: u64, every_ms: u64) -> usize {
        let limit = SignalLimit::new(&Limits { user_signals_per_second: tokens_per_second, ..Limits::default() });
        (0..count).filter(|number| limit.admit(UserId::default(), bytes, number * every_ms).is_ok()).count()
    }

    #[test]
    fn a_signal_costs_a_token_for_each_started_block() {
        let bursts = [0, 256, 257, SIGNAL_BYTES_MAX].map(|bytes| admitted(30, bytes, 100, 0));
        assert_eq!(bursts, [60 + 20, 60 + 20, 30 + 20, 3 + 20]);
    }

    #[test]
    fn twenty_small_signals_a_second_pass_but_only_four_large_ones() {
        assert_eq!(admitted(30, 256, 2_000, 50), 2_000);
        assert!((380..430).contains(&admitted(30, SIGNAL_BYTES_MAX, 2_000, 50)));
    }

    #[test]
    fn the_largest_signals_pass_at_the_rate_of_events_whatever_the_setting() {
        assert_eq!(admitted(1, SIGNAL_BYTES_MAX, 100, 0), 20);
        assert_eq!(admitted(1, SIGNAL_BYTES_MAX, 100, 500), 100);
    }
}
