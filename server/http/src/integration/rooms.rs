//! `/v1/server/rooms`: an application's rooms and their members.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::moderation::Moderation;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::rest::{BatchResults, ChangeMembers, CustomData, EnsureRoom, MemberEntry, Members, ServerRoom, UpdateRoom};
use schema::{ErrorCode, RoomId, UserId};

use super::{Api, ServerKey, users};
use crate::json::Batch;
use crate::moderation::audit;
use crate::request::{Body, Key, List, Params, QueryParams, cursor};
use crate::service::Service;
use crate::{Ack, Http, Problem};

const AUDITED_USERS_MAX: usize = 100;

pub async fn ensure(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    Body(body): Body<EnsureRoom>,
) -> Result<Json<ServerRoom>, Problem> {
    if let Some(owner) = body.owner {
        users::find(&http, owner).await?;
    }
    Ok(Json(api.rooms.ensure(key.workspace(), body).await?))
}

pub async fn show(Service(api): Api, Params(room): Params<RoomId>) -> Result<Json<ServerRoom>, Problem> {
    Ok(Json(api.rooms.get(room).await?))
}

pub async fn update(
    Service(api): Api,
    Service(moderation): Service<Moderation>,
    Params(room): Params<RoomId>,
    Body(body): Body<UpdateRoom>,
) -> Result<Json<ServerRoom>, Problem> {
    if let Some(name) = &body.room_type {
        audit::target("room_type", name);
    }
    Ok(Json(api.rooms.change(room, body, &moderation.room_types).await?))
}

pub async fn delete(State(http): State<Http>, key: ServerKey, Params(room): Params<RoomId>, header: Key) -> Result<Ack, Problem> {
    if key.workspace() == Some(room) {
        return Err(Problem::new(ErrorCode::Forbidden, "a key cannot delete the workspace to which it is limited"));
    }
    let ack = http.submit(UserId::SYSTEM, room, header, None, RoomCommand::DeleteRoom).await?;
    crate::tenants::lifecycle::after_deletion(&http, room).await;
    Ok(ack)
}

pub async fn custom(Service(api): Api, Params(room): Params<RoomId>) -> Result<Json<CustomData>, Problem> {
    Ok(Json(CustomData { custom: api.data.room(room).await?.custom.unwrap_or_default() }))
}

pub async fn set_custom(Service(api): Api, Params(room): Params<RoomId>, Body(body): Body<CustomData>) -> Result<StatusCode, Problem> {
    api.rooms.get(room).await?;
    api.data.set_room(room, body.custom).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn members(
    Service(api): Api,
    Params(room): Params<RoomId>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<Members>, Problem> {
    let limit = list.limit()?;
    let after = list.after()?.map(UserId);
    api.rooms.get(room).await?;
    let page = api.host.members_unchecked(room, after, limit).await.map_err(RequestError::from)?;
    let cursor = cursor(page.last().map(|(user, _)| user.0), page.len(), limit);
    Ok(Json(Members { members: page.into_iter().map(|(user, role)| MemberEntry { user, role }).collect(), cursor }))
}

pub async fn change_members(
    Service(api): Api,
    Params(room): Params<RoomId>,
    Batch(changes): Batch<ChangeMembers>,
) -> Result<Json<BatchResults>, Problem> {
    let added = changes.add.iter().map(|member| member.user).collect::<Vec<_>>();
    let removed = changes.remove.clone();
    let done = api.rooms.change_members(room, changes).await?;
    let mut results = done.results.iter();
    for (name, count_name, users) in [("added", "added_count", added), ("removed", "removed_count", removed)] {
        let changed: Vec<UserId> = users.into_iter().zip(&mut results).filter_map(|(user, result)| result.seq.map(|_| user)).collect();
        if !changed.is_empty() {
            audit::target(name, changed.iter().take(AUDITED_USERS_MAX).map(UserId::to_string).collect::<Vec<_>>().join(","));
            audit::target(count_name, changed.len());
        }
    }
    Ok(Json(done))
}
