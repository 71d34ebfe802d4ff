//! Runs a feature's request on the node that owns the room, at most once.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use schema::ErrorCode;
use schema::error::{ErrorEvent, RequestError};
use schema::peer::{PeerRequest, PeerResponse, RoomRpc};

use super::Delivery;
use crate::routing::FRAME_BYTES;

const TIMEOUT: Duration = Duration::from_secs(10);
/// How long a request waits for a slot that is moving to this node.
const TAKEOVER_WAIT: Duration = Duration::from_millis(1_500);
const REROUTE_DELAY: Duration = Duration::from_millis(50);

pub type RpcHandler = Box<dyn Fn(RoomRpc) -> BoxFuture<'static, Result<String, RequestError>> + Send + Sync>;

#[derive(Default)]
pub struct RpcHandlers {
    pub by_service: RwLock<HashMap<&'static str, RpcHandler>>,
    /// The node is starting, and may still add handlers.
    pub is_pending: AtomicBool,
}

impl Delivery {
    pub async fn rpc(&self, request: RoomRpc) -> Result<String, RequestError> {
        if request.data.len() > FRAME_BYTES {
            return Err(ErrorCode::TooLong.into());
        }
        match tokio::time::timeout(TIMEOUT, self.route_rpc(request)).await {
            Ok(Some(PeerResponse::Rpc { data })) => Ok(data),
            Ok(Some(PeerResponse::RpcFailed { refusal })) => Err(refusal.into()),
            _ => Err(ErrorCode::Unavailable.into()),
        }
    }

    /// Resends only a request that is known not to have run.
    async fn route_rpc(&self, request: RoomRpc) -> Option<PeerResponse> {
        loop {
            let response = match self.reader.owner(request.room) {
                None => self.serve_rpc(request.clone(), self.env.ring.version()).await,
                Some(owner) if !self.env.peers.reachable_nodes().contains(&owner) => PeerResponse::NotOwner,
                Some(owner) => self.env.peers.rpc_with_timeout(owner, &PeerRequest::Rpc { request: request.clone() }, TIMEOUT).await?,
            };
            if !matches!(response, PeerResponse::NotOwner) {
                return Some(response);
            }
            tokio::time::sleep(REROUTE_DELAY).await;
        }
    }

    /// `table` is the version of the slot table that the sender routed by.
    pub(crate) async fn serve_rpc(&self, request: RoomRpc, table: u64) -> PeerResponse {
        if !self.reader.wait_until_served(self.reader.slot(request.room), table, TAKEOVER_WAIT).await {
            return PeerResponse::NotOwner;
        }
        let failed = |code| PeerResponse::RpcFailed { refusal: ErrorEvent::new(0, code) };
        // Read before the look-up, so that a handler cannot be added unseen between the two.
        let is_pending = self.rpc_handlers.is_pending.load(Ordering::SeqCst);
        // A separate task, so that a caller's timeout cannot cancel the handler halfway.
        let task = match self.rpc_handlers.by_service.read().get(request.service.as_str()) {
            Some(handler) => tokio::spawn(handler(request)),
            None if is_pending => return PeerResponse::NotOwner,
            None => return failed(ErrorCode::NotFound),
        };
        match task.await {
            Ok(Ok(data)) if data.len() > FRAME_BYTES => failed(ErrorCode::TooLong),
            Ok(Ok(data)) => PeerResponse::Rpc { data },
            Ok(Err(error)) => PeerResponse::RpcFailed { refusal: error.into_event(0) },
            Err(_) => failed(ErrorCode::Internal),
        }
    }
}
