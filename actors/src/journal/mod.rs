//! A slot's journal in memory: the append and takeover state machine (`core`), and the tail of unprojected events.
//!
//! The journal is a fenced append-only log of blocks in the store, with one writer at a time.
//!
//! 1. **Append.** An append carries the writer's epoch, the expected head and a batch ID derived from both. The store accepts it only if
//!    the epoch and the head match. No event is acknowledged or broadcast before that.
//! 2. **Group commit.** One append per slot is in flight. Events submitted meanwhile form the next block. On a busy database, they also
//!    collect until a minimum gap since the last append has passed (`core/gap.rs`).
//! 3. **Unknown outcomes.** An append that times out may still commit, so it is resent unchanged until the result is definite. If the store
//!    names its batch ID as the last batch, an earlier attempt committed, even if the epoch has risen since. A higher epoch, another last
//!    batch or a definite store error ends the activation; the remaining requests are rerouted or rejected.
//! 4. **Tail.** A committed block joins the in-memory [`Tail`]. Readers take the tail first and history second, so they miss no event that
//!    is projected in between. Appends wait while the slot's tail or the node's [`TailBudget`] is full.
//! 5. **Watermark.** The projector writes the tail's rows, waits until they are durable, and then raises the stored watermark. Blocks up to
//!    it leave the tail at once. They are trimmed from the journal later, in whole segments, which makes the rows the only copy.
//!
//! The `slot` module describes how a journal passes to a new writer.

mod append_gap;
mod block;
pub mod budget;
mod commits;
pub mod core;
mod failures;
mod heads;
mod known;
mod mailbox;
mod memberships;
mod room_tail;
mod tail;
mod tails;
mod view;

pub use block::weight;
pub use budget::TailBudget;
pub use commits::{BatchListener, CommitListener, Commits};
pub use known::KnownRooms;
pub(crate) use known::{KnownRoom, Ticket};
pub use mailbox::SlotMessage;
pub(crate) use mailbox::Submitter;
pub(crate) use memberships::LISTED_USERS_MAX;
pub use memberships::{MembershipChange, Memberships, SlotSet, for_each_change};
pub use tail::Tail;
pub use tails::Tails;
pub use view::View;
pub(crate) use view::changes_summary;
