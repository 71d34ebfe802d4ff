//! A slot's journal in memory: the append and takeover state machine, and the tail of events that are not projected yet.

pub mod above;
mod block;
mod commits;
pub mod core;
mod failures;
mod heads;
mod mailbox;
mod memberships;
mod tail;

pub use above::Above;
pub use block::weight;
pub use commits::{CommitListener, Commits};
pub use mailbox::SlotMessage;
pub use memberships::{Change, Memberships, NAMED_MAX, Slots, for_each_change};
pub use tail::Tail;
