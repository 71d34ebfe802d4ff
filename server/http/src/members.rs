//! `/v1/rooms/{room}/members`: lists, searches, invites, promotes and removes members.

use axum::Json;
use axum::extract::State;
use schema::client::RoomCommand;
use schema::rest::{Members, PutMember};
use schema::{ErrorCode, RoomId, UserId};
use serde::Deserialize;

use super::request::{Body, Caller, Key, List, Params, QueryParams, cursor};
use super::{Ack, Http, Problem, member_search, users};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MemberParams {
    cursor: String,
    limit: Option<usize>,
    q: Option<String>,
    ids: Option<String>,
}

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(params): QueryParams<MemberParams>,
) -> Result<Json<Members>, Problem> {
    let list = List { cursor: params.cursor, limit: params.limit };
    let limit = list.limit()?;
    let page = match (params.q, params.ids, list.after()?) {
        (None, None, after) => {
            let members = http.0.node.members(who.user, room, after.map(UserId), limit).await?;
            Members { cursor: cursor(members.last().map(|member| member.user.0), members.len(), limit), members }
        }
        (Some(text), None, None) => Members { members: member_search::find(&http, who, room, text, limit).await?, cursor: None },
        (None, Some(ids), None) => {
            let ids = users::parse_ids(&ids)?;
            Members { members: http.0.node.members_among(who.user, room, &ids).await?, cursor: None }
        }
        _ => return Err(Problem::new(ErrorCode::BadRequest, "pass at most one of `cursor`, `q` and `ids`")),
    };
    Ok(Json(page))
}

pub async fn invite_or_promote(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, user)): Params<(RoomId, UserId)>,
    key: Key,
    Body(body): Body<PutMember>,
) -> Result<Ack, Problem> {
    let command = match body.role {
        Some(role) => RoomCommand::Role { user, role },
        None => RoomCommand::Invite { user },
    };
    http.commit(who, room, key, None, command).await
}

pub async fn kick(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, user)): Params<(RoomId, UserId)>,
    key: Key,
) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Kick { user }).await
}
