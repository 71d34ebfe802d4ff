//! Typed requests that run on a room's owner node.

use std::sync::{Arc, Weak};

use schema::error::RequestError;
use schema::peer::RoomRpc;
use schema::{ErrorCode, RoomId, UserId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Host;

#[derive(Clone, Copy, Debug)]
pub struct Caller {
    pub room: RoomId,
    pub user: UserId,
    /// The request came from the user's WebSocket, not from [`Host::rpc`].
    pub from_client: bool,
}

/// A feature that keeps per-room state on the room's owner node. During a partition, two nodes can briefly serve the same room.
pub trait RoomService: Send + Sync + 'static {
    const NAME: &'static str;
    type Request: Serialize + DeserializeOwned + Send + Sync;
    type Response: Serialize + DeserializeOwned + Send;

    /// The handler must authorise the caller. Requests run concurrently and are never cancelled.
    fn handle(self: Arc<Self>, caller: Caller, request: Self::Request)
    -> impl Future<Output = Result<Self::Response, RequestError>> + Send;
}

impl Host {
    /// Serves the service's requests for as long as it exists.
    pub fn serve<S: RoomService>(&self, service: &Arc<S>) {
        let service = Arc::downgrade(service);
        self.node.set_rpc_handler(S::NAME, Box::new(move |request| Box::pin(dispatch(service.clone(), request))));
    }

    /// Runs the request on the room's owner node, at most once. After `Unavailable` the outcome is unknown.
    pub async fn rpc<S: RoomService>(&self, user: UserId, room: RoomId, request: &S::Request) -> Result<S::Response, RequestError> {
        let data = serde_json::to_string(request).map_err(|_| ErrorCode::Internal)?;
        let request = RoomRpc { room, user, from_client: false, service: S::NAME.to_owned(), data };
        let response = self.node.rpc(request).await?;
        schema::wire::from_json(response.as_bytes()).map_err(|_| ErrorCode::Internal.into())
    }
}

async fn dispatch<S: RoomService>(service: Weak<S>, request: RoomRpc) -> Result<String, RequestError> {
    let service = service.upgrade().ok_or(ErrorCode::Unavailable)?;
    let caller = Caller { room: request.room, user: request.user, from_client: request.from_client };
    let request = serde_json::from_str(&request.data).map_err(|error| RequestError::bad_request(format!("field `data`: {error}")))?;
    let response = service.handle(caller, request).await?;
    serde_json::to_string(&response).map_err(|_| RequestError::from(ErrorCode::Internal))
}
