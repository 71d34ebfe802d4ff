//! The consistent-hash ring. An ID's slot never changes, but a slot's owner can.

mod slot;
mod stale_grants;
mod table;

pub use slot::{Kind, slot_of};
pub use stale_grants::StaleGrants;
pub use table::{NodeId, Placement, Ring, Table};
