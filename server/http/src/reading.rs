//! `/v1/rooms/{room}/read` and `/receipts`: the caller's read marker and the other members' receipts.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::rest::{PutRead, Receipts};
use schema::{RoomId, UserId};

use super::request::{Body, Caller, List, Params, QueryParams, cursor};
use super::{Http, Problem};

pub async fn read(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    Body(PutRead { seq, ordinal }): Body<PutRead>,
) -> Result<StatusCode, Problem> {
    http.0.node.read(who.user, room, seq, ordinal).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn receipts(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<Receipts>, Problem> {
    let limit = list.limit()?;
    let after = list.after()?.map(UserId);
    let receipts = http.0.node.receipts(who.user, room, after, limit).await?;
    let cursor = cursor(receipts.last().map(|receipt| receipt.user.0), receipts.len(), limit);
    Ok(Json(Receipts { receipts, cursor }))
}
