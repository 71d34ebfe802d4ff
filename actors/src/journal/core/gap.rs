//! Pure. The minimum gap between a slot's appends, during which events collect in the open block. The caller keeps the time.
//!
//! A gap delays only the building of a block. Retries, takeovers and stops ignore it, and it ends with its activation.

use schema::{UserId, limits};
use uuid::Uuid;

use super::append::BLOCK_PAYLOAD_BYTES_MAX;
use super::{Core, Effect};

#[derive(Debug)]
pub(super) struct Gap {
    /// The append that started it.
    batch: Uuid,
    /// The author of all events in that append, if there is only one.
    sole_author: Option<UserId>,
}

impl Core {
    /// Holds the next append back until [`Self::end_gap`] names the batch that is now in flight. Call it once for a new append.
    pub fn start_gap(&mut self) {
        let in_flight = self.in_flight.as_ref().expect("a gap starts with an append");
        let author = in_flight.events[0].user;
        let is_sole_author = in_flight.events.iter().all(|event| event.user == author);
        self.gap = Some(Gap { batch: in_flight.append.batch, sole_author: is_sole_author.then_some(author) });
    }

    /// Does nothing if another append or activation has followed `batch`. The only possible effect is a new append.
    pub fn end_gap(&mut self, batch: Uuid, effects: &mut Vec<Effect>) {
        let earlier = effects.len();
        self.gap.take_if(|gap| gap.batch == batch);
        self.append_next(effects);
        self.assert_invariants(&effects[earlier..]);
    }

    /// Waiting cannot add to a full block. Nor can it help a lone user, such as a bot that awaits each acknowledgement, whom it would
    /// limit to one request per gap.
    pub(super) fn waits_for_gap(&self) -> bool {
        let Some(gap) = &self.gap else { return false };
        let is_full = self.open.fills(limits::BLOCK_EVENTS_MAX, BLOCK_PAYLOAD_BYTES_MAX);
        !is_full && !gap.sole_author.is_some_and(|author| self.open.is_all_by(author))
    }
}
