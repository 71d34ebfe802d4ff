//! `/v1/rooms`: lists the caller's rooms, and creates, updates, joins and leaves a room.

use axum::Json;
use axum::extract::State;
use features::people::Groups;
use schema::client::RoomCommand;
use schema::event::RequestedSettings;
use schema::rest::{CreateRoom, OpenGroup, OpenedGroup, RoomDetails, Rooms};
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings};
use serde::Deserialize;

use super::json::{Patch, merge};
use super::request::{Body, Caller, Key, Params};
use super::service::Service;
use super::{Ack, Http, Problem};

pub async fn list(State(http): State<Http>, Caller(who): Caller) -> Result<Json<Rooms>, Problem> {
    let mut rooms = http.0.node.rooms(who.user).await?;
    http.0.node.set_unread(who.user, &mut rooms).await;
    Ok(Json(Rooms { rooms }))
}

pub async fn create(State(http): State<Http>, Caller(who): Caller, key: Key, Body(body): Body<CreateRoom>) -> Result<Ack, Problem> {
    let CreateRoom { room, kind, settings, members } = body;
    let room = match (kind, room) {
        (RoomKind::Direct, _) => RoomId::direct(who.user, members.first().copied().unwrap_or(who.user)),
        (_, Some(room)) if room.is_client_generated() => room,
        _ => return Err(Problem::new(ErrorCode::BadRequest, actors::NEW_ROOM)),
    };
    http.commit(who, room, key, None, RoomCommand::Create { kind, settings, members }).await
}

pub async fn open_group(
    Caller(who): Caller,
    Service(groups): Service<Groups>,
    Body(body): Body<OpenGroup>,
) -> Result<Json<OpenedGroup>, Problem> {
    Ok(Json(groups.open(who.user, body.members).await?))
}

pub async fn show(State(http): State<Http>, Caller(who): Caller, Params(name): Params<String>) -> Result<Json<RoomDetails>, Problem> {
    let room = super::integration::room_of_user(&http, who.user, &name).await?;
    let mut state = http.0.node.room(who.user, room).await?;
    http.0.node.set_unread(who.user, std::slice::from_mut(&mut state)).await;
    Ok(Json(super::rights::details(&http, who.user, state).await?))
}

#[derive(Deserialize)]
pub struct SettingsBody(#[serde(deserialize_with = "RequestedSettings::deserialize")] RoomSettings);

pub async fn change(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    key: Key,
    patch: Patch<SettingsBody>,
) -> Result<Ack, Problem> {
    let settings = match patch {
        Patch::Replace(SettingsBody(settings)) => settings,
        Patch::Merge(fields) => merge(&*http.view(room).await?.settings, fields)?,
    };
    http.commit(who, room, key, None, RoomCommand::Settings { settings }).await
}

pub async fn join(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Join).await
}

pub async fn leave(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Leave).await
}
