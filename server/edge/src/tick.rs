//! Pure. Paces the writes of one busy room, so that their number per connection is bounded at any message rate.
//!
//! A room may be written `BURST` times without delay, and then once per tick. A room that stays below one write per tick is never delayed.

use schema::timing::RateLimiter;

/// A room with fewer connections on the worker is never delayed.
pub const CONNECTIONS_MIN: usize = 32;
/// About twice the cost of a socket write, so that one room uses at most about half of its worker's time.
const MICROS_PER_CONNECTION: u64 = 16;
/// From this many connections, a tick is long enough that the room's writes are not held back as well.
pub const LARGE_ROOM: usize = 2_048;
const BURST: u64 = 4;

/// The time between two writes of a busy room with this many connections, or `None` if the room is not paced.
pub fn tick_ms(connections: usize, tick_ms_max: u32) -> Option<u64> {
    let tick_ms = (connections as u64 * MICROS_PER_CONNECTION / 1_000).max(1).min(tick_ms_max.into());
    (connections >= CONNECTIONS_MIN && tick_ms > 0).then_some(tick_ms)
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Pace(RateLimiter);

impl Pace {
    /// The earliest time of the next write.
    pub(crate) fn next_write_ms(self, tick_ms: u64) -> u64 {
        self.0.idle_at().saturating_sub((BURST - 1) * tick_ms)
    }

    /// A write ahead of its time, because too much was waiting, does not delay the next one further.
    pub fn record_write(&mut self, now_ms: u64, tick_ms: u64) {
        self.0.charge(tick_ms, now_ms);
        self.0.cap(BURST * tick_ms, now_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of the writes for messages that arrive every `every_ms` for ten seconds.
    fn writes(every_ms: u64, tick_ms: u64) -> Vec<u64> {
        let (mut pace, mut is_waiting, mut writes) = (Pace::default(), false, Vec::new());
        for now_ms in 0..10_000 {
            is_waiting |= now_ms % every_ms == 0;
            if is_waiting && pace.next_write_ms(tick_ms) <= now_ms {
                pace.record_write(now_ms, tick_ms);
                writes.push(now_ms);
                is_waiting = false;
            }
        }
        writes
    }

    #[test]
    fn quiet_room_is_never_delayed() {
        assert!(writes(250, 250).into_iter().eq((0..10_000).step_by(250)));
    }

    #[test]
    fn busy_room_is_written_once_per_tick_at_any_rate() {
        for every_ms in [1, 20, 100] {
            assert_eq!(writes(every_ms, 250).len() as u64, 40 + BURST - 1);
        }
    }

    #[test]
    fn tick_grows_with_the_room_up_to_the_limit() {
        assert_eq!([31, 32, 5_000, 100_000].map(|connections| tick_ms(connections, 250)), [None, Some(1), Some(80), Some(250)]);
        assert_eq!(tick_ms(5_000, 0), None);
    }
}
