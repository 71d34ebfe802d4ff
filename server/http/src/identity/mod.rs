//! Handlers for external identities and second factors.

pub mod claim;
pub mod jwt;
pub mod oidc;
pub mod recovery;
pub mod totp;

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use features::notify::Notifier;
use hubbub_auth::Identity;
use hubbub_auth::issuer::AuthenticatedUser;
use schema::UserId;
use schema::record::User;
use schema::rest::{AccountSecurity, LinkedIdentity};

use super::request::Caller;
use super::{Http, Problem};

pub async fn security(State(http): State<Http>, Caller(who): Caller) -> Result<Json<AccountSecurity>, Problem> {
    Ok(Json(http.0.auth.sign_in.account_security(who).await?))
}

async fn upsert(http: &Http, authenticated: &AuthenticatedUser) -> Result<User, Problem> {
    let (user, is_new) = http.0.auth.sign_in.upsert_for_sign_in(&authenticated.user, &authenticated.for_new_account()).await?;
    if is_new {
        keep_email(http, user.id, authenticated).await;
    }
    Ok(user)
}

fn identity_of(authenticated: &AuthenticatedUser) -> LinkedIdentity {
    LinkedIdentity { issuer: authenticated.user.issuer.clone(), subject: authenticated.user.subject.clone() }
}

/// Repeats the check after the session was opened, because a concurrent reset may have missed that session.
async fn recheck(http: &Http, session: Identity, authenticated: &AuthenticatedUser) -> Result<(), Problem> {
    let checked = http.0.auth.sign_in.check_can_sign_in(session.user, &identity_of(authenticated)).await;
    if checked.is_err() {
        http.0.auth.tokens.cancel_login(session).await?;
    }
    Ok(checked?)
}

/// A failure does not stop the sign-in, because the user can still add the address.
async fn keep_email(http: &Http, user: UserId, authenticated: &AuthenticatedUser) {
    if let (Some(address), Ok(notifier)) = (&authenticated.email, http.service::<Arc<Notifier>>())
        && let Err(error) = Box::pin(notifier.adopt_email(user, address)).await
    {
        tracing::warn!(%user, %error, "cannot store the address from the identity provider");
    }
}
