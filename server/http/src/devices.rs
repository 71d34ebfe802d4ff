//! `/v1/devices`: lists and signs out the caller's devices.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::{LoginId, rest};

use super::request::{Caller, Params};
use super::{Http, Problem};

pub async fn list(State(http): State<Http>, Caller(who): Caller) -> Result<Json<rest::Devices>, Problem> {
    Ok(Json(http.0.auth.tokens.devices(who).await?))
}

pub async fn sign_out_others(State(http): State<Http>, Caller(who): Caller) -> Result<StatusCode, Problem> {
    http.0.auth.tokens.revoke_others(who).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn sign_out(State(http): State<Http>, Caller(who): Caller, Params(login): Params<LoginId>) -> Result<StatusCode, Problem> {
    http.0.auth.tokens.revoke_as(who, login).await?;
    Ok(StatusCode::NO_CONTENT)
}
