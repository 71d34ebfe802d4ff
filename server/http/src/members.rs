//! `/v1/rooms/{room}/members`: lists, invites, promotes and removes members.

use axum::Json;
use axum::extract::State;
use schema::client::RoomCommand;
use schema::rest::{Members, PutMember};
use schema::{RoomId, UserId};

use super::request::{Body, Caller, Key, List, Params, QueryParams, cursor};
use super::{Ack, Http, Problem};

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<Members>, Problem> {
    let (limit, after) = (list.limit()?, list.after()?.map(UserId));
    let members = http.0.node.members(who.user, room, after, limit).await?;
    let cursor = cursor(members.last().map(|member| member.user.0), members.len(), limit);
    Ok(Json(Members { members, cursor }))
}

pub async fn invite_or_promote(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, user)): Params<(RoomId, UserId)>,
    key: Key,
    Body(body): Body<PutMember>,
) -> Result<Ack, Problem> {
    let act = match body.role {
        Some(role) => RoomCommand::Role { user, role },
        None => RoomCommand::Invite { user },
    };
    http.commit(who, room, key, None, act).await
}

pub async fn kick(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, user)): Params<(RoomId, UserId)>,
    key: Key,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Kick { user }).await
}
