//! The payload of an incoming webhook: any body yields text or a clear error.

use features::bots::slack::message_text;

use super::super::mutate::Form;
use super::{Target, is_a_sentence};

pub const INCOMING: Target = Target { name: "incoming_webhook", form: Form::Json, seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    vec![
        br#"{"text":"*Build* <https://a.test|7> &lt;@here&gt;","attachments":[{"title":"a","text":"`b`"},{"fallback":"c"}]}"#.into(),
        br#"{"mrkdwn":false,"blocks":[{"type":"section","text":{"text":"~a~ &amp; b"}}]}"#.into(),
    ]
}

fn feed(body: &[u8]) {
    match message_text(body) {
        Ok(text) => assert!(text.len() <= body.len() * 4),
        Err(error) => is_a_sentence(&error.detail),
    }
}
