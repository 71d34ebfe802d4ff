//! `/v1/rooms/{room}/preview`: what a user may see of a channel before joining it.

use axum::Json;
use axum::extract::State;
use schema::authz::Action;
use schema::rest::ChannelPreview;
use schema::{ErrorCode, RoomId, RoomKind};

use super::request::{Caller, Params};
use super::{Http, Problem};

pub async fn show(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>) -> Result<Json<ChannelPreview>, Problem> {
    match http.0.node.authorize(who.user, room, Action::Join).await {
        // An archived channel cannot be joined, but it is still listed.
        Ok(()) | Err(ErrorCode::Archived) => {}
        Err(code) => return Err(code.into()),
    }
    let view = http.view(room).await?;
    if view.kind != RoomKind::Channel {
        return Err(ErrorCode::NotFound.into());
    }
    let joined = http.0.node.role(room, who.user).await?.is_some();
    Ok(Json(ChannelPreview { room, settings: (*view.settings).clone(), members: view.members, joined }))
}
