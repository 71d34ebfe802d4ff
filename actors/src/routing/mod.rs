//! Finds the node or actor that a message is for, and sends outbound peer messages. `remote` handles inbound ones.
//!
//! Invariant: any peer message may be lost with its link session, without losing data. Whatever still matters is resent to the current
//! owner of the room or session.

mod batch;
mod batches;
pub mod directory;
mod forwarded_changes;
mod forwarded_markers;
mod handovers;
mod links;
mod lookup_batches;
mod notifications;
mod outages;
mod owners;
mod peers;
mod pending;
pub(crate) mod reconciler;
mod remote_connections;
mod router;
mod session_requests;
mod tail_users;
mod transport;
mod unconfirmed;

pub(crate) use batches::MessageBatches;
pub(crate) use forwarded_markers::ForwardedMarker;
pub(crate) use handovers::HANDOVER_TTL;
pub(crate) use links::send_batches;
pub(crate) use outages::STALL_SECONDS;
pub use peers::{FORWARD_TIMEOUT_MS, FRAME_BYTES, Peers, RecentMemberships};
pub(crate) use peers::{LinkEvent, PeerReceiver, REQUEST_DEADLINE};
pub use pending::{Due, Pending};
pub use router::Router;
pub(crate) use session_requests::PendingSessionRequests;
pub use transport::PeerTransport;
pub(crate) use unconfirmed::{Change, UnconfirmedChanges};
