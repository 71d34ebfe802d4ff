//! The client of an OpenAI-compatible chat completions endpoint.

use std::time::Duration;

use reqwest::{Client, Response, header};
use schema::rest::AssistantOutcome as Outcome;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout, timeout_at};
use url::Url;

use super::prompt::{Prompt, estimate_tokens};
use super::stream::{Decoder, classify_error};
use super::telemetry;
use crate::outbound::{describe, read_limited};

const DURATION_MAX: Duration = Duration::from_secs(600);
/// How long to wait for the usage after the text is complete.
const USAGE_WAIT: Duration = Duration::from_secs(1);
const ERROR_BYTES_MAX: usize = 256 * 1024;

pub struct Model {
    pub client: Client,
    /// The full URL of the chat completions resource.
    pub url: Url,
    pub name: String,
    /// May be empty.
    pub key: String,
    pub answer_tokens: u32,
    /// The longest silence before or within a response.
    pub timeout: Duration,
}

impl Model {
    pub(super) async fn complete(&self, prompt: &Prompt) -> Result<Completion, Outcome> {
        let started = Instant::now();
        let response = timeout(self.timeout, self.request(prompt)).await.map_err(|_| Outcome::Timeout)??;
        if response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| !kind.as_bytes().starts_with(b"text/event-stream")) {
            tracing::warn!("the model endpoint did not respond with an event stream; check assistant.url");
            return Err(Outcome::Failed);
        }
        Ok(Completion {
            response,
            decoder: Decoder::default(),
            timeout: self.timeout,
            last_event: started,
            awaiting_text_since: Some(started),
            estimated_usage: (prompt.tokens as u64, 0),
        })
    }

    /// An error body can quote the prompt or the key, so it is neither logged nor shown.
    async fn request(&self, prompt: &Prompt) -> Result<Response, Outcome> {
        let mut body = json!({
            "model": self.name,
            "messages": prompt.messages,
            "max_tokens": self.answer_tokens,
            "stream": true,
            "stream_options": { "include_usage": true },
        });
        loop {
            let request = self.client.post(self.url.clone()).timeout(DURATION_MAX).json(&body);
            let request = if self.key.is_empty() { request } else { request.bearer_auth(&self.key) };
            let response = request.send().await.map_err(|error| {
                tracing::warn!(error = describe(&error), "cannot reach the model endpoint; check assistant.url");
                if error.is_timeout() { Outcome::Timeout } else { Outcome::Failed }
            })?;
            if response.status().is_success() {
                return Ok(response);
            }
            let status = response.status().as_u16();
            let error = read_limited(response, ERROR_BYTES_MAX).await.unwrap_or_default();
            let error = String::from_utf8_lossy(&error);
            let outcome = classify_error(status.into(), &error);
            if outcome != Outcome::Failed || !matches!(status, 400 | 422) || replace_unsupported(&mut body, &error).is_none() {
                tracing::warn!(status, ?outcome, "the model endpoint refused a request; check the assistant settings");
                return Err(outcome);
            }
        }
    }
}

/// Removes or renames the parameter that an error complains about. `None` if nothing is left to change.
fn replace_unsupported(body: &mut Value, error: &str) -> Option<()> {
    let fields = body.as_object_mut()?;
    if error.contains("max_completion_tokens") {
        let limit = fields.remove("max_tokens")?;
        fields.insert("max_completion_tokens".to_owned(), limit);
        return Some(());
    }
    if error.contains("stream_options") { fields.remove("stream_options").map(drop) } else { None }
}

/// A response in progress. Dropping it closes the request and counts its tokens.
pub struct Completion {
    response: Response,
    decoder: Decoder,
    timeout: Duration,
    last_event: Instant,
    awaiting_text_since: Option<Instant>,
    estimated_usage: (u64, u64),
}

impl Completion {
    /// The next piece of text, or how the response ended. It is cancel-safe.
    pub async fn read(&mut self) -> Result<String, Outcome> {
        while self.decoder.text.is_empty() {
            let (outcome, events) = (self.decoder.outcome, self.decoder.events);
            if self.decoder.is_done {
                return Err(outcome.unwrap_or(Outcome::Interrupted));
            }
            let deadline = self.last_event + if outcome.is_some() { USAGE_WAIT } else { self.timeout };
            match timeout_at(deadline, self.response.chunk()).await {
                Ok(Ok(Some(bytes))) => self.decoder.push(&bytes),
                Ok(Ok(None)) => self.decoder.close(),
                Ok(Err(error)) if !error.is_timeout() => self.decoder.close(),
                Ok(Err(_)) | Err(_) => return Err(outcome.unwrap_or(Outcome::Timeout)),
            }
            if self.decoder.events > events {
                self.last_event = Instant::now();
            }
        }
        if let Some(started) = self.awaiting_text_since.take() {
            telemetry::first_token().record(started.elapsed());
        }
        self.estimated_usage.1 += estimate_tokens(&self.decoder.text) as u64;
        Ok(std::mem::take(&mut self.decoder.text))
    }
}

impl Drop for Completion {
    fn drop(&mut self) {
        let (prompt, completion) = self.decoder.usage.unwrap_or(self.estimated_usage);
        telemetry::tokens("prompt").increment(prompt);
        telemetry::tokens("completion").increment(completion);
    }
}
