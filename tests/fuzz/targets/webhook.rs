//! The payload of an incoming webhook: any body yields text or a clear error.

use features::bots::slack::{message_text, messages};
use features::platform::text::split;
use schema::limits::TEXT_BYTES_MAX;

use super::super::mutate::InputFormat;
use super::{Target, assert_readable};

pub const INCOMING: Target = Target { name: "incoming_webhook", format: InputFormat::Json, seeds, feed };
pub const BLOCKS: Target = Target { name: "slack_blocks", format: InputFormat::Json, seeds: block_seeds, feed: feed_blocks };
pub const SCRIPTS: Target = Target { name: "script_webhook", format: InputFormat::Text(TOKENS), seeds: script_seeds, feed: feed_script };

const TOKENS: &[&str] = &["payload=", "&", "+", "%", "%22", "%E9", "\"", "\\", "\\u", "\\ud83d", "\n", "{", "}", "é"];

fn seeds() -> Vec<Vec<u8>> {
    vec![
        br#"{"text":"*Build* <https://a.test|7> &lt;@here&gt;","attachments":[{"title":"a","text":"`b`"},{"fallback":"c"}]}"#.into(),
        br#"{"mrkdwn":false,"blocks":[{"type":"section","text":{"text":"~a~ &amp; b"}}]}"#.into(),
    ]
}

fn feed(body: &[u8]) {
    match message_text(body) {
        Ok(text) => assert!(text.len() <= body.len() * 4),
        Err(error) => assert_readable(&error.message),
    }
}

fn script_seeds() -> Vec<Vec<u8>> {
    vec![br#"a=1&payload={"text": "C%2B%2B at 90%"}&b=2"#.into(), b"payload=%7B%22text%22%3A+%22a%5Cnb%22%7D".into()]
}

/// Any text arrives in a form as it does in JSON.
fn feed_script(body: &[u8]) {
    feed(body);
    let json = serde_json::json!({ "text": String::from_utf8_lossy(body) }).to_string();
    let escaped: String = json.bytes().map(|byte| format!("%{byte:02X}")).collect();
    assert_eq!(message_text(format!("payload={escaped}").as_bytes()).ok(), message_text(json.as_bytes()).ok());
}

fn block_seeds() -> Vec<Vec<u8>> {
    vec![
        br#"{"attachments":[{"is_share":true,"title":"a","title_link":"https://a.test/(b)","fields":[{"title":"c","value":1}]}]}"#.into(),
        br#"{"blocks":[{"type":"table","rows":[[{"type":"raw_text","text":"a|b"}]]},{"type":"markdown","text":"```\na\n``` \\*"}]}"#.into(),
        br#"{"blocks":[{"type":"rich_text","elements":[{"type":"rich_text_list","style":"ordered","indent":1,"offset":2,"elements":[
            {"type":"rich_text_quote","elements":[{"text":" \u00e9\n# a","style":{"bold":true}},{"type":"user","user_id":"U"}]}]}]}]}"#
            .into(),
    ]
}

/// Every part can be posted, and splitting loses no letter.
fn feed_blocks(body: &[u8]) {
    let Ok(parts) = messages(body) else { return };
    let long = parts[0].repeat(TEXT_BYTES_MAX / parts[0].len() + 1);
    let pieces = split(&long);
    assert!(parts.iter().chain(&pieces).all(|part| part.len() <= TEXT_BYTES_MAX && !part.trim().is_empty() && !part.contains('\0')));
    let letters = |text: &str| text.replace(|c: char| !c.is_alphanumeric(), "");
    assert_eq!(letters(&pieces.concat()), letters(&long));
}
