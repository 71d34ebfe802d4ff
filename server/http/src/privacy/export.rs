//! Data export for users and for the server API.

use axum::Json;
use axum::extract::State;
use features::privacy::Exports;
use schema::UserId;
use schema::rest::{ApiScope, DataExport};

use crate::integration::ServerKey;
use crate::request::{Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

type Response = Result<Json<DataExport>, Problem>;

pub async fn start_own(Caller(who): Caller, Service(exports): Service<Exports>) -> Response {
    Ok(Json(exports.start(who.user).await?))
}

pub async fn show_own(Caller(who): Caller, Service(exports): Service<Exports>) -> Response {
    Ok(Json(exports.status(who.user).await?))
}

pub async fn start_for_user(
    State(http): State<Http>,
    key: ServerKey,
    Service(exports): Service<Exports>,
    Params(user): Params<UserId>,
) -> Response {
    key.require(ApiScope::Privacy)?;
    http.0.auth.profile(user).await?;
    Ok(Json(exports.start(user).await?))
}

pub async fn show_for_user(
    State(http): State<Http>,
    key: ServerKey,
    Service(exports): Service<Exports>,
    Params(user): Params<UserId>,
) -> Response {
    key.require(ApiScope::Privacy)?;
    http.0.auth.profile(user).await?;
    Ok(Json(exports.status(user).await?))
}
