//! Starts the AI assistant if it is configured.

use std::sync::Arc;
use std::time::Duration;

use features::Host;
use features::assistant::{Assistant, PersonalInstructions, Settings, Summarize, register_metrics};
use features::bots::{Bots, is_bot};
use features::commands::Commands;
use features::moderation::Moderation;
use features::search::Search;
use futures_util::FutureExt;
use hubbub_auth::Accounts;
use schema::{RoomId, UserId};

use super::context::Wiring;

const RETRY_DELAY: Duration = Duration::from_secs(1);

pub fn start(
    cx: &mut Wiring<'_>,
    accounts: &Arc<Accounts>,
    search: &Search,
    moderation: &Moderation,
    commands: &Commands,
    bots: &Bots,
) -> Option<Arc<Assistant>> {
    register_metrics();
    cx.personal_data.push(Arc::new(PersonalInstructions(cx.host.clone())));
    cx.room_data.push(Arc::new(PersonalInstructions(cx.host.clone())));
    let config = cx.config.assistant.clone();
    let (model, reasoning) = config.model(&cx.outbound)?;
    let settings = Settings {
        instructions: config.instructions,
        context_tokens: config.context_tokens as usize,
        concurrency: config.concurrency as usize,
        requests_per_hour: config.requests_per_hour,
        queue_timeout: model.timeout,
        public_url: cx.config.node.public_url.clone(),
    };
    let assistant =
        Assistant::with_reasoning(cx.host.clone(), settings, model, reasoning, search.clone(), moderation.clone(), cx.ephemeral.clone());
    cx.health.note_while("assistant", assistant.health_check());
    commands.register(Arc::new(Summarize(assistant.clone())));
    cx.tasks.spawn(ensure_account(cx.host.clone(), accounts.clone(), bots.clone()).boxed());
    cx.tasks.spawn(assistant.clone().run().boxed());
    Some(assistant)
}

async fn ensure_account(host: Host, accounts: Arc<Accounts>, bots: Bots) {
    loop {
        match create_account(&host, &accounts, &bots).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => tracing::warn!(error = format!("{error:#}"), "cannot create the assistant's account; retrying"),
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Returns whether nothing is left to do. Only one node creates the account, so that nodes do not compete for its username.
async fn create_account(host: &Host, accounts: &Accounts, bots: &Bots) -> anyhow::Result<bool> {
    if is_bot(host.records(), UserId::ASSISTANT).await? || accounts.is_disabled(UserId::ASSISTANT).await? {
        return Ok(true);
    }
    if !host.owns(RoomId::default()) {
        return Ok(false);
    }
    let name = if accounts.user_named("assistant").await?.is_some() { "assistant.bot" } else { "assistant" };
    accounts.mark_managed(UserId::ASSISTANT).await?;
    accounts.add_placeholder(UserId::ASSISTANT, name, "Assistant").await?;
    bots.register(UserId::ASSISTANT).await?;
    Ok(true)
}
