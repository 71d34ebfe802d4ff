//! Health checks of this node's clock and runtime, and of the background work on its journals.

use schema::SlotId;

use super::Node;
use crate::clock::CheckedClock;
use crate::journal::Tail;
use crate::limits::overload::TARGET_DELAY_MS;

impl Node {
    pub fn clock(&self) -> &CheckedClock {
        &self.services.env.clock
    }

    pub fn check_delay(&self) -> Result<(), String> {
        let delay_ms = self.services.env.peers.recovery.delay_ms();
        if delay_ms < u64::from(TARGET_DELAY_MS) {
            Ok(())
        } else {
            Err(format!("tasks wait {delay_ms} ms for the CPU; add cores or nodes"))
        }
    }

    /// Fails while the events of a served slot cannot be written to history.
    pub fn check_projection(&self) -> Result<(), String> {
        self.check_slots(|tail| tail.projection_failure.get())
    }

    /// Fails while the journal of a served slot cannot be trimmed.
    pub fn check_trim(&self) -> Result<(), String> {
        self.check_slots(|tail| tail.trim_failure.get())
    }

    /// Fails for good once a slot is halted because the store has lost acknowledged events.
    pub fn check_journals(&self) -> Result<(), String> {
        self.tails().as_slice().iter().find_map(|tail| tail.halt.get().cloned()).map_or(Ok(()), Err)
    }

    fn check_slots(&self, failure: fn(&Tail) -> Option<store::Error>) -> Result<(), String> {
        let reader = self.reader();
        let served = (0..self.env().ring.slots()).map(SlotId).filter(|slot| reader.is_serving(*slot));
        let mut failed = served.filter_map(|slot| Some((slot.0, failure(self.tails().slot(slot))?)));
        match (failed.next(), failed.count()) {
            (None, _) => Ok(()),
            (Some((slot, error)), 0) => Err(format!("failing for slot {slot}: {error}")),
            (Some((slot, error)), more) => Err(format!("failing for slot {slot} and {more} more: {error}")),
        }
    }
}
