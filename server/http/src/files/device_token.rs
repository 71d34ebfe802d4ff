//! Signs in a sync client from an existing session, because a terminal cannot complete single sign-on.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use hubbub_auth::issuer::OidcProviders;
use schema::record::Ceiling;
use schema::rest::{DeviceToken, Reauthentication};
use schema::{DeviceId, ErrorCode};

use crate::auth::ClientInfo;
use crate::request::{Body, Caller};
use crate::{Http, Problem};

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    client: ClientInfo,
    Body(proof): Body<Reauthentication>,
) -> Result<Json<DeviceToken>, Problem> {
    let security = http.0.auth.sign_in.account_security(who).await?;
    let providers = http.enabled::<Arc<OidcProviders>>();
    let has_sso =
        providers.is_some_and(|providers| security.identities.iter().any(|identity| providers.named(Some(&identity.issuer)).is_ok()));
    // The sessions of other accounts must end when their issuer stops renewing them.
    if !security.password && !has_sso {
        return Err(Problem::new(ErrorCode::Forbidden, "this account has no password or single sign-on; sync with an access token"));
    }
    http.0.auth.tokens.require_ceiling(who, Ceiling::Full).await?;
    http.0.auth.sign_in.reauthenticate(who, &proof).await?;
    let auth = &http.0.auth;
    let origin = client.origin(DeviceId::default(), "File sync".to_owned());
    let signed_in = if security.password {
        auth.tokens.start_login(who.user, origin).await?
    } else {
        auth.tokens.start_provider_login(who.user, origin).await?
    };
    Ok(Json(DeviceToken { refresh: signed_in.refresh }))
}
