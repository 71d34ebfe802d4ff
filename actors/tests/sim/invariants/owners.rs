//! Only the node that the control plane granted a slot appends to it, and only under that grant.

use cluster::NodeId;
use schema::SlotId;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "owners";

/// `node` is 0 for a late append, whose sender is unknown. Nothing is checked without a control plane.
pub fn check(oracle: &Oracle, slot: SlotId, epoch: u64, node: usize) -> Check {
    if oracle.grants.is_empty() {
        return Ok(());
    }
    match oracle.grants.get(&(slot, epoch >> 16)) {
        Some(NodeId(owner)) if node == 0 || *owner == node as u64 => Ok(()),
        owner => violation(NAME, format!("node {node} appends to slot {} by {epoch:x}, which was given to {owner:?}", slot.0)),
    }
}
