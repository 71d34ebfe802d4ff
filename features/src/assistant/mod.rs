//! The AI assistant: a bot that answers mentions and direct messages through an OpenAI-compatible endpoint.
//!
//! Answers are generated on the room's owner node and stream as signals. The question's feed cursor advances only after the final
//! answer is posted, under a request id derived from the question, so a takeover repeats the generation but never the message.

mod completion;
mod context;
mod failure;
mod generate;
mod keywords;
mod live;
mod model;
pub mod output;
mod prompt;
mod questions;
pub mod reasoning;
mod rooms;
mod service;
pub mod stream;
mod summary;
mod telemetry;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use schema::UserId;
use schema::error::RequestError;
use schema::rest::{AssistantAnswer, AssistantInfo};
use store::Ephemeral;

pub use self::model::{Model, Reasoning};
pub use self::rooms::PersonalInstructions;
pub use self::summary::Summarize;
pub use self::telemetry::register as register_metrics;
use crate::moderation::Moderation;
use crate::platform::fault::Fault;
use crate::platform::shares::FairSemaphore;
use crate::search::Search;
use crate::streams::live::LiveSet;
use crate::{Host, feed};

/// Rooms that can wait for a model request on one node. Further rooms wait in the feed.
const WAITING_ROOMS: usize = 60;

pub struct Settings {
    pub instructions: String,
    pub context_tokens: usize,
    pub concurrency: usize,
    pub requests_per_hour: u32,
    /// How long a request may wait for the concurrency limit.
    pub queue_timeout: Duration,
    /// The base of links to sources. May be empty.
    pub public_url: String,
}

pub struct Assistant {
    host: Host,
    settings: Settings,
    model: Model,
    reasoning: Reasoning,
    /// Whether the latest whole answer started with it.
    expects_unmarked_reasoning: AtomicBool,
    fault: Fault,
    search: Search,
    moderation: Moderation,
    ephemeral: Arc<dyn Ephemeral>,
    permits: FairSemaphore,
    answers: LiveSet<AssistantAnswer>,
}

impl Assistant {
    pub fn new(
        host: Host,
        settings: Settings,
        model: Model,
        search: Search,
        moderation: Moderation,
        ephemeral: Arc<dyn Ephemeral>,
    ) -> Arc<Self> {
        Self::with_reasoning(host, settings, model, Reasoning::default(), search, moderation, ephemeral)
    }

    pub fn with_reasoning(
        host: Host,
        settings: Settings,
        model: Model,
        reasoning: Reasoning,
        search: Search,
        moderation: Moderation,
        ephemeral: Arc<dyn Ephemeral>,
    ) -> Arc<Self> {
        let permits = FairSemaphore::new("assistant", settings.concurrency);
        let answers = LiveSet::default();
        let assistant = Arc::new(Self {
            host,
            settings,
            model,
            reasoning,
            expects_unmarked_reasoning: AtomicBool::new(false),
            fault: Fault::default(),
            search,
            moderation,
            ephemeral,
            permits,
            answers,
        });
        assistant.host.serve(&assistant);
        assistant
    }

    /// Fails while this node's latest model request had a problem.
    pub fn health_check(&self) -> impl Fn() -> Result<(), String> + use<> {
        self.fault.health_check()
    }

    /// Answers questions until the future is dropped.
    pub async fn run(self: Arc<Self>) {
        let limits = feed::Limits { concurrency: self.settings.concurrency + WAITING_ROOMS, ..feed::Limits::default() };
        feed::run(self.host.clone(), questions::Questions(self), limits).await;
    }

    pub async fn info(&self) -> Result<AssistantInfo, RequestError> {
        let exists = self.host.is_bot(UserId::ASSISTANT).await?;
        let available = exists && !self.is_disabled().await?;
        Ok(AssistantInfo { available, user: UserId::ASSISTANT, model: self.model.name.clone() })
    }

    async fn is_disabled(&self) -> Result<bool, RequestError> {
        Ok(self.host.is_disabled(UserId::ASSISTANT).await?)
    }
}
