//! `/v1/admin/api-keys`. Keys cannot manage keys, so none can widen its own scopes.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::IntegrationId;
use schema::rest::{ApiKeys, CreatedApiKey, NewApiKey};

use super::Api;
use crate::moderation::audit;
use crate::request::{Admin, Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(_: Admin, Service(api): Api) -> Result<Json<ApiKeys>, Problem> {
    Ok(Json(ApiKeys { keys: api.keys.list().await? }))
}

pub async fn create(
    State(http): State<Http>,
    _: Admin,
    Service(api): Api,
    Body(body): Body<NewApiKey>,
) -> Result<Json<CreatedApiKey>, Problem> {
    http.0.auth.close_setup().await?;
    let created = api.keys.issue(body).await?;
    audit::target("key", created.key.id);
    if let Some(workspace) = created.key.workspace {
        audit::target("workspace", workspace);
    }
    Ok(Json(created))
}

pub async fn revoke(_: Admin, Service(api): Api, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    api.keys.revoke(id).await?;
    Ok(StatusCode::NO_CONTENT)
}
