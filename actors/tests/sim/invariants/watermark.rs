//! Every event at or below a slot's watermark is in history, even after a power cut.

use schema::SlotId;
use store::sim::SimCore;

use super::{Check, in_history, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "watermark";

/// Checks the blocks after `checked`.
pub fn check(oracle: &Oracle, core: &SimCore, slot: SlotId, checked: u64) -> Check {
    let journaled = &oracle.slots[&slot];
    if journaled.watermark > journaled.blocks.len() as u64 {
        return violation(NAME, format!("slot {} has its watermark at {} of {}", slot.0, journaled.watermark, journaled.blocks.len()));
    }
    let below = &journaled.blocks[checked as usize..journaled.watermark as usize];
    match below.iter().flat_map(|(_, events)| events).find(|event| !in_history(core, event)) {
        Some(event) => violation(NAME, format!("{} of {} is below watermark {}", event.seq, event.room, journaled.watermark)),
        None => Ok(()),
    }
}
