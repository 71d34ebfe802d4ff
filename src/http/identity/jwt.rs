//! Exchanges other systems' JWTs, and publishes the keys of our own.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use schema::rest::{ExchangeToken, Tokens};

use crate::auth::issuer::JwtIssuers;
use crate::http::auth::ClientInfo;
use crate::http::request::Body;
use crate::http::{Http, Problem};

pub async fn exchange(State(http): State<Http>, client: ClientInfo, Body(body): Body<ExchangeToken>) -> Result<Json<Tokens>, Problem> {
    let external = http.service::<Arc<JwtIssuers>>()?.verify(&body.token).await?;
    let (user, _) = http.0.auth.upsert_external(external).await?;
    Ok(Json(http.0.auth.issue_access(user.id, client.origin(body.device.unwrap_or_default(), body.label)).await?))
}

/// A new key signs at once, so intermediaries must not cache the set.
pub async fn public_keys(State(http): State<Http>) -> Result<Response, Problem> {
    let keys = http.0.auth.public_keys().await?;
    Ok(([(header::CACHE_CONTROL, "no-cache")], Json(keys)).into_response())
}
