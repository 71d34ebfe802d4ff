//! The room actor: assigns each event its seq exactly once, and authorises requests.
//!
//! A room always exists by its ID, and its actor lives while it is in use. It loads its state from the slot's tail and from history,
//! unless the node has kept that state since the room passivated. It needs no clean-up when the slot stops, because everything it has
//! broadcast is durable. A room that moves sends a snapshot to its new owner, which then need not read the store.
//!
//! An event is *admitted* when the room has assigned its seq, and *applied* (committed) when the journal has it.
//!
//! Invariant: no event is acknowledged or broadcast before it is applied.

pub mod actor;
mod budget;
pub mod core;
mod dormant;
mod encryption;
mod exactly_once;
pub mod facts;
pub(crate) mod forward;
mod handle;
mod join_markers;
pub mod load;
mod lookups;
mod members;
mod memory;
pub mod policy;
mod publish;
pub(crate) mod reactions;
mod recent;
mod references;
pub(crate) mod reply;
mod rules;
pub(crate) mod service;
mod state;
mod validate;

pub(crate) use actor::RoomActor;
pub use actor::{Request, RoomMessage};
pub use core::{Core, Effect, Fact, Input, Need, Outcome, RoomRequest};
pub(crate) use handle::RoomHandle;
pub use members::Members;
pub use references::{reference_to, resolve_references};
pub(crate) use service::Rooms;
pub use state::State;
pub use validate::{attachments as validate_attachments, text as validate_text};
