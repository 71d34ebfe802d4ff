//! The assistant's metrics.

use metrics::{Counter, Histogram, counter, histogram};
use schema::rest::AssistantOutcome;

/// Exports the metrics before their first use.
pub fn register() {
    let _ = (tokens("prompt"), tokens("completion"), requests(AssistantOutcome::Complete), first_token());
}

pub fn tokens(kind: &'static str) -> Counter {
    counter!(description: "Prompt and completion tokens, as reported by the model endpoint or else estimated.", "hubbub_assistant_tokens_total", "kind" => kind)
}

pub fn requests(outcome: AssistantOutcome) -> Counter {
    let outcome = serde_json::json!(outcome).as_str().unwrap_or_default().to_owned();
    counter!(description: "Assistant answers and summaries, by outcome.", "hubbub_assistant_requests_total", "outcome" => outcome)
}

pub(crate) fn first_token() -> Histogram {
    histogram!(description: "Time from a request to the model endpoint until its first text.", "hubbub_assistant_first_token_seconds")
}
