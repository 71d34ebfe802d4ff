//! Only events that history holds are trimmed, and the watermark never lies below the trimmed blocks.

use schema::SlotId;
use store::sim::SimCore;

use super::{Check, in_history, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "trimmed";

pub fn check(oracle: &Oracle, core: &SimCore, slot: SlotId) -> Check {
    let journaled = &oracle.slots[&slot];
    let trimmed = &journaled.blocks[..journaled.trimmed as usize];
    if let Some(event) = trimmed.iter().flat_map(|(_, events)| events).find(|event| !in_history(core, event)) {
        return violation(NAME, format!("{} of {} was trimmed and is not in history", event.seq, event.room));
    }
    if journaled.watermark < journaled.trimmed {
        return violation(
            NAME,
            format!("slot {} is trimmed to {} with its watermark at {}", slot.0, journaled.trimmed, journaled.watermark),
        );
    }
    Ok(())
}
