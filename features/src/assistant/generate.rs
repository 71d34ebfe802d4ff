//! Generates one answer or summary within the rate, concurrency and context limits, and publishes its text as it grows.

use std::sync::atomic::Ordering;
use std::time::Duration;

use schema::UserId;
use schema::error::RequestError;
use schema::rest::AssistantOutcome as Outcome;
use sha2::{Digest, Sha256};
use store::ephemeral::Budget;
use tokio::time::{sleep, timeout};

use super::Assistant;
use super::live::LiveAnswer;
use super::prompt::{Context, Prompt};

const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The prompt is halved each time the endpoint finds it too long.
const PROMPT_ATTEMPTS: usize = 4;
const HOUR_MS: u64 = 3_600_000;

#[derive(Default)]
pub(crate) struct Generated {
    pub text: String,
    pub sources: Vec<u64>,
}

impl Assistant {
    /// Counts a request, and returns whether the user's rate limit allows it.
    pub(super) async fn admit(&self, user: UserId) -> Result<bool, RequestError> {
        let burst = self.settings.requests_per_hour;
        let budget = Budget { name: "assistant requests", burst, interval_ms: HOUR_MS / u64::from(burst) };
        Ok(self.ephemeral.count(budget, Sha256::digest(user).into()).await?.is_ok())
    }

    pub(super) async fn generate(&self, live: &LiveAnswer, context: &Context) -> (Generated, Outcome) {
        let mut generated = Generated::default();
        let outcome = tokio::select! {
            outcome = self.query_model(live, context, &mut generated) => outcome,
            () = live.stop.notified() => Outcome::Stopped,
            () = self.until_abandoned(live) => Outcome::Interrupted,
        };
        if outcome == Outcome::Complete && generated.text.is_empty() {
            return (generated, Outcome::Failed);
        }
        (generated, outcome)
    }

    /// Returns when the room has moved or is encrypted, or the assistant or the reader of a summary has been removed from it.
    async fn until_abandoned(&self, live: &LiveAnswer) {
        let members = [UserId::ASSISTANT, if live.is_private { live.user } else { UserId::ASSISTANT }];
        loop {
            sleep(RECHECK_INTERVAL).await;
            let is_removed = self.host.roles(live.room, &members).await.is_ok_and(|roles| roles.contains(&None));
            if is_removed || !self.host.owns(live.room) || live.is_encrypted().await.unwrap_or(false) {
                return;
            }
        }
    }

    async fn query_model(&self, live: &LiveAnswer, context: &Context, generated: &mut Generated) -> Outcome {
        let tenant = crate::tenants::share_of(&self.host, live.user).await;
        let Ok(_permit) = timeout(self.settings.queue_timeout, self.permits.acquire(tenant)).await else { return Outcome::Busy };
        let mut budget = self.settings.context_tokens;
        for _ in 0..PROMPT_ATTEMPTS {
            let Some(prompt) = context.prompt(budget) else { break };
            if live.is_private && prompt.history == 0 {
                break;
            }
            live.limit_coverage(prompt.history);
            generated.sources.clone_from(&prompt.sources);
            let outcome = self.attempt(live, &prompt, &mut generated.text).await;
            if outcome != Outcome::ContextOverflow || !generated.text.is_empty() {
                return outcome;
            }
            if prompt.history + prompt.sources.len() == 0 {
                break;
            }
            budget = context.required_tokens().max(prompt.tokens / 2);
        }
        Outcome::ContextOverflow
    }

    async fn attempt(&self, live: &LiveAnswer, prompt: &Prompt, text: &mut String) -> Outcome {
        let holds_back = self.expects_unmarked_reasoning.load(Ordering::Relaxed);
        let (outcome, problem) = match self.model.complete(prompt, &self.reasoning, holds_back).await {
            Ok(mut completion) => {
                let outcome = live.relay(&self.moderation, UserId::ASSISTANT, &mut completion, text).await;
                if outcome == Outcome::Complete || completion.filter.was_prefilled() {
                    self.expects_unmarked_reasoning.store(completion.filter.was_prefilled(), Ordering::Relaxed);
                }
                if let Some(messages) = prompt.history_read(completion.decoder.usage) {
                    live.limit_coverage(messages);
                }
                (outcome, self.model.diagnose(prompt, &completion, outcome))
            }
            Err(failure) => (failure.outcome, Some(failure.reason)),
        };
        if let Some(reason) = &problem {
            tracing::warn!(reason, ?outcome, "a model request had a problem");
        }
        // These two concern one question, not the service.
        self.fault.set(problem.as_deref().filter(|_| !matches!(outcome, Outcome::Blocked | Outcome::ContextOverflow)));
        outcome
    }
}
