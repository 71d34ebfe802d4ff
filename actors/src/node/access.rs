//! Authorisation of requests that append no event, and what features need from a node.

use std::sync::Weak;
use std::sync::atomic::Ordering;

use schema::authz::Action;
use schema::error::RequestError;
use schema::level::FeatureLevel;
use schema::peer::RoomRpc;
use schema::{ErrorCode, RoomId, UserId};

use super::Node;
use crate::delivery::rpc::RpcHandler;
use crate::env::NodeEnv;
use crate::history::{Reader, View};
use crate::journal::Tails;
use crate::restrictions::RestrictionSource;
use crate::room::policy::Policy;

impl Node {
    /// Decides whether the user may perform the action in the room. Commands need no such call, because their room decides.
    pub async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), RequestError> {
        self.reader().permit(user, room, action).await
    }

    /// Like [`Self::permit`], with the error code alone.
    pub async fn authorize(&self, user: UserId, room: RoomId, action: Action) -> Result<(), ErrorCode> {
        self.permit(user, room, action).await.map_err(|error| error.code)
    }

    /// Makes every permission decision consult the source for as long as it exists. Only the first call has an effect.
    pub fn set_restriction_source(&self, source: Weak<dyn RestrictionSource>) {
        self.reader().restrictions.set(source);
        self.services.presence.set_source(self.reader().restrictions.clone());
    }

    /// Decides again which of this node's connections see the user's presence.
    pub fn refresh_presence(&self, user: UserId) {
        self.services.presence.refresh(&self.services.subscribers, user);
    }

    /// Schedules a broadcast of the room's online count, if this node owns the room.
    pub fn refresh_online_count(&self, room: RoomId) {
        self.services.delivery.schedule_online_count(room);
    }

    /// Makes this node's rooms consult the policy for as long as it exists. Only the first call has an effect.
    pub fn set_policy(&self, policy: Weak<dyn Policy>) {
        let _ = self.services.rooms.policy.set(policy);
    }

    /// Returns the view from the cache as long as the room has no new event.
    pub async fn cached_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        self.reader().cached_view(room).await
    }

    pub fn set_rpc_handler(&self, service: &'static str, handler: RpcHandler) {
        self.services.delivery.rpc_handlers.by_service.write().insert(service, handler);
    }

    /// While handlers are pending, a request for an unknown service is retried instead of getting `NotFound`.
    pub fn set_rpc_handlers_pending(&self, is_pending: bool) {
        self.services.delivery.rpc_handlers.is_pending.store(is_pending, Ordering::SeqCst);
    }

    /// Runs the request on the room's owner node, at most once. The service's handler authorises it.
    pub async fn rpc(&self, request: RoomRpc) -> Result<String, RequestError> {
        self.services.delivery.rpc(request).await
    }

    /// The level whose formats this node may write.
    pub fn feature_level(&self) -> FeatureLevel {
        self.services.env.ring.feature_level()
    }

    /// Completes when a slot table is installed after this call.
    pub fn table_changed(&self) -> tokio::sync::futures::Notified<'_> {
        self.services.env.ring.changed()
    }

    /// By slot. A grant changes whenever the slot's owner does.
    pub fn slot_grants(&self) -> Vec<u64> {
        self.services.env.ring.table().slots.iter().map(|slot| slot.grant).collect()
    }

    pub fn env(&self) -> &NodeEnv {
        &self.services.env
    }

    pub fn tails(&self) -> &Tails {
        &self.services.tails
    }

    /// Reads without a permission check.
    pub fn reader(&self) -> &Reader {
        &self.services.reader
    }
}
