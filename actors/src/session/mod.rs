//! The session actor: one user's state across all devices. It holds the user's rooms, read markers, drafts and mentions, and decides the
//! user's presence. Messages do not pass through it.
//!
//! A session passivates quickly, so an idle user costs only connections and rows. Neither connecting nor reading activates it.

pub mod actor;
mod cache;
mod connections;
pub mod core;
mod load;
mod markers;
mod outside_writes;
pub(crate) mod ownership;
mod passivation;
mod passive;
pub(crate) mod pending_response;
mod presence;
mod replay;
mod room_list;
mod rooms;
mod service;
mod unsaved;
mod unsaved_markers;

pub(crate) use actor::SessionActor;
pub use actor::SessionMessage;
pub use cache::{CacheGeneration, SessionCache};
pub use core::Attachment;
pub use load::load;
pub use outside_writes::BackgroundSaves;
pub(crate) use service::Sessions;
