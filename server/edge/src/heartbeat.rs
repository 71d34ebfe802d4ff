//! Pure. An I/O worker's clock and its timer wheel, which schedules deadline checks for connections.
//!
//! A timer only triggers a check; the connection's state decides which deadline applies and whether it has passed. Timers therefore need no
//! cancellation, and a connection that was active meanwhile is simply rescheduled.

/// Time in steps of 32 ms since the node started. The range lasts four years.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tick(pub u32);

impl Tick {
    pub(crate) const MS: u32 = 32;

    pub fn from_ms(ms: u64) -> Self {
        Self((ms / u64::from(Self::MS)) as u32)
    }
    /// The first tick that is no earlier than `ms` after this one.
    pub fn after_ms(self, ms: u32) -> Self {
        Self(self.0.saturating_add(ms.div_ceil(Self::MS)))
    }
}

/// Identifies the connection to check, by its slab index and generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timer {
    pub index: u32,
    pub generation: u16,
}

const SLOTS: u32 = 2048;

#[derive(Debug)]
pub(crate) struct Wheel {
    slots: Vec<Vec<Timer>>,
    /// All timers up to this tick have fired.
    fired_until: Tick,
    /// The earliest tick that has a timer. The worker asks for it before every sleep.
    next: Option<Tick>,
}

impl Wheel {
    pub fn new(now: Tick) -> Self {
        Self { slots: (0..SLOTS).map(|_| Vec::new()).collect(), fired_until: now, next: None }
    }

    /// Schedules a timer and returns when it fires: at `at`, or earlier if that is more than one revolution of the wheel away.
    pub fn set(&mut self, timer: Timer, at: Tick) -> Tick {
        let at = Tick(at.0.clamp(self.fired_until.0 + 1, self.fired_until.0 + SLOTS - 1));
        self.slots[(at.0 % SLOTS) as usize].push(timer);
        self.next = Some(self.next.map_or(at, |next| next.min(at)));
        at
    }

    /// Moves the timers that are due by `now` into `out`.
    pub fn due(&mut self, now: Tick, out: &mut Vec<Timer>) {
        let steps = now.0.saturating_sub(self.fired_until.0).min(SLOTS);
        for step in 1..=steps {
            let slot = std::mem::take(&mut self.slots[((self.fired_until.0 + step) % SLOTS) as usize]);
            out.extend(slot);
        }
        self.fired_until = self.fired_until.max(now);
        if self.next.is_some_and(|next| next <= now) {
            let mut ticks = (1..SLOTS).map(|step| Tick(self.fired_until.0 + step));
            self.next = ticks.find(|at| !self.slots[(at.0 % SLOTS) as usize].is_empty());
        }
    }

    /// The next tick at which something is due.
    pub fn next(&self) -> Option<Tick> {
        self.next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_fire_once_and_distant_ones_fire_early() {
        let mut wheel = Wheel::new(Tick(100));
        let timer = |index| Timer { index, generation: 0 };
        assert_eq!(wheel.set(timer(1), Tick(105)), Tick(105));
        assert_eq!(wheel.set(timer(2), Tick(90)), Tick(101));
        assert_eq!(wheel.set(timer(3), Tick(1_000_000)), Tick(100 + SLOTS - 1));
        let mut out = Vec::new();
        assert_eq!(wheel.next(), Some(Tick(101)));
        wheel.due(Tick(104), &mut out);
        assert_eq!(out, [timer(2)]);
        assert_eq!(wheel.next(), Some(Tick(105)));
        wheel.due(Tick(100_000), &mut out);
        assert_eq!(out, [timer(2), timer(1), timer(3)]);
        assert_eq!(wheel.next(), None);
    }
}
