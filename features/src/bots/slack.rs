//! Converts the payload of a Slack incoming webhook to Markdown.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use schema::ErrorCode;
use serde_json::Value;

use crate::Error;

/// The first alternative matches what must stay as it is: code, bare URLs and emphasis that is already Markdown.
static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?x)
        `[^`\n]+` | https?://\S+ | \*\*[^\n]+?\*\* | ~~[^\n]+?~~
        | ```(?<block>(?s).+?)```
        | <(?<url>(?:https?|mailto):[^|<>\s]+)(?:\|(?<label>[^<>]+))?>
        | <!(?<everyone>here|channel|everyone)(?:\|[^<>]*)?>
        | \B\*(?<bold>[^*\s](?:[^*\n]*[^*\s])?)\*\B
        | \B~(?<strike>[^~\s](?:[^~\n]*[^~\s])?)~\B";
    Regex::new(pattern).expect("the pattern is valid")
});

/// Accepts JSON under any content type, or a form with the JSON in `payload`. Unknown fields are ignored.
pub fn message_text(body: &[u8]) -> Result<String, Error> {
    let from_form = || serde_json::from_str(&url::form_urlencoded::parse(body).find(|(name, _)| name == "payload")?.1).ok();
    let payload: Value =
        serde_json::from_slice(body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body)).ok().or_else(from_form).unwrap_or_default();
    let text = paragraphs(&payload).join("\n\n");
    if text.is_empty() {
        return Err(Error::new(ErrorCode::BadRequest, r#"expected JSON with a non-empty `text`, such as {"text": "Hello"}"#));
    }
    let text = if payload["mrkdwn"] == false { text } else { markdown(&text) };
    // The zero-width space keeps text that the sender escaped from becoming a mention.
    Ok(text.replace("&lt;@", "<\u{200b}@").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"))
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

fn markdown(text: &str) -> String {
    MARKUP.replace_all(text, convert).into_owned()
}

fn convert(found: &Captures<'_>) -> String {
    let group = |name: &str| found.name(name).map(|group| group.as_str());
    if let (Some(url), Some(label)) = (group("url"), group("label")) {
        format!("[{label}]({})", url.replace('(', "%28").replace(')', "%29"))
    } else if let Some(code) = group("block") {
        format!("\n```\n{}\n```\n", code.trim_matches('\n'))
    } else if let Some(name) = group("everyone") {
        // Plain text: the room would refuse the whole message if the bot may not notify everyone.
        format!("@{name}")
    } else if let Some(text) = group("bold") {
        format!("**{}**", markdown(text))
    } else if let Some(text) = group("strike") {
        format!("~~{}~~", markdown(text))
    } else {
        found[0].to_owned()
    }
}
