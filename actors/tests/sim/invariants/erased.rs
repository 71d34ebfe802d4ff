//! An erased row stays erased despite late or repeated writes. Once synced, it also survives a power cut.

use schema::EventBody;
use schema::record::{HistoryRow, Key};
use store::records::decode;
use store::sim::SimCore;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "erased";

pub fn check(oracle: &Oracle, core: &SimCore, key: &Key) -> Check {
    if !oracle.erased.contains(key) && !oracle.erased_unsynced.contains(key) {
        return Ok(());
    }
    match core.get(key).map(|row| decode::<HistoryRow>(&row).expect("a history row").0) {
        Some(event) if event.body == EventBody::Erased => Ok(()),
        Some(event) => violation(NAME, format!("{} of {} was erased and reads {:?}", event.seq, event.room, event.body)),
        None => violation(NAME, format!("an erased row is gone altogether: {key:?}")),
    }
}

/// Every deleted message in history, and every edit of one, must have lost its body.
pub fn check_final(oracle: &Oracle, core: &SimCore) -> Check {
    for events in oracle.rooms.values() {
        let deleted: Vec<u64> =
            events.iter().filter(|e| matches!(e.body, EventBody::Delete { .. })).filter_map(|e| e.body.target()).collect();
        for event in events {
            let must_be_erased = match &event.body {
                EventBody::Message(_) => deleted.contains(&event.seq),
                EventBody::Edit { target, .. } => deleted.contains(target),
                _ => false,
            };
            if must_be_erased && super::history_row(core, event).is_some_and(|row| row.body != EventBody::Erased) {
                return violation(NAME, format!("{} of {} was deleted and can still be read", event.seq, event.room));
            }
        }
    }
    Ok(())
}
