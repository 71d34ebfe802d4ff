//! The room actor: assigns each event its seq exactly once, and authorises requests.
//!
//! A room always exists by its ID, and its actor lives while it is in use. It loads its state from the slot's tail and from history. It
//! needs no clean-up when the slot stops, because everything it has broadcast is durable. A room that moves sends a snapshot to its new
//! owner, which then need not read the store.
//!
//! Invariant: nothing is visible before the journal has it. *Admitted is not applied.*

pub mod actor;
pub mod core;
mod encryption;
mod exactly_once;
pub mod facts;
pub(crate) mod forward;
pub mod load;
mod members;
pub mod policy;
mod publish;
pub(crate) mod reactions;
mod recent;
pub(crate) mod reply;
mod rules;
mod service;
mod state;
mod validate;

pub use actor::{Request, RoomActor, RoomMessage};
pub use core::{Core, Effect, Fact, Input, Need, Outcome, RoomRequest};
pub use members::Members;
pub(crate) use service::Rooms;
pub use state::State;
