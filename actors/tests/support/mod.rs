//! Fixtures for tests of real actors on an in-memory store: one node, or a cluster on an in-memory network.

mod cluster;
mod cluster_node;
mod limited_cpu;
mod node;
mod reader;
mod viewers;

use schema::client::{RequestHeader, RoomCommand};
use schema::{Cmid, ConnectionId, RoomId, UserId};
use uuid::Uuid;

pub use self::cluster::{SLOTS, TestCluster};
pub use cluster_node::ClusterNode;
pub use node::TestNode;
pub use reader::TestReader;
pub use viewers::{ANYONE, anonymous};

/// Every fixture has an account for each `n`.
pub fn user(n: u8) -> UserId {
    UserId::from_bytes([n; 16])
}
pub fn connection_id(index: u32) -> ConnectionId {
    ConnectionId { worker: 0, generation: 0, index }
}
pub fn header(room: RoomId, after: u64) -> RequestHeader {
    RequestHeader { id: 1, room, cmid: Cmid(Uuid::now_v7()), after, prev: None }
}
pub fn post(text: &str) -> RoomCommand {
    RoomCommand::Post { text: text.into(), reply: None, origin: None }
}
