//! Timers for periodic background work. They share one phase, so an idle node wakes once for everything that is due.
//!
//! Periods should be multiples of one another, such as 250 ms, 1 s and 10 s. Until [`align`] is called these are ordinary timers, which
//! keeps tests on a paused clock deterministic.

use std::sync::OnceLock;
use std::time::Duration;

use ractor::{ActorRef, Message};
use tokio::time::{Instant, Interval, MissedTickBehavior, Sleep};

/// `send_to` spreads actors over at least this many groups, at most this far apart. More groups would cost more wake-ups and commits, and
/// fewer would delay requests behind larger groups.
const GROUPS_MIN: u32 = 20;
const GROUP_INTERVAL_MAX: Duration = Duration::from_millis(250);

static ORIGIN: OnceLock<Instant> = OnceLock::new();

/// Aligns all later timers of this module, for the rest of the process's life.
pub fn align() {
    ORIGIN.get_or_init(Instant::now);
}

/// Returns the time of the next tick, which is at most `period` away.
pub fn next(period: Duration) -> Instant {
    latest(period) + period
}

/// Sleeps until the next tick. That may be at once, so this is not suitable for a back-off.
pub fn sleep(period: Duration) -> Sleep {
    tokio::time::sleep_until(next(period))
}

/// Returns an interval whose first tick is immediate. It skips missed ticks.
pub fn interval(period: Duration) -> Interval {
    let mut ticks = tokio::time::interval_at(latest(period), period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

/// Sends the actor a message every `period`, until it stops. Actors that start at about the same time tick together, so they share one
/// wake-up and their writes share one commit. The first tick may be slightly early, but never late.
pub(crate) fn send_to<M: Message>(actor: ActorRef<M>, period: Duration, message: fn() -> M) {
    let mut ticks = tokio::time::interval_at(latest(GROUP_INTERVAL_MAX.min(period / GROUPS_MIN)) + period, period);
    tokio::spawn(async move {
        loop {
            ticks.tick().await;
            if actor.cast(message()).is_err() {
                return;
            }
        }
    });
}

fn latest(period: Duration) -> Instant {
    let now = Instant::now();
    ORIGIN.get().map_or(now, |origin| round_down(now, *origin, period))
}

fn round_down(now: Instant, origin: Instant, period: Duration) -> Instant {
    let excess_ns = now.duration_since(origin).as_nanos().checked_rem(period.as_nanos()).unwrap_or(0);
    now - Duration::from_nanos(excess_ns as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_round_down_to_a_multiple_of_the_period() {
        let origin = Instant::now();
        let rounded_ms = |now_ms, period_ms| {
            (round_down(origin + Duration::from_millis(now_ms), origin, Duration::from_millis(period_ms)) - origin).as_millis()
        };
        assert_eq!([0, 999, 1_000, 7_300].map(|now_ms| rounded_ms(now_ms, 1_000)), [0, 0, 1_000, 7_000]);
        assert_eq!([rounded_ms(7_300, 250), rounded_ms(7_300, 0)], [7_250, 7_300]);
    }
}
