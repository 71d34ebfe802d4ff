//! Locks for state that all of a node's threads share: sharded where it can be, and measurable where it is not.

mod node_mutex;
mod sharded;

pub use node_mutex::{NodeMutex, NodeMutexGuard, publish_times, start_timing};
pub use sharded::{SHARDS, Sharded, shard_of};
