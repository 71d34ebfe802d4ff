//! The invariants, one per file. A failed check returns the invariant's name and a description.

use std::fmt;

use schema::record::HistoryRow;
use schema::{Event, EventBody};
use store::records::decode;
use store::sim::SimCore;

pub mod acked;
pub mod agreement;
pub mod cmid_once;
pub mod erased;
pub mod fences;
pub mod healed;
pub mod lists;
pub mod order;
pub mod owners;
pub mod pages;
pub mod phantoms;
pub mod seqs;
pub mod subscribers;
pub mod trimmed;
pub mod watermark;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub invariant: &'static str,
    pub details: String,
}

pub type Check = Result<(), Violation>;

pub fn violation(invariant: &'static str, details: impl Into<String>) -> Check {
    Err(Violation { invariant, details: details.into() })
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invariant `{}` is violated: {}", self.invariant, self.details)
    }
}

fn history_row(core: &SimCore, event: &Event) -> Option<Event> {
    core.get(&HistoryRow::key_of(event.room, event.seq)).map(|row| decode::<HistoryRow>(&row).expect("a history row").0)
}

/// Whether history holds the event, intact or erased.
fn in_history(core: &SimCore, event: &Event) -> bool {
    history_row(core, event).is_some_and(|row| row.cmid == event.cmid || row.body == EventBody::Erased)
}
