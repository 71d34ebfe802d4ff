//! Pure. Asserts the invariants of a slot's owner in debug builds. A failure shows only numbers, never a block's content.

use super::{Core, Effect, Mode};

impl Core {
    /// Must hold after every input. `effects` are the ones that the input produced.
    pub(super) fn assert_invariants(&self, effects: &[Effect]) {
        if !cfg!(debug_assertions) {
            return;
        }
        let head = self.head;
        if let Some(in_flight) = &self.in_flight {
            assert_eq!(self.mode, Mode::Serving, "only a served slot appends");
            assert_eq!(in_flight.append.epoch, self.epoch, "an append carries its activation's epoch");
            assert_eq!(in_flight.append.head, head, "an append writes the block after the head");
        }
        if self.mode == Mode::Serving {
            assert!(self.watermark <= head, "the watermark {} is above the head {head}", self.watermark);
            assert!(self.acknowledged <= head, "block {} was acknowledged, but the head is {head}", self.acknowledged);
        }
        match (self.tail.front(), self.tail.back()) {
            (Some((first, ..)), Some((last, ..))) => {
                assert_eq!(*last, head, "the tail ends at the head");
                assert_eq!(first + self.tail.len() as u64, head + 1, "the tail's blocks are contiguous");
            }
            _ => assert_eq!((self.tail_events, self.tail_bytes), (0, 0), "an empty tail blocks no append"),
        }
        let appends = effects.iter().filter(|effect| matches!(effect, Effect::Append { .. }));
        assert!(appends.count() <= 1, "one append is in flight at a time");
        effects.iter().for_each(|effect| self.assert_effect(effect));
    }

    fn assert_effect(&self, effect: &Effect) {
        match effect {
            Effect::Append { append, .. } => {
                let is_in_flight = self.in_flight.as_ref().is_some_and(|in_flight| in_flight.append == *append);
                assert!(is_in_flight, "every attempt sends the append in flight unchanged");
            }
            Effect::Applied { block, .. } => assert_eq!(*block, self.head, "only the journal's newest block is applied"),
            Effect::Serving { watermark, tail } => {
                let replayed = tail.last().map_or(*watermark, |(block, _)| *block);
                assert_eq!(replayed, self.head, "a slot serves only after it has replayed up to the fenced head");
            }
            Effect::Fence { epoch } => assert_eq!(*epoch, self.epoch, "an activation fences only with its own epoch"),
            Effect::Stopped(_) => assert_eq!(self.mode, Mode::Stopped, "a stopped activation takes no more input"),
            Effect::ReadWatermark | Effect::ReadTail { .. } | Effect::Retry(_) => {}
        }
    }
}
