//! `/v1/admin/api-keys`. Keys cannot manage keys, so none can widen its own scopes.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::IntegrationId;
use schema::rest::{ApiKeys, CreateApiKey, CreatedApiKey, CredentialChangeKind};

use super::Api;
use crate::moderation::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(State(http): State<Http>, Service(api): Api) -> Result<Json<ApiKeys>, Problem> {
    let keys = api.keys.list().await?;
    Ok(Json(ApiKeys { keys, creators: http.0.auth.sign_in.api_key_creators().await? }))
}

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(api): Api,
    Body(body): Body<CreateApiKey>,
) -> Result<Json<CreatedApiKey>, Problem> {
    let auth = &http.0.auth;
    auth.sign_in.close_setup().await?;
    let grant = auth.tokens.item_grant(who).await?;
    let created = api.keys.create(body).await?;
    auth.sign_in.grant_api_key(created.key.id, grant).await?;
    auth.sign_in.notify_change(who.user, CredentialChangeKind::ApiKeyCreated, None).await;
    audit::target("key", created.key.id);
    if let Some(workspace) = created.key.workspace {
        audit::target("workspace", workspace);
    }
    Ok(Json(created))
}

pub async fn revoke(Service(api): Api, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    api.keys.revoke(id).await?;
    Ok(StatusCode::NO_CONTENT)
}
