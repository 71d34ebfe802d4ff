//! `/v1/rooms/{room}/forwards`, and previews of links to messages.

use axum::Json;
use axum::extract::State;
use features::sharing::Sharing;
use schema::RoomId;
use schema::client::RoomCommand;
use schema::rest::{CurrentMessage, ForwardMessage, ForwardedMessage};

use super::request::{Body, Caller, Key, Params};
use super::service::Service;
use super::{Ack, Http, Problem};

pub async fn forward(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(sharing): Service<Sharing>,
    Params(room): Params<RoomId>,
    key: Key,
    Body(body): Body<ForwardMessage>,
) -> Result<Ack, Problem> {
    let (cmid, message) = sharing.prepare(who.user, room, key.cmid(who.user, room, None), body).await?;
    // With `after`, the key is used as the cmid.
    let mut exact = Key::internal(cmid.0.to_string());
    exact.parent = key.parent;
    http.commit(who, room, exact, Some(0), RoomCommand::post(message)).await
}

pub async fn original(
    Caller(who): Caller,
    Service(sharing): Service<Sharing>,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<Json<ForwardedMessage>, Problem> {
    Ok(Json(sharing.original(who.user, room, seq).await?))
}

pub async fn preview(
    Caller(who): Caller,
    Service(sharing): Service<Sharing>,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<Json<CurrentMessage>, Problem> {
    Ok(Json(sharing.preview(who.user, room, seq).await?))
}
