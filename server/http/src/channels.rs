//! `/v1/workspaces/{room}/channels`: the channels that a workspace member may browse.

use axum::Json;
use axum::extract::State;
use schema::RoomId;
use schema::rest::Channels;

use super::request::{Caller, List, Params, QueryParams, cursor};
use super::{Http, Problem};

#[derive(Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Query {
    cursor: String,
    limit: Option<usize>,
    all: bool,
}

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(workspace): Params<RoomId>,
    QueryParams(query): QueryParams<Query>,
) -> Result<Json<Channels>, Problem> {
    let list = List { cursor: query.cursor, limit: query.limit };
    let limit = list.limit()?;
    let after = list.after()?.map(RoomId);
    let channels = match query.all {
        true => http.0.node.all_channels(who.user, workspace, after, limit).await?,
        false => http.0.node.channels(who.user, workspace, after, limit).await?,
    };
    let cursor = cursor(channels.last().map(|channel| channel.room.0), channels.len(), limit);
    Ok(Json(Channels { channels, cursor }))
}
