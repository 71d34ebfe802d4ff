//! Turning encryption on, and listing a room's recipients.

use axum::Json;
use axum::extract::State;
use features::e2ee::KeyServer;
use schema::RoomId;
use schema::client::RoomCommand;
use schema::rest::RoomRecipients;

use crate::request::{Caller, Key, Params};
use crate::service::Service;
use crate::{Ack, Http, Problem};

pub async fn enable(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::EnableEncryption).await
}

pub async fn recipients(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(room): Params<RoomId>,
) -> Result<Json<RoomRecipients>, Problem> {
    Ok(Json(keys.recipients(who.user, room).await?))
}
