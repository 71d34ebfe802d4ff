//! Pure. Decodes a streamed chat completion: server-sent events whose data is JSON.

use schema::rest::AssistantOutcome as Outcome;
use serde_json::Value;

use super::failure;

const EVENT_BYTES_MAX: usize = 1024 * 1024;
/// Endpoints share no error code for a prompt that is too long.
const OVERFLOW_HINTS: [&str; 6] =
    ["context length", "context size", "context window", "too long", "too many tokens", "maximum number of tokens"];

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Decoder {
    line: Vec<u8>,
    data: Vec<u8>,
    /// The HTTP status that it stands for, and the event.
    error: Option<(u16, String)>,
    /// The decoded text that the caller has not taken yet.
    pub text: String,
    /// The number of events so far. Keep-alive comments do not count.
    pub events: u64,
    /// Prompt and completion tokens.
    pub usage: Option<(u64, u64)>,
    /// Set once the text is final. The usage may still follow.
    pub outcome: Option<Outcome>,
    /// Further input is ignored.
    pub is_done: bool,
}

impl Decoder {
    /// The input may be split anywhere.
    pub fn push(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            match byte {
                _ if self.is_done => return,
                b'\r' => {}
                b'\n' => self.end_line(),
                _ if self.line.len() + self.data.len() >= EVENT_BYTES_MAX => self.end(Outcome::Failed),
                _ => self.line.push(byte),
            }
        }
    }

    /// The connection has ended.
    pub fn close(&mut self) {
        self.push(b"\n\n");
        self.end(Outcome::Interrupted);
    }

    /// The event that reported an error. It may quote the prompt.
    pub fn error(&self) -> Option<&str> {
        self.error.as_ref().map(|(_, event)| event.as_str())
    }

    /// Whether another request may succeed, after this one has ended without text.
    pub(super) fn is_worth_retrying(&self, outcome: Outcome) -> bool {
        match &self.error {
            Some((status, event)) => failure::is_temporary(*status, event, outcome),
            None => matches!(outcome, Outcome::Complete | Outcome::Interrupted | Outcome::Failed),
        }
    }

    fn end(&mut self, outcome: Outcome) {
        self.outcome = self.outcome.or(Some(outcome));
        self.is_done = true;
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        if let Some(data) = line.strip_prefix(b"data:") {
            self.data.extend_from_slice(data.trim_ascii());
        } else if let Some(error) = line.strip_prefix(b"error:") {
            // Older versions of llama.cpp use a field of their own.
            self.apply(&serde_json::json!({ "error": serde_json::from_slice::<Value>(error).unwrap_or_default() }));
        } else if line.is_empty() && !self.data.is_empty() {
            let data = std::mem::take(&mut self.data);
            self.events += 1;
            match serde_json::from_slice::<Value>(&data) {
                Ok(chunk) => self.apply(&chunk),
                Err(_) if data == b"[DONE]" => self.end(Outcome::Complete),
                Err(_) => self.end(Outcome::Interrupted),
            }
        }
    }

    fn apply(&mut self, chunk: &Value) {
        if let Some(error) = failure::error_in(chunk) {
            let status = failure::status_of(error);
            self.error = Some((status, chunk.to_string()));
            return self.end(classify_error(status.into(), &error.to_string()));
        }
        let usage = &chunk["usage"];
        let choice = &chunk["choices"][0];
        self.usage = usage["prompt_tokens"].as_u64().zip(usage["completion_tokens"].as_u64()).or(self.usage);
        let delta = &choice["delta"];
        // Mistral sends a list of typed parts, with the reasoning as a type of its own.
        let parts = delta["content"].as_array().into_iter().flatten().filter(|part| part["type"] == "text").map(|part| &part["text"]);
        self.text.extend(parts.chain([&delta["content"], &delta["refusal"]]).filter_map(Value::as_str));
        self.outcome = match choice["finish_reason"].as_str() {
            None | Some("") => self.outcome,
            Some("length") => Some(Outcome::Truncated),
            Some("content_filter") => Some(Outcome::Blocked),
            Some("error") => Some(Outcome::Failed),
            Some(_) => Some(Outcome::Complete),
        };
    }
}

pub(crate) fn classify_error(status: u64, body: &str) -> Outcome {
    let body = body.to_lowercase().replace('_', " ");
    match status {
        429 => Outcome::ModelRateLimited,
        408 | 504 => Outcome::Timeout,
        413 => Outcome::ContextOverflow,
        400 if body.contains("\"content filter\"") => Outcome::Blocked,
        403 if body.contains("flagged") => Outcome::Blocked,
        _ if OVERFLOW_HINTS.iter().any(|hint| body.contains(hint)) => Outcome::ContextOverflow,
        _ => Outcome::Failed,
    }
}
