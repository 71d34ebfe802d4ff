//! Authorisation of requests that append no event, and what features need from a node.

use std::sync::Weak;

use schema::authz::{Action, Context, Principal, authorize};
use schema::level::FeatureLevel;
use schema::peer::RoomRpc;
use schema::server::Refusal;
use schema::{ErrorCode, RoomId, UserId};

use super::Node;
use crate::delivery::rpc::RpcHandler;
use crate::error::code_of;
use crate::history::{Reader, View};
use crate::room::policy::Policy;

impl Node {
    /// Reads the room's context and applies the policy. Commands need no such call, because their room authorises them.
    pub async fn authorize(&self, user: UserId, room: RoomId, action: Action) -> Result<(), ErrorCode> {
        let context = self.context(user, room, action).await.map_err(code_of)?;
        authorize(Principal::of(user), action, &context.ok_or(ErrorCode::NotFound)?)
    }

    async fn context(&self, user: UserId, room: RoomId, action: Action) -> Result<Option<Context>, store::Error> {
        let reader = self.reader();
        let role = reader.role(room, user).await?;
        if matches!(action, Action::Read | Action::Signal) {
            return Ok(Some(Context::member(role)));
        }
        let Some(view) = reader.kept_view(room).await? else { return Ok(None) };
        let mut context = Context::room(view.kind, &view.settings, role);
        if let Some(workspace) = view.settings.workspace {
            context.deleted = reader.is_deleted(room).await?;
            context.workspace = Some(reader.workspace(workspace, user).await?.0);
        }
        Ok(Some(context))
    }

    /// Makes this node's rooms consult the policy for as long as it exists. Only the first call has an effect.
    pub fn set_policy(&self, policy: Weak<dyn Policy>) {
        let _ = self.services.rooms.policy.set(policy);
    }

    /// Answers from memory while the room has no new event.
    pub async fn cached_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        self.reader().kept_view(room).await
    }

    pub fn set_rpc_handler(&self, service: &'static str, handler: RpcHandler) {
        self.services.delivery.rpc_handlers.write().insert(service, handler);
    }

    /// Runs the request on the room's owner node, at most once. The service's handler authorises it.
    pub async fn rpc(&self, request: RoomRpc) -> Result<String, Refusal> {
        self.services.delivery.rpc(request).await
    }

    /// The level whose formats this node may write.
    pub fn feature_level(&self) -> FeatureLevel {
        self.services.ring.feature_level()
    }

    /// Reads without a permission check.
    pub fn reader(&self) -> &Reader {
        &self.services.reader
    }
}
