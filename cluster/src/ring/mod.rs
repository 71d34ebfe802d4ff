//! Slot ownership. IDs hash to a fixed number of slots, and a table names each slot's owner. An ID's slot never changes, but a slot's owner
//! can. Despite its name, [`Ring`] is not a hash ring: it holds one node's copy of that table.

mod slot;
mod stale_grants;
mod table;

pub use slot::{Kind, slot_of};
pub use stale_grants::StaleGrants;
pub use table::{NodeId, Placement, Ring, Table};
