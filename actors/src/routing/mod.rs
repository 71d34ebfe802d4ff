//! Finds the node or actor that a message is for, and sends outbound peer messages. `remote` handles inbound ones.
//!
//! Invariant: everything that is said may be lost with its session, and nothing that matters is lost by that: it is said again to
//! whoever owns the room, or the user, by then.

mod changes;
pub mod directory;
mod foreign;
mod forwarded_changes;
mod gathered;
mod handed;
mod marks;
mod named;
mod peers;
mod pending;
mod reach;
mod remarks;
mod router;
mod silent;

pub use handed::HANDED_FOR;
pub use peers::{FRAME_BYTES, GIVE_UP_MS, Peers, Recent};
pub(crate) use peers::{Heard, PeerReceiver};
pub use pending::{Due, Pending};
pub use reach::Reach;
pub use remarks::Remarks;
pub use router::Router;
