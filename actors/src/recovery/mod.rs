//! Rebuilds projected rows after the store has lost or damaged some: those of one room (`repair`), or of a store that went back in time
//! (`resume`).

mod repair;
mod resume;

use schema::block::Block;
use schema::record::{MentionRow, Table};
use schema::{Event, SlotId};
use store::{Error, Journal, Write};

use crate::journal::core::READ_BLOCKS;
use crate::projector::{newest_only, rows};

pub use repair::RepairReport;
pub(crate) use repair::{Repair, StoredRoom};
pub use resume::{ResumeOptions, ResumeWork, Resumed, Resumption};

/// The annotations, mentions and request keys of one room's `events`, except for messages below the floor.
fn message_rows(events: &[Event], floor: u64) -> Vec<Write> {
    let mut writes = Vec::new();
    for event in events.iter().filter(|event| event.body.target().unwrap_or(event.seq) > floor) {
        rows(event, &mut writes);
    }
    writes.retain(|write| matches!(write.key.table, Table::Annotations | Table::Mentions | Table::RequestKeys));
    writes.retain(|write| !MentionRow::is_legacy_key(&write.key));
    newest_only(writes)
}

/// Returns the events of the next blocks and advances `from`, or returns `None` at the journal's end. It skips missing blocks, and
/// fails with `Corrupt` if the next block is unreadable.
async fn journal_events(journal: &dyn Journal, slot: SlotId, from: &mut u64) -> Result<Option<Vec<Event>>, Error> {
    let mut limit = READ_BLOCKS;
    let blocks = loop {
        match journal.read(slot, *from, limit).await {
            // Any block of the page may be the damaged one.
            Err(Error::MissingBlock { .. } | Error::Corrupt(_)) if limit > 1 => limit = 1,
            Err(Error::MissingBlock { block, .. }) => *from = block.max(*from) + 1,
            blocks => break blocks?,
        }
    };
    let mut events = Vec::new();
    for (index, stored) in blocks.iter().enumerate() {
        *from = stored.number;
        match Block::decode(&stored.block) {
            Ok(block) => events.extend(block.events),
            Err(_) if index > 0 => break,
            Err(error) => return Err(Error::Corrupt(format!("failed to decode journal block {}: {error}", stored.number))),
        }
        *from += 1;
    }
    Ok((!blocks.is_empty()).then_some(events))
}
