//! Turning encryption on, and listing a room's recipients.

use axum::Json;
use axum::extract::State;
use features::e2ee::KeyServer;
use schema::RoomId;
use schema::client::RoomCommand;
use schema::rest::RoomRecipients;

use crate::http::request::{Caller, Key, PathParams};
use crate::http::service::Service;
use crate::http::{CommitResponse, Http, Problem};

pub async fn enable(
    State(http): State<Http>,
    Caller(who): Caller,
    PathParams(room): PathParams<RoomId>,
    key: Key,
) -> Result<CommitResponse, Problem> {
    http.commit(who, room, key, None, RoomCommand::EnableEncryption).await
}

pub async fn recipients(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    PathParams(room): PathParams<RoomId>,
) -> Result<Json<RoomRecipients>, Problem> {
    Ok(Json(keys.recipients(who.user, room).await?))
}
