//! Turning encryption on, and listing a room's recipients.

use axum::Json;
use axum::extract::State;
use features::e2ee::KeyServer;
use schema::RoomId;
use schema::client::Act;
use schema::rest::RoomRecipients;

use crate::http::request::{At, Caller, Key};
use crate::http::service::Service;
use crate::http::{Done, Http, Problem};

pub async fn enable(State(http): State<Http>, Caller(who): Caller, At(room): At<RoomId>, key: Key) -> Result<Done, Problem> {
    http.land(who, room, key, None, Act::EnableEncryption).await
}

pub async fn recipients(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    At(room): At<RoomId>,
) -> Result<Json<RoomRecipients>, Problem> {
    Ok(Json(keys.recipients(who.user, room).await?))
}
