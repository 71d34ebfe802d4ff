//! Pure. Counts deliveries for the latency histogram. A delivery is one room event for one connection.

/// Deliveries that are timed together, by the oldest of their events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Deliveries {
    pub count: usize,
    /// When a room accepted the oldest event, in Unix milliseconds.
    pub accepted_ms: u64,
}

impl Deliveries {
    pub const NONE: Self = Self { count: 0, accepted_ms: u64::MAX };

    pub fn merge(self, other: Self) -> Self {
        Self { count: self.count + other.count, accepted_ms: self.accepted_ms.min(other.accepted_ms) }
    }
}

/// The deliveries that were written in one iteration.
#[derive(Debug, Default)]
pub(crate) struct WrittenDeliveries(Vec<Deliveries>);

impl WrittenDeliveries {
    /// Neighbours of one age share an entry, as the held writes of a room's members do.
    pub fn add(&mut self, deliveries: Deliveries) {
        match self.0.last_mut() {
            Some(last) if last.accepted_ms == deliveries.accepted_ms => last.count += deliveries.count,
            _ if deliveries.count == 0 => {}
            _ => self.0.push(deliveries),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn drain(&mut self) -> impl Iterator<Item = Deliveries> {
        self.0.drain(..)
    }
}
