//! `/v1/admin`: accounts, server settings and cluster status.

use axum::Json;
use axum::extract::State;
use features::moderation::Moderation;
use hubbub_admin::observe::ClusterView;
use schema::UserId;
use schema::error::RequestError;
use schema::rest::{AdminUser, AdminUsers, ClusterStatus, PasswordResetCode, ServerSettings, UpdateServerSettings, UpdateUser};
use serde::Deserialize;

use super::identity::recovery::Revocation;
use super::request::{Admin, Body, Caller, Params, QueryParams, page_limit};
use super::service::Service;
use super::{Http, Problem};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    q: String,
    cursor: String,
    limit: Option<usize>,
}

pub async fn users(State(http): State<Http>, QueryParams(filter): QueryParams<Filter>) -> Result<Json<AdminUsers>, Problem> {
    Ok(Json(http.0.auth.accounts.accounts_page(&filter.q, &filter.cursor, page_limit(filter.limit)?).await?))
}

pub async fn update_user(
    State(http): State<Http>,
    Admin(admin): Admin,
    Params(user): Params<UserId>,
    QueryParams(revocation): QueryParams<Revocation>,
    Body(update): Body<UpdateUser>,
) -> Result<Json<AdminUser>, Problem> {
    for (name, value) in [("admin", update.admin), ("disabled", update.disabled)] {
        if let Some(value) = value {
            super::moderation::audit::target(name, value);
        }
    }
    let account = http.0.auth.sign_in.update_account(admin, user, update).await?;
    revocation.apply(&http, user).await?;
    Ok(Json(account))
}

pub async fn create_password_reset(
    State(http): State<Http>,
    Admin(admin): Admin,
    Params(user): Params<UserId>,
    QueryParams(revocation): QueryParams<Revocation>,
) -> Result<Json<PasswordResetCode>, Problem> {
    let code = http.0.auth.sign_in.create_password_reset(admin, user).await?;
    revocation.apply(&http, user).await?;
    Ok(Json(code))
}

pub async fn cluster(Service(cluster): Service<ClusterView>) -> Result<Json<ClusterStatus>, Problem> {
    Ok(Json(cluster.status().await.map_err(RequestError::from)?))
}

pub async fn settings(State(http): State<Http>, Service(moderation): Service<Moderation>) -> Result<Json<ServerSettings>, Problem> {
    Ok(Json(with_configuration(&http, moderation.settings.server().await?).await?))
}

async fn with_configuration(http: &Http, stored: ServerSettings) -> Result<ServerSettings, Problem> {
    let auth = &http.0.auth;
    Ok(ServerSettings {
        signup: Some(auth.invitations.signup_mode().await?),
        signup_locked: auth.invitations.locked_signup_mode().is_some(),
        ..stored
    })
}

pub async fn update_settings(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(moderation): Service<Moderation>,
    Body(update): Body<UpdateServerSettings>,
) -> Result<Json<ServerSettings>, Problem> {
    if update.require_two_factor == Some(true) {
        let own = http.0.auth.sign_in.account_security(who).await?;
        if own.password && !own.totp {
            return Err(Problem::new(schema::ErrorCode::Forbidden, "set up two-factor authentication for your own account first"));
        }
    }
    if let Some(signup) = update.signup {
        if http.0.auth.invitations.locked_signup_mode().is_some_and(|locked| locked != signup) {
            return Err(Problem::new(
                schema::ErrorCode::Forbidden,
                "`auth.signup` sets the sign-up policy; change it in the configuration",
            ));
        }
        super::moderation::audit::target("signup", format!("{signup:?}").to_lowercase());
    }
    let settings = moderation.settings.update_server(update).await?;
    super::moderation::audit::target("message_requests", settings.message_requests);
    super::moderation::audit::target("require_recent_sign_in", settings.require_recent_sign_in);
    super::moderation::audit::target("require_two_factor", settings.require_two_factor);
    Ok(Json(with_configuration(&http, settings).await?))
}
