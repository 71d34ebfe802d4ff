//! `/v1/webhooks`: outgoing webhooks and the before-send hook.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::webhooks::{BeforeSend, Webhooks};
use hubbub_admin::observe::ClusterView;
use schema::IntegrationId;
use schema::rest::{
    self, CreateWebhook, CreatedWebhook, DeadLetterPolicy, DeadLetters, ReplayWebhook, SetBeforeSendHook, SigningSecret, UpdateWebhook,
    Webhook, WebhookDeliveries,
};

use crate::moderation::audit;
use crate::request::{Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(State(http): State<Http>, Service(webhooks): Service<Webhooks>) -> Result<Json<rest::Webhooks>, Problem> {
    let backlogs = match http.service::<ClusterView>() {
        Ok(cluster) => cluster.backlogs().await,
        Err(_) => Vec::new(),
    };
    let backlog =
        |consumer: &str| backlogs.iter().find(|found| found.name == consumer).map_or((0, 0), |found| (found.failing, found.lag_ms));
    Ok(Json(webhooks.list(backlog).await?))
}

pub async fn create(Service(webhooks): Service<Webhooks>, Body(body): Body<CreateWebhook>) -> Result<Json<CreatedWebhook>, Problem> {
    let created = webhooks.create(body).await?;
    audit::target("webhook", created.webhook.id);
    Ok(Json(created))
}

pub async fn update(
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
    Body(body): Body<UpdateWebhook>,
) -> Result<Json<Webhook>, Problem> {
    Ok(Json(webhooks.update(id, body).await?))
}

pub async fn delete(Service(webhooks): Service<Webhooks>, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    webhooks.delete(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn rotate(Service(webhooks): Service<Webhooks>, Params(id): Params<IntegrationId>) -> Result<Json<SigningSecret>, Problem> {
    Ok(Json(webhooks.rotate_secret(id).await?))
}

pub async fn deliveries(
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
) -> Result<Json<WebhookDeliveries>, Problem> {
    Ok(Json(WebhookDeliveries { deliveries: webhooks.deliveries(id).await? }))
}

pub async fn replay(
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
    Body(body): Body<ReplayWebhook>,
) -> Result<StatusCode, Problem> {
    audit::target("room", body.room);
    webhooks.replay(id, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_dead_letter_policy(
    Service(webhooks): Service<Webhooks>,
    Params(id): Params<IntegrationId>,
    Body(body): Body<DeadLetterPolicy>,
) -> Result<StatusCode, Problem> {
    webhooks.set_dead_letter_policy(id, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn dead_letters(Service(webhooks): Service<Webhooks>, Params(id): Params<IntegrationId>) -> Result<Json<DeadLetters>, Problem> {
    Ok(Json(DeadLetters { dead_letters: webhooks.dead_letters(id).await? }))
}

pub async fn replay_dead_letters(Service(webhooks): Service<Webhooks>, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    webhooks.replay_dead_letters(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn discard_dead_letters(Service(webhooks): Service<Webhooks>, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    webhooks.discard_dead_letters(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn set_before_send(
    Service(hook): Service<BeforeSend>,
    Body(body): Body<SetBeforeSendHook>,
) -> Result<Json<SigningSecret>, Problem> {
    Ok(Json(hook.set(body).await?))
}

pub async fn delete_before_send(Service(hook): Service<BeforeSend>) -> Result<StatusCode, Problem> {
    hook.delete().await?;
    Ok(StatusCode::NO_CONTENT)
}
