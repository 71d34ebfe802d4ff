//! Single sign-on, and linking it to an existing account. Only the account's signed-in owner can link an identity.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use schema::ErrorCode;
use schema::record::Ceiling;
use schema::rest::{FinishOidc, LinkedIdentity, OidcFlow, OidcGrant, Reauthentication, StartOidc, StartOidcLink};

use crate::auth::issuer::OidcProvider;
use crate::http::auth::{ClientInfo, tokens};
use crate::http::request::{Body, Caller};
use crate::http::{Http, Problem};

fn provider(http: &Http) -> Result<Arc<OidcProvider>, Problem> {
    if http.0.auth.sso().is_none() {
        return Err(Problem::new(ErrorCode::Forbidden, "single sign-on is not configured; set `oidc.issuer`"));
    }
    http.service()
}

pub async fn start(State(http): State<Http>, Body(body): Body<StartOidc>) -> Result<Json<OidcFlow>, Problem> {
    Ok(Json(provider(&http)?.start(&body.redirect_uri, body.prompt, None).await?))
}

pub async fn finish(State(http): State<Http>, client: ClientInfo, Body(body): Body<FinishOidc>) -> Result<Response, Problem> {
    let (provider, auth, origin) = (provider(&http)?, &http.0.auth, client.origin(body.device, body.label));
    let external = auth.limit_failures(origin.address, provider.finish(&body.grant, None)).await?;
    let known = auth.external_user(&external.issuer, &external.subject).await?;
    let user = match known {
        Some(user) => user,
        None if provider.creates_users() => auth.upsert_external(external).await?.0,
        None => return Err(Problem::new(ErrorCode::Forbidden, "no account is linked to this identity; contact an administrator")),
    };
    let signed_in = auth.start_login(user.id, origin).await?;
    Ok(tokens(&http, &client, signed_in, !client.is_native))
}

pub async fn start_link(State(http): State<Http>, Caller(who): Caller, Body(body): Body<StartOidcLink>) -> Result<Json<OidcFlow>, Problem> {
    let flow = provider(&http)?.start(&body.redirect_uri, true, Some(who.login)).await?;
    http.0.auth.require_ceiling(who, Ceiling::Full).await?;
    http.0.auth.reauthenticate(who, &body.proof).await?;
    Ok(Json(flow))
}

pub async fn finish_link(State(http): State<Http>, Caller(who): Caller, Body(grant): Body<OidcGrant>) -> Result<StatusCode, Problem> {
    let external = provider(&http)?.finish(&grant, Some(who.login)).await?;
    http.0.auth.link_identity(who.user, &LinkedIdentity { issuer: external.issuer, subject: external.subject }).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn unlink(State(http): State<Http>, Caller(who): Caller, Body(proof): Body<Reauthentication>) -> Result<StatusCode, Problem> {
    let provider = provider(&http)?;
    let mut security = http.0.auth.account_security(who).await?;
    if !security.password {
        return Err(Problem::new(ErrorCode::Forbidden, "this account has no other way to sign in"));
    }
    http.0.auth.reauthenticate(who, &proof).await?;
    security.identities.retain(|identity| provider.is_issuer(&identity.issuer));
    for identity in &security.identities {
        http.0.auth.unlink_identity(who.user, identity).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}
