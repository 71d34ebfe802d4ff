//! Renders an e-mail as plain text and HTML. Every string is treated as text.

use lettre::message::header::{HeaderName, HeaderValue};
use lettre::message::{Mailbox, MultiPart};
use lettre::{Address, Message};
use serde::{Deserialize, Serialize};

use crate::platform::text::escape_html;

#[derive(Serialize, Deserialize)]
pub struct Email {
    pub subject: String,
    pub blocks: Vec<Block>,
    /// The URL for one-click unsubscription (RFC 8058).
    pub unsubscribe: Option<String>,
}

/// A paragraph.
#[derive(Serialize, Deserialize)]
pub enum Block {
    Text(String),
    Link { label: String, url: String },
}

impl Email {
    pub(super) fn to_message(&self, from: Mailbox, to: Address) -> Result<Message, lettre::error::Error> {
        // A mail client would decode `=?` as the start of an encoded word (RFC 2047).
        let subject = self.subject.replace(char::is_control, " ").replace("=?", "=\u{200b}?");
        let id = format!("<{}@{}>", uuid::Uuid::new_v4(), from.email.domain());
        let builder = Message::builder().message_id(Some(id)).from(from).to(Mailbox::new(None, to)).subject(subject);
        let mut message = builder.multipart(MultiPart::alternative_plain_html(self.plain(), self.html()))?;
        let mut set = |name: &'static str, value: String| {
            message.headers_mut().insert_raw(HeaderValue::new(HeaderName::new_from_ascii_str(name), value));
        };
        set("Auto-Submitted", "auto-generated".into());
        if let Some(url) = &self.unsubscribe {
            set("List-Unsubscribe", format!("<{url}>"));
            set("List-Unsubscribe-Post", "List-Unsubscribe=One-Click".into());
        }
        Ok(message)
    }

    pub(super) fn plain(&self) -> String {
        let paragraphs = self.blocks.iter().map(|block| match block {
            Block::Text(text) => format!("{text}\n\n"),
            Block::Link { label, url } => format!("{label}:\n{url}\n\n"),
        });
        paragraphs.collect()
    }

    fn html(&self) -> String {
        let paragraphs = self.blocks.iter().map(|block| match block {
            Block::Text(text) => format!("<p dir=\"auto\">{}</p>\n", escape_html(text)),
            Block::Link { label, url } => format!("<p dir=\"auto\"><a href=\"{}\">{}</a></p>\n", escape_html(url), escape_html(label)),
        });
        let body: String = paragraphs.collect();
        format!("<!doctype html>\n<html lang=\"en\"><body style=\"font: 16px/1.5 sans-serif; max-width: 36em\">\n{body}</body></html>\n")
    }
}
