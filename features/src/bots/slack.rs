//! Converts the payload of a Slack incoming webhook to Markdown.

use schema::ErrorCode;
use schema::error::RequestError;
use serde_json::Value;

use crate::platform::text;
use crate::platform::text::unescape_slack;
use crate::transfer::read::blocks::Converter;
use crate::transfer::read::markup;

/// Accepts JSON under any content type, or a form with the JSON in `payload`. Unknown fields are ignored.
pub fn message_text(body: &[u8]) -> Result<String, RequestError> {
    let invalid = |problem: String| {
        let advice = "send JSON as the body, or as the field `payload` of a URL-encoded form";
        RequestError::new(ErrorCode::BadRequest, format!("the payload is not valid JSON: {problem}; {advice}"))
    };
    let payload = if body.is_empty() { Value::Null } else { super::payload::parse(body).map_err(invalid)? };
    let convert = |text: &str| {
        // The zero-width space keeps text that the sender escaped from becoming a mention.
        let text = text.replace("&lt;@", "&lt;\u{200b}@");
        if payload["mrkdwn"] == false { unescape_slack(&text) } else { markup::slack(&text, &|_| None) }
    };
    let text = Converter { markup: &convert }.message(payload["text"].as_str().unwrap_or_default(), &payload, false).replace('\0', "");
    if text.trim().is_empty() {
        return Err(RequestError::new(
            ErrorCode::BadRequest,
            r#"expected JSON with a non-empty `text`, `blocks` or `attachments`, such as {"text": "Hello"}"#,
        ));
    }
    Ok(text)
}

/// Like [`message_text`], as messages that each fit the size limit.
pub fn messages(body: &[u8]) -> Result<Vec<String>, RequestError> {
    Ok(text::split(&message_text(body)?))
}
