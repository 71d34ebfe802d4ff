//! Single sign-on, and linking it to an existing account. Only the account's signed-in owner can link an identity.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use hubbub_auth::Origin;
use hubbub_auth::issuer::{AuthenticatedUser, OidcProviders};
use schema::error::Reason;
use schema::record::Ceiling;
use schema::rest::{FinishOidc, LinkedIdentity, OidcFlow, OidcGrant, Reauthentication, SignInProviders, StartOidc, StartOidcLink};
use schema::{ErrorCode, UserId};
use serde::Deserialize;

use super::recovery::AddressChange;
use crate::auth::{ClientInfo, tokens};
use crate::request::{Body, Caller, QueryParams};
use crate::{Http, Problem};

#[derive(Deserialize)]
pub struct Choice {
    issuer: Option<String>,
}

fn providers(http: &Http) -> Result<Arc<OidcProviders>, Problem> {
    if http.0.auth.sign_in.sso().is_none() {
        return Err(Problem::new(ErrorCode::Forbidden, "single sign-on is not configured; set `oidc.issuer`"));
    }
    http.service()
}

pub async fn list(State(http): State<Http>) -> Result<Json<SignInProviders>, Problem> {
    Ok(Json(SignInProviders { providers: if http.0.auth.sign_in.sso().is_some() { providers(&http)?.list() } else { Vec::new() } }))
}

pub async fn start(
    State(http): State<Http>,
    QueryParams(choice): QueryParams<Choice>,
    Body(body): Body<StartOidc>,
) -> Result<Json<OidcFlow>, Problem> {
    Ok(Json(providers(&http)?.named(choice.issuer.as_deref())?.start(&body.redirect_uri, body.prompt, None).await?))
}

pub async fn finish(State(http): State<Http>, client: ClientInfo, Body(body): Body<FinishOidc>) -> Result<Response, Problem> {
    let providers = providers(&http)?;
    let auth = &http.0.auth;
    let origin = client.origin(body.device, body.label);
    let provider = providers.of(&body.grant)?;
    let authenticated = identify(&http, &body.grant, origin.address).await?;
    let known = auth.sign_in.external_user(&authenticated.user.issuer, &authenticated.user.subject).await?;
    let user = match known {
        Some(user) => {
            auth.sign_in.check_can_sign_in(user.id, &super::identity_of(&authenticated)).await?;
            user.id
        }
        None => match Box::pin(super::claim::with_address(&http, &provider.describe().issuer, &authenticated)).await? {
            Some(user) => user,
            None if provider.creates_users() => super::upsert(&http, &authenticated).await?.id,
            None => return Err(Problem::from(Reason::IdentityUnknown)),
        },
    };
    sign_in(&http, &client, origin, user, &authenticated).await
}

pub(super) async fn identify(http: &Http, grant: &OidcGrant, client: IpAddr) -> Result<AuthenticatedUser, Problem> {
    let providers = providers(http)?;
    let provider = providers.of(grant)?;
    Ok(http.0.auth.sign_in.limit_failures(client, Box::pin(provider.identify(grant, None))).await?)
}

pub(super) async fn sign_in(
    http: &Http,
    client: &ClientInfo,
    origin: Origin,
    user: UserId,
    authenticated: &AuthenticatedUser,
) -> Result<Response, Problem> {
    let signed_in = http.0.auth.tokens.start_provider_login(user, origin).await?;
    super::recheck(http, signed_in.identity, authenticated).await?;
    Ok(tokens(http, client, signed_in, !client.is_native))
}

pub async fn start_link(
    State(http): State<Http>,
    Caller(who): Caller,
    QueryParams(choice): QueryParams<Choice>,
    Body(body): Body<StartOidcLink>,
) -> Result<Json<OidcFlow>, Problem> {
    let flow = providers(&http)?.named(choice.issuer.as_deref())?.start(&body.redirect_uri, true, Some(who.login)).await?;
    http.0.auth.tokens.require_ceiling(who, Ceiling::Full).await?;
    http.0.auth.sign_in.check_can_link(who.user).await?;
    http.0.auth.sign_in.reauthenticate(who, &body.proof).await?;
    Ok(Json(flow))
}

pub async fn finish_link(State(http): State<Http>, Caller(who): Caller, Body(grant): Body<OidcGrant>) -> Result<StatusCode, Problem> {
    let authenticated = Box::pin(providers(&http)?.of(&grant)?.identify(&grant, Some(who.login))).await?;
    let address = AddressChange::begin(&http, who.user).await?;
    let session = http.0.auth.tokens.item_grant(who).await?;
    Box::pin(http.0.auth.sign_in.link_identity(session, who.user, &super::identity_of(&authenticated))).await?;
    super::keep_email(&http, who.user, &authenticated).await;
    address.finish_if_first(&http).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn unlink(
    State(http): State<Http>,
    Caller(who): Caller,
    QueryParams(choice): QueryParams<Choice>,
    Body(proof): Body<Reauthentication>,
) -> Result<StatusCode, Problem> {
    let providers = providers(&http)?;
    let provider = providers.named(choice.issuer.as_deref())?;
    let mut security = http.0.auth.sign_in.account_security(who).await?;
    let is_other = |identity: &LinkedIdentity| !provider.is_issuer(&identity.issuer) && providers.named(Some(&identity.issuer)).is_ok();
    let states = http.0.auth.sign_in.identity_states(who.user).await?;
    if !security.password && !states.iter().any(|state| state.can_sign_in && is_other(&state.identity)) {
        return Err(Problem::from(Reason::OnlySignInMethod));
    }
    if !security.password {
        http.0.auth.tokens.require_ceiling(who, Ceiling::Full).await?;
    }
    http.0.auth.sign_in.reauthenticate(who, &proof).await?;
    security.identities.retain(|identity| provider.is_issuer(&identity.issuer));
    for identity in &security.identities {
        http.0.auth.sign_in.unlink_identity(who.user, identity).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}
