//! A slot: one journal, one writer at a time, and the rooms and sessions that are active in it.
//!
//! Failover relies on fencing in the store, never on a clock or a failure detector:
//!
//! 1. **Grant.** The cluster's table assigns the slot to a node, under a grant that is higher than the slot's earlier ones.
//! 2. **Epoch.** Each start of the state machine is an activation with a new epoch, `grant << 16 | activation`.
//! 3. **Fence.** The activation fences the journal, so the store rejects all lower epochs. It reads the watermark at the same time.
//! 4. **Replay.** It reads the blocks above the watermark, up to the fenced head, into the tail.
//! 5. **Serve.** It opens the tail to readers. Each room is activated once its subscribers have what they missed (`actor/catch_up.rs`).
//! 6. **Step down.** A conflicting append, a higher epoch or a definite store error ends the activation and drops its rooms with their
//!    unapplied events. Timeouts are retried instead, and so is a takeover on a read-only store. A new activation follows while the table
//!    assigns the slot to this node; after a higher epoch, it needs a higher grant to succeed. When the table names another owner or grant,
//!    pending requests are rerouted, and sessions save their state and stop.
//! 7. **Handover.** Before a planned move, the old owner saves its sessions and projects what it can. Once the table has changed, it sends
//!    snapshots of recently used rooms, and the new owner asks it for the watermark and the room heads. These only save reads: anything
//!    missing comes from the store.
//! 8. **Halt.** A takeover that confirms a head below an acknowledged block stops the slot for good (`actor/halt.rs`).
//!
//! A new table reaches the slot actor through `remote::apply_table`. `actor/takeover.rs` performs a takeover's I/O, and `journal::core`
//! makes its decisions.
//!
//! The slot's state is behind a lock, which the actor holds while it handles a message. A room's submission and a successful append take
//! that lock on their own task if it is free, so a post normally never wakes the actor (`actor/direct.rs`). Everything else, including
//! every retry and every end of an activation, goes through the mailbox.

pub mod actor;
mod context;

pub(crate) use actor::SlotActor;
pub(crate) use context::SlotContext;
