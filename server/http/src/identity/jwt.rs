//! Exchanges other systems' JWTs, and publishes the keys of our own.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use features::tenants::{Tenants, issuer_in};
use hubbub_auth::Identity;
use hubbub_auth::issuer::JwtIssuers;
use schema::authz::Denial;
use schema::error::RequestError;
use schema::rest::{ExchangeToken, SanctionKind, Tokens};

use crate::auth::ClientInfo;
use crate::request::Body;
use crate::{Http, Problem, tenants};

pub async fn exchange(State(http): State<Http>, client: ClientInfo, Body(body): Body<ExchangeToken>) -> Result<Json<Tokens>, Problem> {
    let (mut authenticated, claimed) = http.service::<Arc<JwtIssuers>>()?.identify(&body.token).await?;
    let workspace = if let Some(name) = claimed { Some(http.service::<Tenants>()?.find(&name).await?) } else { None };
    tenants::lifecycle::require_active(&http, workspace).await?;
    authenticated.user.issuer = issuer_in(workspace, &authenticated.user.issuer);
    let user = super::upsert(&http, &authenticated).await?;
    // A disabled account may be in the middle of its erasure, so it must not join. It gets no token either.
    if workspace.is_some()
        && !http.0.auth.accounts.is_disabled(user.id).await?
        && !tenants::place(&http, workspace, user.id, authenticated.workspace_member()).await?
    {
        return Err(RequestError::from(Denial::Sanctioned(SanctionKind::Ban)).into());
    }
    let origin = client.origin(body.device.unwrap_or_default(), body.label);
    let device = origin.device;
    let tokens = http.0.auth.tokens.issue_access_for_jwt(user.id, origin, authenticated.expires_at_s()).await?;
    super::recheck(&http, Identity { user: user.id, login: tokens.login, device }, &authenticated).await?;
    http.0.auth.tokens.keep_pushes(&tokens, authenticated.push_days()).await?;
    Ok(Json(tokens))
}

/// A new key signs at once, so intermediaries must not cache the set.
pub async fn public_keys(State(http): State<Http>) -> Result<Response, Problem> {
    let keys = http.0.auth.tokens.public_keys().await?;
    Ok(([(header::CACHE_CONTROL, "no-cache")], Json(keys)).into_response())
}
