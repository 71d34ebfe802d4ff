//! Peer links. Each node dials every other node once per lane. The dialling side sends messages and requests, and the accepting side sends
//! responses. Payloads are opaque to this module.
//!
//! ```text
//! peer (dials)  ── message, request ──▶  listener (accepts)    outbound.rs, inbound.rs   pure: order, limits, credit, deadlines
//!               ◀── response, credit ──                        frame.rs, codec.rs        pure: the wire format
//! mesh (all peers of a lane)    lanes (a handler per lane)     transport.rs              the interface: tcp.rs (mutual TLS), sim.rs
//! ```
//!
//! Invariant: a connection delivers messages in order without gaps, or it closes and both ends are notified. This guarantee holds within
//! one session, which is the lifetime of one connection. Nothing carries over to the next session: senders resend what they still need,
//! based on their current state. Overload is handled the same way, by a reset instead of an unbounded queue.

mod authority;
mod bootstrap;
mod codec;
mod frame;
mod inbound;
mod lanes;
mod listener;
mod mesh;
mod metrics;
mod outbound;
mod peer;
mod quiet;
mod sim;
mod tcp;
mod tls;
mod transport;

pub(crate) use authority::CertificateRequest;
pub use authority::{Authority, AuthorityError, Credentials, NODE_CERTIFICATE_LIFETIME, fingerprint};
pub use bootstrap::BootstrapRequest;
pub(crate) use bootstrap::send_bootstrap_request;
pub use codec::{Decoder, FrameError, encode};
pub(crate) use frame::PROBE;
pub use frame::{Frame, Hello, Lane, Refusal, ResponseBody, VersionRange, Welcome};
pub use inbound::{Inbound, InboundEvent};
pub use lanes::Lanes;
pub use listener::{LinkHandler, Listener, ReceivedMessage, ReceivedRequest, SenderInfo};
pub use mesh::Mesh;
pub use outbound::{CallError, Limits, Outbound, SendError};
pub use peer::{ConnectionObserver, DialTarget, Peer, Status};
pub use quiet::QuietLinks;
pub use sim::{SimNet, SimTransport};
pub use tcp::TcpTransport;
pub use transport::{Incoming, Transport, Trust};
