//! Converts the payload of a Slack incoming webhook to Markdown.

use schema::ErrorCode;
use serde_json::Value;

use crate::Error;
use crate::transfer::read::markup;

/// Accepts JSON under any content type, or a form with the JSON in `payload`. Unknown fields are ignored.
pub fn message_text(body: &[u8]) -> Result<String, Error> {
    let from_form = || serde_json::from_str(&url::form_urlencoded::parse(body).find(|(name, _)| name == "payload")?.1).ok();
    let payload: Value =
        serde_json::from_slice(body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body)).ok().or_else(from_form).unwrap_or_default();
    let text = paragraphs(&payload).join("\n\n");
    if text.is_empty() {
        return Err(Error::new(ErrorCode::BadRequest, r#"expected JSON with a non-empty `text`, such as {"text": "Hello"}"#));
    }
    // The zero-width space keeps text that the sender escaped from becoming a mention.
    let text = text.replace("&lt;@", "&lt;\u{200b}@");
    Ok(if payload["mrkdwn"] == false { markup::slack_unescape(&text) } else { markup::slack(&text, &|_| None) })
}

/// `text` summarises `blocks`, so blocks count only without it. Attachments add to both.
fn paragraphs(payload: &Value) -> Vec<&str> {
    let mut found = Vec::from_iter(non_empty(&payload["text"]));
    if found.is_empty() {
        found.extend(payload["blocks"].as_array().into_iter().flatten().filter_map(|block| non_empty(&block["text"]["text"])));
    }
    for attachment in payload["attachments"].as_array().into_iter().flatten() {
        let before = found.len();
        found.extend(["pretext", "title", "text"].into_iter().filter_map(|field| non_empty(&attachment[field])));
        if found.len() == before {
            found.extend(non_empty(&attachment["fallback"]));
        }
    }
    found
}

fn non_empty(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.trim().is_empty())
}
