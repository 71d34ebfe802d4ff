//! Once a fence has succeeded, no lower epoch appends to the slot.

use schema::SlotId;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "fences";

pub fn check(oracle: &Oracle, slot: SlotId, epoch: u64) -> Check {
    match oracle.slots.get(&slot).map(|slot| slot.fenced) {
        Some(fenced) if epoch < fenced => violation(NAME, format!("slot {} was fenced by {fenced:x} and {epoch:x} appended", slot.0)),
        _ => Ok(()),
    }
}
