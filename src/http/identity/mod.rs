//! Handlers for external identities and second factors.

pub mod jwt;
pub mod oidc;
pub mod totp;

use axum::Json;
use axum::extract::State;
use schema::rest::AccountSecurity;

use super::request::Caller;
use super::{Http, Problem};

pub async fn security(State(http): State<Http>, Caller(who): Caller) -> Result<Json<AccountSecurity>, Problem> {
    Ok(Json(http.0.auth.account_security(who).await?))
}
