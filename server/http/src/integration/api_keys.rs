//! `/v1/admin/api-keys`. Keys cannot manage keys, so none can widen its own scopes.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::IntegrationId;
use schema::rest::{ApiKeys, AttributedApiKeys, CreatedApiKey, CredentialChangeKind, NewApiKey};

use super::Api;
use crate::moderation::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(State(http): State<Http>, Service(api): Api) -> Result<Json<AttributedApiKeys>, Problem> {
    let list = ApiKeys { keys: api.keys.list().await? };
    Ok(Json(AttributedApiKeys { list, creators: http.0.auth.api_key_creators().await? }))
}

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(api): Api,
    Body(body): Body<NewApiKey>,
) -> Result<Json<CreatedApiKey>, Problem> {
    let auth = &http.0.auth;
    auth.close_setup().await?;
    let grant = auth.item_grant(who).await?;
    let created = api.keys.issue(body).await?;
    auth.grant_api_key(created.key.id, grant).await?;
    auth.notify_change(who.user, CredentialChangeKind::ApiKeyCreated, None).await;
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
