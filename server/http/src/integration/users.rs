//! `/v1/server/users`: an application's users and their tokens.

use std::net::Ipv4Addr;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::tenants::{issuer_in, split_issuer};
use hubbub_auth::{Delegation, ExternalUser, Origin, PushDays, SERVER_API_LABEL, check_password_hash, refresh_after_s};
use schema::error::RequestError;
use schema::record::User;
use schema::rest::{ApiScope, CustomData, IssueToken, ServerUser, Tokens, UpsertUser};
use schema::{DeviceId, ErrorCode, UserId};
use uuid::Uuid;

use super::{Api, ServerApi, ServerKey, refuse_admin};
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem, tenants};

pub async fn upsert(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    Body(body): Body<UpsertUser>,
) -> Result<Json<ServerUser>, Problem> {
    let UpsertUser { external_id, issuer, name, display, custom, disabled, password_hash, workspace_member } = body;
    if workspace_member.is_some() && key.workspace().is_none() {
        let detail = "field `workspace_member`: needs a key that is limited to a workspace, or the header `Hubbub-Workspace`";
        return Err(Problem::new(ErrorCode::BadRequest, detail));
    }
    let auth = &http.0.auth;
    let issuer = issuer_in(key.workspace(), issuer.as_ref().unwrap_or(&api.issuer));
    if let Some(hash) = &password_hash {
        // A known password is as good as a token.
        key.require(ApiScope::Tokens)?;
        check_password_hash(hash)?;
    }
    if let Some(user) = auth.sign_in.external_user(&issuer, &external_id).await? {
        refuse_erased(&api, user.id).await?;
        let changes_state = disabled == Some(!auth.accounts.is_disabled(user.id).await?);
        if password_hash.is_some() || changes_state {
            refuse_admin(user.admin)?;
        }
    }
    let (user, created) = auth.sign_in.upsert_external(ExternalUser { issuer, subject: external_id.clone(), name, display }).await?;
    tenants::place(&http, key.workspace(), user.id, workspace_member).await?;
    if let Some(hash) = password_hash {
        auth.sign_in.import_password_hash(user.id, &hash).await?;
    }
    // A backend that repeats `disabled: false` must not undo a ban. The response shows the account as disabled.
    if let Some(disabled) = disabled
        && (disabled || auth.accounts.is_disabled(user.id).await? && !auth.accounts.is_banned(user.id).await?)
    {
        auth.sign_in.set_disabled_by_id(user.id, disabled).await?;
    }
    if let Some(custom) = custom {
        api.data.set_user(user.id, custom).await?;
    }
    Ok(Json(ServerUser { created, ..describe(&http, &api, user, Some(external_id)).await? }))
}

pub async fn show(State(http): State<Http>, Service(api): Api, Params(id): Params<UserId>) -> Result<Json<ServerUser>, Problem> {
    Ok(Json(describe_stored(&http, &api, find(&http, id).await?).await?))
}

pub async fn custom(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(api): Api,
    Params(user): Params<UserId>,
) -> Result<Json<CustomData>, Problem> {
    crate::tenants::require_visible(&http, who, user).await?;
    find(&http, user).await?;
    Ok(Json(CustomData { custom: api.data.user(user).await? }))
}

pub async fn set_custom(
    State(http): State<Http>,
    Service(api): Api,
    Params(user): Params<UserId>,
    Body(body): Body<CustomData>,
) -> Result<StatusCode, Problem> {
    find(&http, user).await?;
    refuse_erased(&api, user).await?;
    api.data.set_user(user, body.custom).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn issue_token(
    State(http): State<Http>,
    key: ServerKey,
    Params(user): Params<UserId>,
    Body(body): Body<IssueToken>,
) -> Result<Json<Tokens>, Problem> {
    tokens(&http, key.delegation(), user, body).await.map(Json)
}

pub async fn disconnect(State(http): State<Http>, Params(user): Params<UserId>) -> Result<StatusCode, Problem> {
    refuse_admin(find(&http, user).await?.admin)?;
    http.0.auth.tokens.log_out_all(user, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn tokens(http: &Http, delegation: Delegation, user: UserId, request: IssueToken) -> Result<Tokens, Problem> {
    let invalid = |rule: &str| Problem::new(ErrorCode::BadRequest, format!("field `push_days`: {rule}"));
    let push_days = request.push_days.map(|days| PushDays::new(days.into()).ok_or_else(|| invalid(PushDays::RULE))).transpose()?;
    if push_days.is_some() && request.refresh {
        return Err(invalid("cannot be combined with `refresh`, because it would prolong the refresh token"));
    }
    refuse_admin(find(http, user).await?.admin)?;
    // Users see this in their device list, where the backend's address would mislead.
    let origin = |device| Origin { address: Ipv4Addr::UNSPECIFIED.into(), device, label: SERVER_API_LABEL.to_owned() };
    if !request.refresh {
        let tokens = http.0.auth.tokens.issue_access(delegation, user, origin(request.device.unwrap_or_default())).await?;
        http.0.auth.tokens.keep_pushes(&tokens, push_days).await?;
        return Ok(tokens);
    }
    let signed_in =
        http.0.auth.tokens.start_login_by(delegation, user, origin(request.device.unwrap_or_else(|| DeviceId(Uuid::now_v7())))).await?;
    Ok(Tokens {
        user,
        login: signed_in.identity.login,
        access: signed_in.access,
        expires_in_s: refresh_after_s(),
        refresh: Some(signed_in.refresh),
    })
}

pub(super) async fn find(http: &Http, user: UserId) -> Result<User, Problem> {
    http.0.auth.accounts.user(user).await?.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no user has this id"))
}

pub(super) async fn refuse_erased(api: &ServerApi, user: UserId) -> Result<(), Problem> {
    if features::privacy::is_erased(&api.host, user).await.map_err(RequestError::from)? {
        return Err(Problem::new(ErrorCode::Forbidden, "this account was erased"));
    }
    Ok(())
}

/// Of several identities, that of the default issuer gives the external id.
pub(super) async fn describe_stored(http: &Http, api: &ServerApi, user: User) -> Result<ServerUser, Problem> {
    let identities = http.0.auth.accounts.identities(user.id).await?;
    let identity = identities.into_iter().max_by_key(|identity| split_issuer(&identity.issuer).1 == api.issuer);
    describe(http, api, user, identity.map(|identity| identity.subject)).await
}

async fn describe(http: &Http, api: &ServerApi, user: User, external_id: Option<String>) -> Result<ServerUser, Problem> {
    let disabled = http.0.auth.accounts.is_disabled(user.id).await?;
    let custom = api.data.user(user.id).await?;
    Ok(ServerUser { id: user.id, external_id, name: user.name, display: user.display, disabled, custom, created: false })
}
