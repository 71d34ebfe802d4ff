//! `/v1/incoming-webhooks` and `/v1/hooks/{secret}`.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::bots::{Bots, slack};
use schema::client::RoomCommand;
use schema::rest::{ApiScope, CreateIncomingWebhook, CreatedIncomingWebhook, IncomingWebhook, IncomingWebhooks};
use schema::{ErrorCode, IntegrationId, UserId};
use sha2::{Digest, Sha256};
use store::ephemeral::{Budget, Taken};

use super::{Operator, ServerApi};
use crate::moderation::audit;
use crate::request::{Body, Key, Params};
use crate::service::Service;
use crate::{Http, Problem};

/// Leaves room for form encoding and for fields that are ignored.
const PAYLOAD_BYTES_MAX: usize = 1 << 20;
/// Messages that a bot may post through webhooks beyond its limit as a user, because an outage raises many alerts at once.
const BURST: Budget = Budget { name: "incoming_webhook", burst: 500, interval_ms: 1_000 };
/// How long a resent alert continues after the parts that a failed attempt posted.
const RESUME_WINDOW: Duration = Duration::from_secs(600);
const LOG_LINES: Budget = Budget { name: "incoming_webhook_log", burst: 20, interval_ms: 10_000 };

pub async fn list(Service(bots): Service<Bots>) -> Result<Json<IncomingWebhooks>, Problem> {
    Ok(Json(IncomingWebhooks { webhooks: bots.incoming_webhooks().await? }))
}

pub async fn create(
    operator: Operator,
    Service(bots): Service<Bots>,
    Body(body): Body<CreateIncomingWebhook>,
) -> Result<Json<CreatedIncomingWebhook>, Problem> {
    audit::target("room", body.room);
    let inviter = operator.require(ApiScope::Rooms).is_ok().then(|| operator.user());
    let created = bots.create_incoming(body, inviter).await?;
    audit::target("webhook", created.webhook.id);
    Ok(Json(created))
}

pub async fn delete(Service(bots): Service<Bots>, Params(id): Params<IntegrationId>) -> Result<StatusCode, Problem> {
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
    let webhook = bots.verify_incoming(&secret).await?;
    let result = post(&http, &webhook, key, body).await;
    if let Err(problem) = &result
        && http.0.auth.limiter.count_on_node(LOG_LINES, webhook.id.as_bytes()).await.is_ok()
    {
        // The detail is left out, because a moderation rule or a before-send hook may quote the text there.
        tracing::warn!(webhook = %webhook.id, room = %webhook.room, code = problem.code.text(), "incoming webhook refused");
    }
    result.map(|()| "ok")
}

async fn post(http: &Http, webhook: &IncomingWebhook, key: Key, body: axum::body::Body) -> Result<(), Problem> {
    let bot = webhook.bot;
    admit(http, bot).await?;
    if http.0.auth.accounts.is_disabled(bot).await? {
        return Err(Problem::new(ErrorCode::Forbidden, "this webhook's bot is disabled"));
    }
    let too_long = |_| Problem::new(ErrorCode::TooLong, "the payload must have at most 1 MiB");
    let payload = axum::body::to_bytes(body, PAYLOAD_BYTES_MAX).await.map_err(too_long)?;
    let texts = slack::messages(&payload)?;
    // All parts are admitted first, so that a rate limit never leaves half an alert.
    for _ in 1..texts.len() {
        admit(http, bot).await?;
    }
    if texts.len() == 1 || key.is_given() {
        return post_parts(http, webhook, key, texts, &mut 0).await;
    }
    // Only a failed attempt is remembered, because a sender may repeat a delivered alert on purpose.
    let api = http.service::<Arc<ServerApi>>()?;
    let digest: [u8; 32] =
        Sha256::new_with_prefix(b"hubbub split alert").chain_update(webhook.id.as_bytes()).chain_update(texts.concat()).finalize().into();
    let failed: Option<(String, usize)> = match api.ephemeral.take(digest).await {
        Ok(Taken::Consumed(progress)) => serde_json::from_slice(&progress).ok(),
        _ => None,
    };
    let (attempt, mut posted) = failed.unwrap_or_else(|| (uuid::Uuid::new_v4().to_string(), 0));
    let mut resumable = Key::internal(attempt.clone());
    resumable.parent = key.parent;
    let result = post_parts(http, webhook, resumable, texts, &mut posted).await;
    if result.is_err() {
        let progress = serde_json::json!([attempt, posted]).to_string();
        let _ = api.ephemeral.put_single_use(digest, progress.into(), RESUME_WINDOW).await;
    }
    result
}

/// Skips the first `posted` parts, and adds those that it posts to the count.
async fn post_parts(http: &Http, webhook: &IncomingWebhook, key: Key, texts: Vec<String>, posted: &mut usize) -> Result<(), Problem> {
    let mut keys: Vec<Key> = (1..texts.len()).map(|part| key.step(&part.to_string())).collect();
    keys.insert(0, key);
    for (text, key) in texts.into_iter().zip(keys).skip(*posted) {
        match http.submit(webhook.bot, webhook.room, key, None, RoomCommand::Post { text, reply: None, origin: None }).await {
            Err(problem) if problem.code == ErrorCode::NotFound => {
                return Err(Problem::new(ErrorCode::NotFound, "this webhook's bot is no longer in its room"));
            }
            result => _ = result?,
        }
        *posted += 1;
    }
    Ok(())
}

async fn admit(http: &Http, bot: UserId) -> Result<(), Problem> {
    if http.admit(bot).is_err() {
        http.0.auth.limiter.count_on_node(BURST, bot.as_bytes()).await?;
    }
    Ok(())
}
