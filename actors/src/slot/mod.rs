//! A slot: one journal, one writer at a time, and the rooms and sessions that are active in it.
//!
//! Failover relies on fencing in the store, never on a clock or a failure detector:
//!
//! 1. **Grant.** The cluster's table assigns the slot to a node, under a grant that is higher than all earlier ones.
//! 2. **Epoch.** Each start of the state machine is an activation with a new epoch, `grant << 16 | activation`.
//! 3. **Fence.** The activation fences the journal, so the store rejects all lower epochs. It reads the watermark at the same time.
//! 4. **Replay.** It reads the blocks from the watermark up to the fenced head into the tail.
//! 5. **Serve.** It opens the tail to readers, broadcasts what subscribers missed, and only then activates rooms.
//! 6. **Step down.** A conflicting append, a higher epoch or a store failure ends the activation and drops its rooms with their unapplied
//!    events. A new activation follows for as long as the table assigns the slot to this node. When the table names another owner, pending
//!    requests are rerouted, and sessions save their state and stop.
//! 7. **Handover.** Before a planned move, the old owner projects what it can and sends room snapshots. The new owner asks it for the
//!    watermark and the room heads. These only save reads: anything missing comes from the store.

pub mod actor;
mod context;

pub use crate::journal::{
    LISTED_USERS_MAX, MembershipChange, Memberships, SlotMessage, SlotSet, Tail, TailBudget, core, for_each_change, weight,
};
pub use actor::SlotActor;
pub(crate) use context::SlotContext;
