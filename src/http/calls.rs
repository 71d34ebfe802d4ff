//! `/v1/rooms/{room}/call`. The room's owner node authorises and serves each request.

use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use features::calls::{Calls, Request};
use schema::RoomId;
use schema::rest::{CallHeartbeat, CallSignal, JoinCall, LeaveCall};
use serde_json::Value;

use super::Problem;
use super::request::{Body, Caller, Params};
use super::service::Service;

pub async fn get(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Get).await?))
}

pub async fn options(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Options).await?))
}

pub async fn join(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<JoinCall>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Join(body)).await?))
}

pub async fn heartbeat(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<CallHeartbeat>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Heartbeat(body)).await?))
}

pub async fn whip(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Whip).await?))
}

pub async fn signal(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<CallSignal>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Signal(body)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn leave(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<LeaveCall>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Leave(body)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn decline(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Decline).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn end(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::End).await?;
    Ok(StatusCode::NO_CONTENT)
}
