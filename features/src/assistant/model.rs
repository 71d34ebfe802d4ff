//! The client of an OpenAI-compatible chat completions endpoint.

use std::time::Duration;

use reqwest::{Client, Response, header};
use schema::rest::AssistantOutcome as Outcome;
use schema::timing::Backoff;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout_at};
use url::Url;

use super::completion::Completion;
use super::failure::{error_in, is_temporary, status_of};
use super::prompt::{Context, Prompt};
use super::reasoning::Filter;
use super::stream::classify_error;
use crate::outbound::{Refusal, describe, is_code, read_limited, retry_after};
use crate::streams::live::TextSource;

const DURATION_MAX: Duration = Duration::from_secs(600);
/// As in the providers' own SDKs.
const RETRIES: u32 = 2;
const RETRY_FIRST: Duration = Duration::from_millis(500);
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

/// Settings for models that reason before they answer.
#[derive(Clone, Default)]
pub struct Reasoning {
    /// The `reasoning_effort` parameter. Empty: not sent.
    pub effort: String,
    /// Whether the server's template opens the reasoning section, so that the text has only its end.
    pub prefilled: bool,
}

/// A request that produced no stream.
pub(super) struct Failure {
    pub outcome: Outcome,
    /// For the operator. It has neither the key nor any of a user's prompt.
    pub reason: String,
    /// `None` if the failure is permanent.
    retry_in: Option<Duration>,
}

impl Failure {
    fn permanent(outcome: Outcome, reason: &str) -> Self {
        Self { outcome, reason: reason.to_owned(), retry_in: None }
    }
}

impl Model {
    /// Asks a short question. The error says what to change.
    pub async fn probe(&self, reasoning: &Reasoning) -> Result<(), String> {
        let context = Context { system: "Be brief.".into(), history: Vec::new(), sources: Vec::new(), request: "Say OK.".into() };
        let prompt = Prompt { is_public: true, ..context.prompt(256).unwrap_or_default() };
        let mut completion = self.complete(&prompt, reasoning, false).await.map_err(|failure| failure.reason)?;
        let mut text = String::new();
        loop {
            if let Err(outcome) = completion.read_into(&mut text).await {
                return self.diagnose(&prompt, &completion, outcome).map_or(Ok(()), Err);
            }
        }
    }

    /// Retries temporary failures until the first text has arrived. For `holds_back`, see [`Completion`].
    pub(super) async fn complete(&self, prompt: &Prompt, reasoning: &Reasoning, holds_back: bool) -> Result<Completion, Failure> {
        let started = Instant::now();
        let mut body = self.request_body(prompt, reasoning);
        let mut deadline = started + self.timeout;
        let mut retries = 0;
        loop {
            let usual_delay = Backoff::new(RETRY_FIRST, self.timeout).delay(retries);
            let late = |_| Failure::permanent(Outcome::Timeout, "no response within assistant.timeout_ms");
            let response = timeout_at(deadline, self.request(prompt, &mut body, usual_delay)).await.map_err(late)?;
            let (retry_in, result) = match response {
                Ok(response) => {
                    let mut completion = Completion::new(response, prompt, Filter::new(reasoning.prefilled), started, self.timeout);
                    completion.holds_back = holds_back;
                    let ended = completion.read_ahead().await;
                    // The timeout limits silence, and a model may have reasoned for longer than that.
                    deadline = Instant::now() + self.timeout;
                    (ended.filter(|outcome| completion.decoder.is_worth_retrying(*outcome)).map(|_| usual_delay), Ok(completion))
                }
                Err(failure) => (failure.retry_in, Err(failure)),
            };
            let Some(delay) = retry_in.filter(|delay| retries < RETRIES && Instant::now() + *delay < deadline) else { return result };
            drop(result);
            sleep(delay).await;
            retries += 1;
        }
    }

    /// What the operator should know about a stream that has ended.
    pub(super) fn diagnose(&self, prompt: &Prompt, completion: &Completion, outcome: Outcome) -> Option<String> {
        if let Some(error) = completion.decoder.error() {
            return Some(format!("error within the stream: {}", self.explain(200, error.as_bytes(), prompt)));
        }
        let is_empty = completion.holds_back || completion.filter.answer().is_empty();
        let problem = match outcome {
            Outcome::Truncated if is_empty => {
                "reasoning used every token; raise assistant.answer_tokens, or lower assistant.reasoning_effort"
            }
            Outcome::Complete if is_empty => "the answer was empty; check assistant.model and assistant.reasoning_prefilled",
            Outcome::Timeout => "no output within assistant.timeout_ms",
            Outcome::Interrupted => "the stream ended early; check the model server and any proxy before it",
            _ if completion.filter.was_prefilled() => {
                "the text starts with unmarked reasoning; if it always does, set assistant.reasoning_prefilled"
            }
            _ if prompt.history_read(completion.decoder.usage).is_some() => {
                "the server cut the prompt; enlarge its context window (Ollama: OLLAMA_CONTEXT_LENGTH), or lower assistant.context_tokens"
            }
            _ => return None,
        };
        Some(problem.to_owned())
    }

    fn request_body(&self, prompt: &Prompt, reasoning: &Reasoning) -> Value {
        let mut body = json!({
            "model": self.name,
            "messages": prompt.messages,
            "max_tokens": self.answer_tokens,
            "stream": true,
            "stream_options": { "include_usage": true },
        });
        if !reasoning.effort.is_empty() {
            body["reasoning_effort"] = json!(reasoning.effort);
        }
        body
    }

    /// Opens a stream. Parameters that the endpoint does not support are replaced in `body`.
    async fn request(&self, prompt: &Prompt, body: &mut Value, usual_delay: Duration) -> Result<Response, Failure> {
        loop {
            let request = self.client.post(self.url.clone()).timeout(DURATION_MAX).json(&*body);
            let request = if self.key.is_empty() { request } else { request.bearer_auth(&self.key) };
            let response = request.send().await.map_err(|error| {
                let outcome = if error.is_timeout() { Outcome::Timeout } else { Outcome::Failed };
                let is_broken = error.is_connect() || (error.is_request() && !error.is_timeout());
                Failure { outcome, reason: describe(&error) + "; check assistant.url", retry_in: is_broken.then_some(usual_delay) }
            })?;
            let status = response.status();
            let headers = response.headers();
            if status.is_success() && headers.get(header::CONTENT_TYPE).is_none_or(|kind| kind.as_bytes().starts_with(b"text/event-stream"))
            {
                return Ok(response);
            }
            let delay = retry_after(headers).unwrap_or(usual_delay);
            let is_final = headers.get("x-should-retry").is_some_and(|value| value == "false");
            let error = read_limited(response, ERROR_BYTES_MAX).await.unwrap_or_default();
            let status = if status.is_success() { status_in_body(&error)? } else { status.as_u16() };
            let text = String::from_utf8_lossy(&error);
            let outcome = classify_error(status.into(), &text);
            if outcome == Outcome::Failed && matches!(status, 400 | 422) && replace_unsupported(body, &text).is_some() {
                continue;
            }
            let retry_in = (!is_final && is_temporary(status, &text, outcome)).then_some(delay);
            return Err(Failure { outcome, reason: self.explain(status, &error, prompt), retry_in });
        }
    }

    /// An error about the request's content may quote it in any encoding, so only its code and parameter are kept.
    fn explain(&self, status: u16, body: &[u8], prompt: &Prompt) -> String {
        let private: Vec<&str> = prompt.texts().chain([self.key.as_str()]).collect();
        let mut refusal = Refusal::parse(status, body, &private);
        let remedy = match status {
            401 | 403 => "check assistant.key",
            404 => "check assistant.model and assistant.url",
            402 | 429 => "check the quota at the provider",
            503 | 529 => "the provider is overloaded or still starting",
            _ if prompt.is_public => "check the [assistant] settings",
            _ => {
                let error: Value = serde_json::from_slice(body).unwrap_or_default();
                let parameter = error["error"]["param"].as_str().filter(|name| is_code(name));
                refusal.description = parameter.map(|name| format!("parameter `{name}`")).unwrap_or_default();
                "run `hubbub config check --connect` for the description"
            }
        };
        format!("{refusal}; {remedy}")
    }
}

/// Some gateways report an error as JSON with status 200.
fn status_in_body(body: &[u8]) -> Result<u16, Failure> {
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    error_in(&json)
        .map(status_of)
        .ok_or_else(|| Failure::permanent(Outcome::Failed, "the response is not an event stream; check assistant.url"))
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
