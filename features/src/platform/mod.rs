//! What every feature builds on. Nothing here imports a feature.

pub mod attempts;
pub(crate) mod batches;
pub(crate) mod cache;
pub(crate) mod cmid;
pub mod credentials;
pub(crate) mod current;
pub mod fault;
pub mod feed;
pub(crate) mod forward;
pub(crate) mod host;
pub mod jobs;
pub mod lifecycle;
pub mod outbound;
pub(crate) mod quota;
pub(crate) mod retry;
pub mod rows;
pub(crate) mod shard;
pub mod shares;
pub(crate) mod storage_quota;
pub mod task;
pub mod text;
pub(crate) mod word_list;
pub(crate) mod zip;

use schema::RoomId;

/// The scope that covers every room, for moderation and the audit log.
pub const SERVER: RoomId = RoomId::from_bytes([0; 16]);
