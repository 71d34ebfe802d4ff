//! A room: gives every event its number, exactly once, and decides who may do what.
//!
//! A room exists always, by its id; its actor lives while it is used. It wakes from what the slot's journal holds above
//! the watermark and from history, and is dropped without a word when the slot stops: everything that was shown is durable.
//! One that moves tells its next owner how it was, and need not be read there.
//! It shows nothing before the journal has it: *admitted is not applied*.

pub mod actor;
pub mod core;
mod encryption;
mod exactly_once;
pub(crate) mod forward;
pub mod learn;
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
pub mod wake;

pub use actor::{Request, RoomActor, RoomMessage};
pub use core::{Ask, Core, Effect, Fact, Input, Need, Outcome};
pub use members::Members;
pub(crate) use service::Rooms;
pub use state::State;
