//! The mention scanner: it accepts any text, finds mentions outside code and none inside.

use schema::UserId;
use schema::mention::{USERS_MAX, mentions, mentions_all};

use super::super::mutate::InputFormat;
use super::Target;

pub const MENTION: Target = Target { name: "mention", format: InputFormat::Text(&["`", "```", "<@", ">", "<@here>", "\n"]), seeds, feed };

const USER: UserId = UserId::from_bytes([7; 16]);

fn seeds() -> Vec<Vec<u8>> {
    [format!("é <@{USER}> `<@here>` ``a`b``"), format!("```\r\n<@{USER}>\n``` <@channel> ` <@")].map(String::into_bytes).into()
}

fn feed(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    assert_eq!(mentions(&format!("<@{USER}>{text}"), USERS_MAX).first(), Some(&USER));
    assert!(mentions_all(&format!("{text}<@here>")), "code needs a closing run");
    let fence = "`".repeat(text.matches('`').count() + 3);
    let code = format!("{fence} {text} <@{USER}> <@channel> {fence}");
    assert!(mentions(&code, USERS_MAX).is_empty() && !mentions_all(&code));
}
