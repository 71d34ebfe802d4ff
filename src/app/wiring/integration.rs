//! Starts the server API, webhooks and bots.

use std::sync::Arc;
use std::time::Duration;

use actors::worker_queue::{WorkerCommand, WorkerQueue};
use anyhow::Context;
use features::bots::Bots;
use features::commands::{Commands, Invite, Me, Shrug};
use features::integrations::Registry;
use features::moderation::{AuditNames, Moderation};
use features::server_api::{ApiKeys, AppData, ServerRooms};
use features::streams::{self, Streams};
use features::webhooks::{BeforeSend, Notices, Webhooks};
use futures_util::FutureExt;
use hubbub_admin::canary::{is_canary, is_canary_room};
use hubbub_auth::Tokens;
use hubbub_http::ServerApi;

use super::context::Wiring;

const LOAD_RETRIES: usize = 30;
const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Integration {
    pub server_api: Arc<ServerApi>,
    pub webhooks: Webhooks,
    pub notices: Notices,
    pub before_send: BeforeSend,
    pub audit_names: AuditNames,
    pub streams: Arc<Streams>,
    pub bots: Bots,
    pub commands: Commands,
}

pub async fn start(cx: &mut Wiring<'_>, moderation: &Moderation) -> anyhow::Result<Integration> {
    let registry = Registry::with_issuer(cx.host.clone(), cx.config.jwt.issuer.clone());
    load(&registry).await?;
    cx.tasks.spawn(registry.clone().run().boxed());

    let data = AppData::new(cx.host.clone());
    cx.personal_data.push(Arc::new(data.clone()));
    cx.room_data.push(Arc::new(data.clone()));
    let server_api = Arc::new(ServerApi {
        host: cx.host.clone(),
        keys: ApiKeys::new(registry.clone()),
        rooms: ServerRooms::new(cx.host.clone(), data.clone()),
        data: data.clone(),
        issuer: cx.config.jwt.issuer.clone(),
        ephemeral: cx.ephemeral.clone(),
        budget: cx.config.api_keys.budget(),
    });

    let webhooks = Webhooks::new(registry.clone(), cx.outbound.clone(), data.clone())
        .without(|event| is_canary_room(event.room) && (is_canary(event.user) || event.user == schema::UserId::SYSTEM));
    cx.tasks.spawn(webhooks.clone().run().boxed());
    let notices = Notices::new(registry.clone());
    let before_send = BeforeSend::new(registry.clone(), cx.outbound.clone(), data.clone());

    let settings = streams::Settings { idle_timeout: STREAM_IDLE_TIMEOUT, secret: cx.secret("streams") };
    let audit_names = AuditNames::new(registry.clone(), moderation.settings.clone());
    let streams = Streams::new(registry.clone(), moderation.clone(), before_send.clone(), settings);

    let bots = Bots::new(registry.clone());
    cx.personal_data.push(Arc::new(bots.clone()));
    cx.room_data.push(Arc::new(bots.clone()));

    let commands = Commands::new(registry, cx.outbound.clone(), data);
    commands.register(Arc::new(Invite(cx.host.clone())));
    commands.register(Arc::new(Me));
    commands.register(Arc::new(Shrug));
    Ok(Integration { server_api, webhooks, notices, before_send, audit_names, streams, bots, commands })
}

/// Refuses the tokens that a revoked API key issued, and closes their connections.
pub(crate) fn enforce_key_revocations(cx: &mut Wiring<'_>, keys: &ApiKeys, tokens: Arc<Tokens>, queues: Vec<WorkerQueue>) {
    let on_revoked = move |key| {
        tokens.apply_key_revocation(key);
        queues.iter().for_each(|queue| queue.push(WorkerCommand::RevokeKey(key)));
    };
    cx.tasks.spawn(keys.clone().watch_revocations(on_revoked).boxed());
}

/// The node must not accept messages before it knows whether there is a before-send hook.
async fn load(registry: &Registry) -> anyhow::Result<()> {
    for _ in 0..LOAD_RETRIES {
        if registry.reload().await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    registry.reload().await.context("cannot load API keys and webhooks from the store")
}
