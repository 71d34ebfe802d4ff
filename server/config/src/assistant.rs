//! AI assistant settings.

use std::time::Duration;

use features::assistant::{Model, Reasoning};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

/// The AI assistant. It is off until `url` and `model` are set. Use the same settings on every node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Assistant {
    /// Base URL of an OpenAI-compatible API, such as `http://127.0.0.1:8000/v1`.
    pub url: String,
    /// Model name to request.
    pub model: String,
    /// API key, sent as a bearer token. Prefer `HUBBUB_ASSISTANT_KEY_FILE`.
    pub key: String,
    /// Added to the system prompt in every room.
    pub instructions: String,
    /// Estimated tokens in a prompt. Together with `answer_tokens` it should fit the model's context window.
    pub context_tokens: u32,
    /// Most tokens in an answer, including the model's reasoning.
    pub answer_tokens: u32,
    /// The `reasoning_effort` to request, such as `low`. Empty: the model's default.
    pub reasoning_effort: String,
    /// Hide all text up to `</think>`, for servers whose chat template opens the reasoning section.
    pub reasoning_prefilled: bool,
    /// Longest wait for the model's next output, and for a free permit under `concurrency`.
    pub timeout_ms: u32,
    /// Concurrent model requests per node.
    pub concurrency: u32,
    /// Questions and summaries per user and hour.
    pub requests_per_hour: u32,
}

impl Default for Assistant {
    fn default() -> Self {
        Self {
            url: String::new(),
            model: String::new(),
            key: String::new(),
            instructions: String::new(),
            context_tokens: 12_000,
            answer_tokens: 2_000,
            reasoning_effort: String::new(),
            reasoning_prefilled: false,
            timeout_ms: 60_000,
            concurrency: 4,
            requests_per_hour: 120,
        }
    }
}

impl Assistant {
    /// The chat completions URL. `url` may also be a bare origin or the full URL. `None` if it is empty or invalid.
    pub fn endpoint(&self) -> Option<Url> {
        let mut url = Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
        let path = match url.path().trim_end_matches('/') {
            "" => "/v1/chat/completions".to_owned(),
            base => format!("{}/chat/completions", base.trim_end_matches("/chat/completions")),
        };
        url.set_path(&path);
        Some(url)
    }

    /// `None` if the assistant is off.
    pub fn model(&self, outbound: &features::outbound::Outbound) -> Option<(Model, Reasoning)> {
        let model = Model {
            url: self.endpoint()?,
            client: outbound.trusted().clone(),
            name: self.model.clone(),
            key: self.key.trim().to_owned(),
            answer_tokens: self.answer_tokens,
            timeout: Duration::from_millis(self.timeout_ms.into()),
        };
        Some((model, Reasoning { effort: self.reasoning_effort.clone(), prefilled: self.reasoning_prefilled }))
    }

    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        if self.url.is_empty() {
            return Ok(());
        }
        let url = self.endpoint().ok_or(("assistant.url", "expected a URL such as \"http://127.0.0.1:8000/v1\""))?;
        let rules = [
            (url.password().is_none(), "assistant.url", "the URL must not contain a password; use assistant.key"),
            (!self.model.is_empty(), "assistant.model", "is required with assistant.url"),
            (self.key.trim().bytes().all(|byte| byte.is_ascii_graphic()), "assistant.key", "must be ASCII without spaces"),
            (self.context_tokens >= 256, "assistant.context_tokens", "must be at least 256"),
            (self.answer_tokens > 0, "assistant.answer_tokens", "must be at least 1"),
            ((1..=600_000).contains(&self.timeout_ms), "assistant.timeout_ms", "must be between 1 and 600000"),
            ((1..=10_000).contains(&self.concurrency), "assistant.concurrency", "must be between 1 and 10000"),
            ((1..=1_000_000).contains(&self.requests_per_hour), "assistant.requests_per_hour", "must be between 1 and 1000000"),
        ];
        rules.into_iter().find(|(holds, ..)| !holds).map_or(Ok(()), |(_, key, problem)| Err((key, problem)))
    }
}
