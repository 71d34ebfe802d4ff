//! Cluster membership and slot ownership: the replicated state, its planner and the ring. Keys are opaque; rooms are unknown here.
//!
//! [`Member`] is the server's entry point: it manages keys, joining and the listener. It wraps [`Membership`], which runs Raft and failure
//! detection.

pub mod detector;
pub mod fitness;
pub mod link;
pub mod member;
pub mod membership;
pub mod plan;
mod raft;
pub mod recovery;
pub mod ring;
pub mod state;

pub use member::Member;
pub use membership::Membership;
pub use ring::{Kind, NodeId, Placement, Ring, Table, slot_of};
pub use state::{Command, MembershipStatus, Node, Outcome, Refusal, Spec, State, Status};
