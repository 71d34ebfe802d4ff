//! The permission decision, and the hooks through which moderation takes part in it.

use std::sync::Weak;

pub(crate) use actors::restrictions::{Concealed, Explanation, Load, RestrictionSource, Subject};
pub(crate) use actors::room::policy::{Candidate, Policy, Ruling};
use schema::access::RoomAccess;
use schema::authz::Action;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};

use super::{Host, View};

impl Host {
    pub(crate) fn set_policy(&self, policy: Weak<dyn Policy>) {
        self.node.set_policy(policy);
    }

    /// Decides whether the user may perform the action in the room, given roles, sanctions, blocks and posting limits.
    pub async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), RequestError> {
        self.node.permit(user, room, action).await
    }

    /// Like [`Self::permit`], with the error code alone.
    pub async fn authorize(&self, user: UserId, room: RoomId, action: Action) -> Result<(), ErrorCode> {
        self.node.authorize(user, room, action).await
    }

    /// Like [`Self::permit`], but only a failure to decide is an error.
    pub(crate) async fn may(&self, user: UserId, room: RoomId, action: Action) -> Result<bool, ErrorCode> {
        is_permitted(self.authorize(user, room, action).await)
    }

    /// Like [`Self::permit`], for a signed-in viewer whom `access` admits.
    pub(crate) async fn permit_viewer(
        &self,
        user: UserId,
        room: RoomId,
        view: &View,
        access: RoomAccess,
        action: Action,
    ) -> Result<(), RequestError> {
        self.node.reader().decide_for_viewer(user, room, view, access, action).await
    }

    /// The room's viewers on all nodes. Only the room's owner knows it.
    pub(crate) fn viewer_total(&self, room: RoomId) -> u32 {
        self.node.viewer_total(room)
    }

    /// Decides whether a non-member may search the channel.
    pub(crate) async fn may_browse(&self, user: UserId, room: RoomId) -> Result<bool, ErrorCode> {
        is_permitted(self.node.reader().permit_browsing(user, room).await.map_err(|refusal| refusal.code))
    }

    /// Whether the user has not accepted the room, whose members must therefore not see their receipts.
    pub(crate) async fn is_concealed_in(&self, user: UserId, room: RoomId) -> bool {
        self.node.reader().is_concealed_in(user, room).await
    }

    pub(crate) fn set_restriction_source(&self, source: Weak<dyn RestrictionSource>) {
        self.node.set_restriction_source(source);
    }

    /// On every node, ends the user's subscriptions to the room, or to its channels if it is a workspace.
    pub(crate) fn end_viewing(&self, user: UserId, room: RoomId) {
        self.node.end_viewing(user, room);
    }

    pub(crate) fn refresh_presence(&self, user: UserId) {
        self.node.refresh_presence(user);
    }

    pub(crate) fn refresh_online_count(&self, room: RoomId) {
        self.node.refresh_online_count(room);
    }
}

fn is_permitted(decision: Result<(), ErrorCode>) -> Result<bool, ErrorCode> {
    match decision {
        Err(ErrorCode::NotFound | ErrorCode::Forbidden | ErrorCode::Archived) => Ok(false),
        decision => decision.map(|()| true),
    }
}
