//! `/v1/webhooks`: outgoing webhooks and the before-send hook.

use axum::Json;
use axum::http::StatusCode;
use features::webhooks::{BeforeSend, Webhooks};
use schema::IntegrationId;
use schema::rest::{
    self, ApiScope, CreateWebhook, CreatedWebhook, ReplayWebhook, SetBeforeSendHook, SigningSecret, UpdateWebhook, Webhook,
    WebhookDeliveries,
};

use super::Operator;
use crate::http::Problem;
use crate::http::moderation::audit;
use crate::http::request::{Body, Params};
use crate::http::service::Service;

pub async fn list(operator: Operator, Service(webhooks): Service<Webhooks>) -> Result<Json<rest::Webhooks>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    Ok(Json(webhooks.list().await?))
}

pub async fn create(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Body(body): Body<CreateWebhook>,
) -> Result<Json<CreatedWebhook>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    let created = webhooks.create(body).await?;
    audit::target("webhook", created.webhook.id);
    Ok(Json(created))
}

pub async fn update(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
    Body(body): Body<UpdateWebhook>,
) -> Result<Json<Webhook>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    Ok(Json(webhooks.update(id, body).await?))
}

pub async fn delete(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
) -> Result<StatusCode, Problem> {
    operator.require(ApiScope::Webhooks)?;
    webhooks.delete(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn rotate(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
) -> Result<Json<SigningSecret>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    Ok(Json(webhooks.rotate_secret(id).await?))
}

pub async fn deliveries(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
) -> Result<Json<WebhookDeliveries>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    Ok(Json(WebhookDeliveries { deliveries: webhooks.deliveries(id).await? }))
}

pub async fn replay(
    operator: Operator,
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
    Body(body): Body<ReplayWebhook>,
) -> Result<StatusCode, Problem> {
    operator.require(ApiScope::Webhooks)?;
    audit::target("room", body.room);
    webhooks.replay(id, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_before_send(
    operator: Operator,
    Service(hook): Service<BeforeSend>,
    Body(body): Body<SetBeforeSendHook>,
) -> Result<Json<SigningSecret>, Problem> {
    operator.require(ApiScope::Webhooks)?;
    Ok(Json(hook.set(body).await?))
}

pub async fn delete_before_send(operator: Operator, Service(hook): Service<BeforeSend>) -> Result<StatusCode, Problem> {
    operator.require(ApiScope::Webhooks)?;
    hook.delete().await?;
    Ok(StatusCode::NO_CONTENT)
}
