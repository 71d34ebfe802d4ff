//! Authenticated byte streams between nodes. The layers above behave identically over TLS and in memory, down to the encoded bytes.

use std::future::Future;
use std::io;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};

use super::authority::Credentials;
use super::frame::Lane;
use crate::NodeId;

pub trait Transport: Send + Sync + 'static {
    type Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static;
    type Incoming: Incoming<Stream = Self::Stream>;

    /// Connects to node `to`. Fails if a different node responds at `address`.
    fn dial(&self, to: NodeId, address: &str, lane: Lane) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Opens an anonymous bootstrap connection to any node at `address` whose CA certificate has the SHA-256 `authority`.
    fn dial_bootstrap(&self, address: &str, authority: [u8; 32]) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Resolves one `host:port` to all of its addresses, each again as `host:port` (DNS, RFC 1035).
    fn resolve(&self, name: &str) -> impl Future<Output = io::Result<Vec<String>>> + Send;

    /// Returns the next incoming connection without waiting for it to authenticate.
    fn accept(&self) -> impl Future<Output = io::Result<Self::Incoming>> + Send;

    /// Sets this node's identity and trust check. Until then the transport can neither dial nor accept, but `dial_bootstrap` works.
    fn set_identity(&self, node: NodeId, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()>;

    /// Uses these credentials for new connections. Open connections are unaffected.
    fn replace(&self, credentials: &Credentials) -> io::Result<()>;
}

/// Returns whether the cluster state accepts this certificate fingerprint (SHA-256) for the node.
pub type Trust = dyn Fn(NodeId, [u8; 32]) -> bool + Send + Sync;

/// An incoming connection that is not yet authenticated.
pub trait Incoming: Send + 'static {
    type Stream;

    /// Returns the lane that the peer announces before authentication, if any. Errors: the peer's first message is unreadable.
    fn lane(&mut self) -> impl Future<Output = io::Result<Option<Lane>>> + Send;

    /// Authenticates the peer. Returns its ID, or `None` for a bootstrap connection, and the stream, which is bound to the calling runtime.
    /// Errors: the peer falsely claims to be a member.
    fn open(self) -> impl Future<Output = io::Result<(Option<NodeId>, Self::Stream)>> + Send;
}
