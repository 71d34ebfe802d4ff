//! Tells a client what its user may do in a room, from the same rules that enforce it.

use std::sync::Arc;

use features::moderation::Moderation;
use schema::authz::{self, Context, Facts, Right, Workspace};
use schema::rest::RoomDetails;
use schema::server::RoomState;
use schema::{Role, RoomId, RoomKind, RoomSettings, UserId};

use crate::{Http, Problem, ServerApi};

pub async fn details(http: &Http, user: UserId, state: RoomState) -> Result<RoomDetails, Problem> {
    let found = match http.enabled::<Moderation>() {
        Some(moderation) => moderation.room_types.of_room(state.room).await?,
        None => None,
    };
    let (room_type, denials) = found.unzip();
    let room = context(http, user, state.kind, &state.settings, Some(state.role)).await?;
    let has_peer = state.peer.and_then(|other| authz::peer(user, other)).is_some();
    let rights = denials.unwrap_or_default().rights(&Facts { has_peer, ..Facts::of(room) });
    let external_id = match http.enabled::<Arc<ServerApi>>() {
        Some(api) => api.data.external_id(state.room).await?,
        None => None,
    };
    Ok(RoomDetails { state, external_id, room_type, rights })
}

/// What the room's type denies a member or a viewer.
pub async fn denied(http: &Http, moderation: &Moderation, user: UserId, room: RoomId) -> Result<Vec<Right>, Problem> {
    if user == UserId::SYSTEM {
        return Ok(Vec::new());
    }
    let Some((_, denials)) = moderation.room_types.of_room(room).await? else { return Ok(Vec::new()) };
    let view = http.view(room).await?;
    let role = http.0.node.role(room, user).await?;
    Ok(denials.denied(&context(http, user, view.kind, &view.settings, role).await?))
}

/// It leaves archiving out, which clients follow in the room's settings.
async fn context(http: &Http, user: UserId, kind: RoomKind, settings: &RoomSettings, role: Option<Role>) -> Result<Context, Problem> {
    let workspace = match settings.workspace {
        Some(workspace) => Some(Workspace { role: http.0.node.role(workspace, user).await?, archived: false }),
        None => None,
    };
    Ok(Context { archived: false, workspace, ..Context::room(kind, settings, role) })
}
