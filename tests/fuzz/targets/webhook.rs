//! The payload of an incoming webhook: any body yields text or a clear error.

use features::bots::slack::message_text;

use super::super::mutate::InputFormat;
use super::{Target, assert_readable};

pub const INCOMING: Target = Target { name: "incoming_webhook", format: InputFormat::Json, seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    vec![
        br#"{"text":"*Build* <https://a.test|7> &lt;@here&gt;","attachments":[{"title":"a","text":"`b`"},{"fallback":"c"}]}"#.into(),
        br#"{"mrkdwn":false,"blocks":[{"type":"section","text":{"text":"~a~ &amp; b"}}]}"#.into(),
    ]
}

fn feed(body: &[u8]) {
    match message_text(body) {
        Ok(text) => assert!(text.len() <= body.len() * 4),
        Err(error) => assert_readable(&error.detail),
    }
}
