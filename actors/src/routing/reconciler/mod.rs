//! Pure. Decides what this node repairs after a link or an owner has failed, and when. `remote/resync.rs` and `remote/repairs.rs` carry
//! the decisions out.
//!
//! | Part | Decides |
//! |---|---|
//! | `Ledger`, per peer | Which topics a link lost, and for how long the peer's subscriptions outlive the link |
//! | `Jobs`, per node | When connections are reattached or subscribed to deferred rooms, and which slots are unserved |
//! | `Deadline`, per slot | When unconfirmed subscriptions are reported or requested again |
//!
//! Invariant: a subscription lasts as long as its slot's grant and both processes, unless an interruption outlasts the grace period.
//! Invariant: work is repeated only after a new link, a new table, a refusal or its final deadline.

mod deadline;
mod jobs;
mod ledger;
#[cfg(test)]
mod tests;

pub(crate) use deadline::{Check, Deadline, Found, OwnerState};
pub(crate) use jobs::{Attempt, Details, Job, Jobs, Verdict};
pub(crate) use ledger::{CHANGES_MAX, Ledger, changes_of};
