//! openraft's log and state machine, read from memory and persisted in one small redb file. `state` defines what the entries mean.

mod disk;
mod log;
mod machine;
mod runtime;
#[cfg(test)]
mod tests;
mod writer;

use std::io::Cursor;

use openraft::BasicNode;

use crate::state::{Command, Outcome};

pub use disk::{Disk, Identity, Stored, decode, encode};
pub use log::LogStore;
pub use machine::{Drains, StateMachine};
pub(crate) use runtime::with_pausable_ticker;
pub use writer::Writer;

openraft::declare_raft_types!(
    /// Log entries are the state's commands. A node's address is recorded both in our state and in openraft's membership.
    pub TypeConfig: D = Command, R = Outcome, NodeId = u64, Node = BasicNode, AsyncRuntime = runtime::Runtime
);

pub type Entry = openraft::Entry<TypeConfig>;
pub type LogId = openraft::LogId<u64>;
pub type Vote = openraft::Vote<u64>;
pub type SnapshotMeta = openraft::SnapshotMeta<u64, BasicNode>;
pub(crate) type StoredMembership = openraft::StoredMembership<u64, BasicNode>;
pub(crate) type StorageError = openraft::StorageError<u64>;

/// The Raft file cannot be used or decoded.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot open the Raft log {path}: {reason}")]
    Open { path: String, reason: String },
    #[error("cannot write the Raft log: {0}")]
    Write(String),
    #[error("the Raft log is damaged ({0}); run `hubbub cluster remove` for this node, and rejoin with an empty data directory")]
    Damaged(String),
}
