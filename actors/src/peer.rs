//! The public interface of peer messaging, gathered from the layers that implement it.

pub use crate::remote::{TableDiff, serve_excerpt, serve_handover};
pub use crate::room::forward::Forwards;
pub use crate::routing::{Due, FORWARD_TIMEOUT_MS, FRAME_BYTES, HANDOVER_TTL, PeerTransport, Peers, Pending, RecentMemberships};
