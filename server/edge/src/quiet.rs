//! Pure. Decides which events a busy worker writes at once, so that quiet rooms do not pay for a busy one.
//!
//! Holding an event back saves a write only if more output follows it, which in a quiet room is rare. If quiet rooms are themselves a
//! noticeable part of the load, they all wait like the others, because a connection that is in several of them still saves writes.

use schema::timing::RateLimiter;

/// A room is quiet while it has at most one event in this time, on average.
const EVENT_INTERVAL_US: u64 = 200_000;
const EVENT_BURST: u64 = 4;
/// All quiet rooms of a worker may cause one write in this time, which takes about 2% of a core.
const WRITE_INTERVAL_US: u64 = 500;
const WRITE_BURST: u64 = 500;

/// A room's recent events.
#[derive(Debug, Default)]
pub struct EventRate(RateLimiter);

/// The recent writes for a worker's quiet rooms.
#[derive(Debug, Default)]
pub(crate) struct QuietRooms(RateLimiter);

impl QuietRooms {
    /// Records a room's new `events`, and returns whether to write them to its `connections` without a delay.
    pub fn admit(&mut self, room: &mut EventRate, events: u64, connections: u64, now_us: u64) -> bool {
        connections <= WRITE_BURST
            && stays_below(&mut room.0, events * EVENT_INTERVAL_US, EVENT_BURST * EVENT_INTERVAL_US, now_us)
            && stays_below(&mut self.0, connections * WRITE_INTERVAL_US, WRITE_BURST * WRITE_INTERVAL_US, now_us)
    }
}

/// Unlike `RateLimiter::take`, it also charges what it refuses, so that a demand above the rate gets nothing.
fn stays_below(limiter: &mut RateLimiter, cost_us: u64, capacity_us: u64, now_us: u64) -> bool {
    limiter.charge(cost_us, now_us);
    limiter.cap(2 * capacity_us, now_us);
    limiter.wait(capacity_us, now_us) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gives each room of two connections an event every so many milliseconds. Returns how many of each were admitted in the last 5 s of 10.
    fn admitted(intervals_ms: &[u64]) -> Vec<u64> {
        let mut quiet = QuietRooms::default();
        let mut rooms: Vec<(EventRate, u64)> = intervals_ms.iter().map(|_| Default::default()).collect();
        for now_ms in 0..10_000 {
            for (number, (rate, count)) in rooms.iter_mut().enumerate() {
                let is_due = (now_ms + number as u64).is_multiple_of(intervals_ms[number]);
                let is_admitted = is_due && quiet.admit(rate, 1, 2, now_ms * 1_000);
                *count += u64::from(is_admitted && now_ms >= 5_000);
            }
        }
        rooms.into_iter().map(|(_, count)| count).collect()
    }

    #[test]
    fn only_the_quiet_rooms_beside_a_busy_one_are_written_at_once() {
        assert_eq!(admitted(&[1, 100, 250, 1_000]), [0, 0, 20, 5]);
    }

    #[test]
    fn quiet_rooms_wait_if_they_are_the_load() {
        assert_eq!(admitted(&[250; 200]), [20; 200]);
        assert_eq!(admitted(&[250; 500]), [0; 500]);
    }
}
