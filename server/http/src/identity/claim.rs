//! Claims of imported authors' accounts through single sign-on or a JWT. A claim with a password is a password reset.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use features::audit::Audit;
use hubbub_auth::Error;
use hubbub_auth::issuer::{AuthenticatedUser, JwtIssuers};
use schema::record::User;
use schema::rest::{AuditActor, ClaimAccount, ClaimPreview, ExchangeToken, PreviewClaim};
use schema::{ErrorCode, UserId};

use super::recovery::AddressChange;
use super::{identity_of, jwt, keep_email, oidc};
use crate::auth::ClientInfo;
use crate::request::Body;
use crate::transfer::note_claim;
use crate::{Http, Problem};

pub async fn preview(State(http): State<Http>, Body(body): Body<PreviewClaim>) -> Result<Json<ClaimPreview>, Problem> {
    let user = Box::pin(http.0.auth.sign_in.account_to_claim(&body.code)).await.map_err(explain)?;
    Ok(Json(ClaimPreview { name: user.name, display: user.display }))
}

pub async fn claim(State(http): State<Http>, client: ClientInfo, Body(body): Body<ClaimAccount>) -> Result<Response, Problem> {
    let ClaimAccount { code, grant, token, device, label } = body;
    match (grant, token) {
        (Some(grant), None) => {
            let origin = client.origin(device, label);
            let authenticated = oidc::identify(&http, &grant, origin.address).await?;
            let user = Box::pin(with_code(&http, &code, &authenticated)).await?;
            Box::pin(oidc::sign_in(&http, &client, origin, user, &authenticated)).await
        }
        (None, Some(token)) => {
            let (authenticated, tenant) = http.service::<Arc<JwtIssuers>>()?.identify(&token).await?;
            if tenant.is_some() {
                return Err(Problem::new(ErrorCode::Forbidden, "a tenant's user cannot claim an imported account"));
            }
            Box::pin(with_code(&http, &code, &authenticated)).await?;
            let request = ExchangeToken { token, device: Some(device), label };
            Ok(Box::pin(jwt::exchange(State(http), client, Body(request))).await?.into_response())
        }
        _ => Err(Problem::new(ErrorCode::BadRequest, "send either `grant` or `token`")),
    }
}

async fn with_code(http: &Http, code: &str, authenticated: &AuthenticatedUser) -> Result<UserId, Problem> {
    let user = http.0.auth.sign_in.claim_with_code(code, &identity_of(authenticated)).await.map_err(explain)?;
    audit(http, user.id, "link", Some(authenticated)).await;
    Box::pin(store_address(http, &user, code, authenticated)).await?;
    Ok(user.id)
}

/// For the first sign-in of an identity at the provider with this issuer.
pub(super) async fn with_address(http: &Http, provider: &str, authenticated: &AuthenticatedUser) -> Result<Option<UserId>, Problem> {
    let Some(address) = authenticated.claiming_email() else { return Ok(None) };
    let Some(user) = http.0.auth.sign_in.claim_with_address(provider, address, &identity_of(authenticated)).await? else { return Ok(None) };
    audit(http, user.id, "address", Some(authenticated)).await;
    Box::pin(store_address(http, &user, "", authenticated)).await?;
    Ok(Some(user.id))
}

/// The address that received the code takes precedence over the issuer's.
async fn store_address(http: &Http, user: &User, code: &str, authenticated: &AuthenticatedUser) -> Result<(), Error> {
    note_claim(http, &user.name, code).await;
    let address = AddressChange::begin(http, user.id).await?;
    keep_email(http, user.id, authenticated).await;
    address.finish_if_first(http).await
}

/// The routes are not marked `audited`, because most calls of two of them claim nothing.
pub(crate) async fn audit(http: &Http, user: UserId, proof: &str, authenticated: Option<&AuthenticatedUser>) {
    let Some(log) = http.enabled::<Audit>() else { return };
    let mut targets = vec![("proof", proof.to_owned())];
    if let Some(authenticated) = authenticated {
        targets.push(("issuer", authenticated.user.issuer.clone()));
    }
    log.record(AuditActor::User(user), "claimAccount", &targets).await;
}

fn explain(error: Error) -> Problem {
    match error {
        Error::NotFound => Problem::new(ErrorCode::NotFound, "this claim link is invalid, expired or used; ask for a new one"),
        error => error.into(),
    }
}
