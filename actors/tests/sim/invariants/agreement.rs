//! All nodes see the same table for a given version, every slot's owner is a member, and all nodes end with the newest table.

use cluster::{NodeId, State, Table};

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "agreement";

pub fn check(oracle: &mut Oracle, node: NodeId, state: &State) -> Check {
    if let Some(slot) = state.slots.iter().position(|slot| !state.nodes.contains_key(&slot.owner)) {
        return violation(NAME, format!("slot {slot} has no owner at version {}", state.version));
    }
    let table = state.table();
    match oracle.tables.get(&table.version) {
        Some(known) if *known != table => violation(NAME, format!("node {} acts on {table:?}, and another on {known:?}", node.0)),
        Some(_) => Ok(()),
        None => {
            oracle.tables.insert(table.version, table);
            Ok(())
        }
    }
}

pub fn check_final<'a>(newest: &Table, tables: impl Iterator<Item = (NodeId, &'a Table)>) -> Check {
    for (node, table) in tables {
        if table != newest {
            return violation(NAME, format!("node {} has {table:?} and the newest is {newest:?}", node.0));
        }
    }
    Ok(())
}
