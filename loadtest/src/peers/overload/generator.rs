//! Offers posts on a schedule, whatever the server does. Clients retry and page as the SDKs do, and give up on a post that they could not
//! send within a second.

use std::time::Duration;

use anyhow::Result;

use crate::counting::adapter::Adapter;
use crate::counting::{Arrival, Clients, Counts, IN_FLIGHT_MAX, Policy, WINDOW, now_us};
use crate::peers::{Layout, schedule};

pub(super) const SLICE_US: u64 = 250_000;
const WARM_UP_SECONDS: f64 = 2.0;
/// Up to this rate, a timer sends each post on time. Above it, the timer would cost more than it adds to the precision.
const EXACT_RATE_MAX: f64 = 10_000.0;

pub(super) struct Generator {
    clients: Clients,
    /// How often any client was told to catch up from history.
    pub behind: u64,
}

impl Generator {
    pub fn connect(adapter: Adapter, layout: Layout) -> Result<Self> {
        let mut clients = Clients::new(adapter)?;
        clients.ledger.policy = Policy::Recover;
        // One member posts for the whole room, so it gets the windows of all.
        clients.ledger.retry_window = WINDOW.min(layout.members * IN_FLIGHT_MAX);
        clients.join(0..layout.connections())?;
        Ok(Self { clients, behind: 0 })
    }

    /// Posts once to each room, because the first post of a room loads it.
    pub fn warm_up(&mut self) -> Result<()> {
        let rooms = self.clients.ledger.rooms.len();
        let rate = rooms as f64 / WARM_UP_SECONDS;
        self.play(&schedule::poisson(0, rooms, rate, rooms), rate, WARM_UP_SECONDS, |_| false)?;
        self.finish().map(drop)
    }

    /// Offers posts for `seconds`, or until `should_stop` holds for a slice of that time. Returns what happened in each slice. Posts may
    /// still be pending afterwards.
    pub fn offer(&mut self, rate: f64, seconds: f64, should_stop: impl FnMut(&Counts) -> bool) -> Result<Vec<Counts>> {
        let schedule = schedule::independent(rate as u64, self.clients.ledger.rooms.len(), rate, (rate * seconds) as usize);
        self.play(&schedule, rate, seconds, should_stop)
    }

    fn play(
        &mut self,
        mut pending: &[Arrival],
        rate: f64,
        seconds: f64,
        mut should_stop: impl FnMut(&Counts) -> bool,
    ) -> Result<Vec<Counts>> {
        let duration_us = (seconds * 1e6) as u64;
        let start_us = now_us();
        let elapsed = || Duration::from_micros(now_us() - start_us);
        let mut slices = Vec::new();
        for number in 1..=duration_us.div_ceil(SLICE_US) {
            let end = Duration::from_micros(duration_us.min(number * SLICE_US));
            // The slice ends on time even if the generator is behind, because the rates are its counts divided by that time.
            while elapsed() < end {
                let now = elapsed();
                let (due, later) = pending.split_at(pending.iter().take_while(|arrival| arrival.at <= now).count());
                pending = later;
                self.clients.post_together(start_us, due)?;
                let delay = pending.first().map_or(end, |next| next.at.min(end)).saturating_sub(elapsed());
                let is_exact = rate <= EXACT_RATE_MAX || delay.is_zero();
                self.clients.read_all(if is_exact { delay } else { Duration::from_millis(1) })?;
            }
            let slice = self.clients.take_counts();
            self.behind += slice.behind;
            let is_last = should_stop(&slice);
            slices.push(slice);
            if is_last {
                break;
            }
        }
        Ok(slices)
    }

    /// Waits for the pending posts, and checks that every member has exactly the acknowledged ones.
    pub fn finish(&mut self) -> Result<Counts> {
        let counts = self.clients.finish()?;
        self.behind += counts.behind;
        Ok(counts)
    }

    pub fn acknowledged(&self) -> u64 {
        self.clients.ledger.rooms.iter().map(|room| room.acknowledged.count).sum()
    }
}
