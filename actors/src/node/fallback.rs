//! Carries requests of the HTTP fallback between nodes. The streams themselves belong to the edge.

use cluster::NodeId;
use futures_util::future::BoxFuture;
use schema::peer::{FallbackRequest, FallbackResponse, PeerRequest, PeerResponse};

use super::Node;

impl Node {
    /// Sets the handler of the requests that other nodes forward. Only the first call has an effect.
    pub fn on_fallback_request(
        &self,
        handle: impl Fn(String, FallbackRequest) -> BoxFuture<'static, FallbackResponse> + Send + Sync + 'static,
    ) {
        let _ = self.services.inbound.on_fallback.set(Box::new(handle));
    }

    /// Returns `None` if `node` does not answer. The request may then have been applied.
    pub async fn forward_fallback_request(&self, node: u64, stream: String, request: FallbackRequest) -> Option<FallbackResponse> {
        match self.services.env.peers.rpc(NodeId(node), &PeerRequest::Fallback { stream, request }).await? {
            PeerResponse::Fallback { response } => Some(response),
            _ => None,
        }
    }
}
