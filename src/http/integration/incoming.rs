//! `/v1/incoming-webhooks` and `/v1/hooks/{secret}`.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::bots::{Bots, slack};
use schema::client::RoomCommand;
use schema::rest::{ApiScope, CreateIncomingWebhook, CreatedIncomingWebhook, IncomingWebhook, IncomingWebhooks};
use schema::{ErrorCode, IntegrationId};

use super::Operator;
use crate::http::moderation::audit;
use crate::http::request::{Body, Key, Params};
use crate::http::service::Service;
use crate::http::{Http, Problem};

/// Leaves room for form encoding and for fields that are ignored.
const PAYLOAD_BYTES_MAX: usize = 256 * 1024;

pub async fn list(operator: Operator, Service(bots): Service<Bots>) -> Result<Json<IncomingWebhooks>, Problem> {
    operator.require(ApiScope::Bots)?;
    Ok(Json(IncomingWebhooks { webhooks: bots.incoming_webhooks().await? }))
}

pub async fn create(
    operator: Operator,
    Service(bots): Service<Bots>,
    Body(body): Body<CreateIncomingWebhook>,
) -> Result<Json<CreatedIncomingWebhook>, Problem> {
    operator.require(ApiScope::Bots)?;
    audit::target("room", body.room);
    let inviter = operator.require(ApiScope::Rooms).is_ok().then(|| operator.user());
    let created = bots.create_incoming(body, inviter).await?;
    audit::target("webhook", created.webhook.id);
    Ok(Json(created))
}

pub async fn delete(operator: Operator, Service(bots): Service<Bots>, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
    operator.require(ApiScope::Bots)?;
    bots.delete_incoming(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Slack's clients expect the body `ok`.
pub async fn receive(
    State(http): State<Http>,
    Service(bots): Service<Bots>,
    Params(secret): Params<String>,
    key: Key,
    body: axum::body::Body,
) -> Result<&'static str, Problem> {
    let IncomingWebhook { bot, room, .. } = bots.verify_incoming(&secret).await?;
    http.admit(bot)?;
    if http.0.auth.is_disabled(bot).await? {
        return Err(Problem::new(ErrorCode::Forbidden, "this webhook's bot is disabled"));
    }
    let too_long = |_| Problem::new(ErrorCode::TooLong, "the payload must have at most 256 KiB");
    let text = slack::message_text(&axum::body::to_bytes(body, PAYLOAD_BYTES_MAX).await.map_err(too_long)?)?;
    match http.submit(bot, room, key, None, RoomCommand::Post { text, reply: None, origin: None }).await {
        Err(problem) if problem.code == ErrorCode::NotFound => {
            Err(Problem::new(ErrorCode::NotFound, "this webhook's bot is no longer in its room"))
        }
        result => result.map(|_| "ok"),
    }
}
