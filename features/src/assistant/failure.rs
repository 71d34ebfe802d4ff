//! Pure. Finds the error in a response that has status 200, and decides which errors are worth a retry.

use schema::rest::AssistantOutcome as Outcome;
use serde_json::Value;

/// Parts of the codes and types that providers send in place of a status. The first match wins.
const STATUS_BY_NAME: [(u16, &[&str]); 9] = [
    (429, &["ratelimit", "toomanyrequests", "quota", "throttl"]),
    (503, &["overloaded", "unavailable"]),
    (504, &["timeout"]),
    (413, &["toolarge"]),
    (401, &["authentication", "apikey", "unauthorized"]),
    (402, &["billing", "payment"]),
    (403, &["permission", "forbidden"]),
    (404, &["notfound"]),
    (400, &["invalid", "badrequest", "contentfilter", "policy", "contextlength"]),
];

/// The error that an event or a body reports. Some versions of vLLM do not wrap it.
pub(crate) fn error_in(json: &Value) -> Option<&Value> {
    if json["object"] == "error" {
        return Some(json);
    }
    [&json["error"], &json["choices"][0]["error"]].into_iter().find(|error| !error.is_null())
}

/// The HTTP status that the error stands for. The server has accepted the request, so an unknown error counts as its own.
pub fn status_of(error: &Value) -> u16 {
    let code = &error["code"];
    let number = code.as_u64().or_else(|| code.as_str()?.parse().ok());
    if let Some(status @ 400..=599) = number {
        return status as u16;
    }
    let names = [code, &error["type"]].map(|name| name.as_str().unwrap_or_default()).join(" ").to_lowercase().replace('_', "");
    STATUS_BY_NAME.iter().find(|(_, parts)| parts.iter().any(|part| names.contains(part))).map_or(500, |(status, _)| *status)
}

pub fn is_temporary(status: u16, body: &str, outcome: Outcome) -> bool {
    let is_final = matches!(outcome, Outcome::ContextOverflow | Outcome::Blocked) || body.contains("insufficient_quota");
    matches!(status, 408 | 409 | 429 | 500..) && !is_final
}

#[cfg(test)]
mod tests {
    use super::Outcome::{self, Blocked, Complete, ContextOverflow, Failed, Interrupted, ModelRateLimited, Timeout, Truncated};
    use crate::assistant::stream::Decoder;

    fn check(is_temporary: bool, streams: &[(&str, Outcome)]) {
        for (stream, outcome) in streams {
            let mut decoder = Decoder::default();
            decoder.push(stream.as_bytes());
            decoder.close();
            assert_eq!((decoder.outcome, decoder.is_worth_retrying(*outcome)), (Some(*outcome), is_temporary), "{stream}");
        }
    }

    #[test]
    fn overloads_and_streams_without_text_are_retried() {
        let streams = [
            // OpenAI
            (r#"data: {"error":{"type":"server_error","code":null}}"#, Failed),
            (r#"data: {"error":{"type":"service_unavailable_error","code":"server_is_overloaded"}}"#, Failed),
            (r#"data: {"error":{"type":"invalid_request_error","code":"rate_limit_exceeded"}}"#, ModelRateLimited),
            // OpenRouter
            (r#"data: {"error":{"code":"server_error"},"choices":[{"delta":{"content":""},"finish_reason":"error"}]}"#, Failed),
            (r#"data: {"choices":[{"error":{"code":429},"finish_reason":"error"}]}"#, ModelRateLimited),
            (r#"data: {"choices":[{"finish_reason":"error"}]}"#, Failed),
            // Anthropic
            (concat!("event: error\n", r#"data: {"type":"error","error":{"type":"overloaded_error"}}"#), Failed),
            (r#"data: {"type":"error","error":{"type":"timeout_error"}}"#, Timeout),
            // vLLM, LiteLLM and Ollama
            (r#"data: {"object":"error","type":"InternalServerError","code":500}"#, Failed),
            (r#"data: {"error":{"type":"None","code":"429"}}"#, ModelRateLimited),
            (r#"data: {"error":"the runner stopped"}"#, Failed),
            (r#"data: {"choices":[{"delta":{"role":"assistant","content":""}}]}"#, Interrupted),
            ("", Interrupted),
            ("data: [DONE]", Complete),
        ];
        check(true, &streams);
    }

    #[test]
    fn errors_about_the_request_or_the_account_are_final() {
        let streams = [
            (r#"data: {"error":{"type":"insufficient_quota"}}"#, ModelRateLimited),
            (r#"data: {"error":{"type":"invalid_request_error"}}"#, Failed),
            (r#"data: {"error":{"type":"authentication_error"}}"#, Failed),
            (r#"data: {"error":{"code":402}}"#, Failed),
            (r#"data: {"error":{"code":"400"}}"#, Failed),
            (r#"data: {"error":{"code":"content_filter"}}"#, Blocked),
            (r#"data: {"error":{"code":500,"message":"over the context length"}}"#, ContextOverflow),
            (r#"error: {"code":400,"message":"over the context size"}"#, ContextOverflow),
            (r#"data: {"choices":[{"finish_reason":"content_filter"}]}"#, Blocked),
            (r#"data: {"choices":[{"finish_reason":"length"}]}"#, Truncated),
        ];
        check(false, &streams);
    }
}
