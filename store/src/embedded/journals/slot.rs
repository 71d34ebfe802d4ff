//! Pure. One slot's journal in memory: its ledger, and where its blocks are.
//!
//! Invariant: the older retained blocks are in the tables, and the rest, up to the head, are in the log.
//!
//! Invariant: the tables' head and segment rows describe the ledger exactly up to `saved_head`. Recovery replays later blocks from the log,
//! so a slot must be saved before any of its blocks leaves the log.

use std::collections::VecDeque;

use schema::SlotId;

use crate::embedded::layout::{self, StoredHead};
use crate::embedded::log::Location;
use crate::ledger::Ledger;

/// A key and a value of the journal keyspace.
pub type Row = (Vec<u8>, Vec<u8>);

#[derive(Clone, Default)]
pub struct Slot {
    pub ledger: Ledger,
    pub saved_head: u64,
    /// The last location is the head's.
    pub logged: VecDeque<Location>,
}

impl Slot {
    /// The first block in the log; `head + 1` if there is none.
    pub(crate) fn first_logged(&self) -> u64 {
        self.ledger.head() + 1 - self.logged.len() as u64
    }

    /// The rows of the head, and of the segments that start above block `after`.
    pub(crate) fn ledger_rows(&self, id: SlotId, after: u64) -> impl Iterator<Item = Row> + use<'_> {
        let Self { ledger, .. } = self;
        let segments = ledger.segments().iter().filter(move |segment| segment.first > after).map(move |segment| {
            let key = layout::segment_key(id, segment.first);
            (key.to_vec(), layout::encode_number(&key, segment.opened_at))
        });
        let key = layout::slot_key(id);
        let head = StoredHead { epoch: ledger.epoch(), head: ledger.head(), last_batch: ledger.last_batch() };
        segments.chain([(key.to_vec(), layout::encode_head(&key, &head))])
    }

    /// Returns the rows that bring the tables up to date. The caller must commit them, after the log has the head.
    pub fn save(&mut self, id: SlotId) -> impl Iterator<Item = Row> + use<'_> {
        let after = std::mem::replace(&mut self.saved_head, self.ledger.head());
        self.ledger_rows(id, after)
    }
}
