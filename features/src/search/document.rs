//! Pure. What is searchable about a message.

use std::borrow::Cow;

use schema::rest::CurrentMessage;
use search::{Document, Has, Position, index_terms};

/// The text, followed by the file names that it does not already list.
pub fn text_of(message: &CurrentMessage) -> Cow<'_, str> {
    let mut text = Cow::from(&message.text);
    for attachment in &message.attachments {
        if !message.text.lines().any(|line| line == attachment.name) {
            text.to_mut().extend(["\n", attachment.name.as_str()]);
        }
    }
    text
}

pub(crate) fn position_of(message: &CurrentMessage) -> Position {
    Position { at: message.at.min(Position::NUMBER_MAX - 1), room: message.room.0, seq: message.seq }
}

pub(crate) fn document_of(message: &CurrentMessage, version: u64) -> Document {
    let has_type = |prefix: &str| message.attachments.iter().any(|attachment| attachment.content_type.starts_with(prefix));
    let kinds = [
        (Has::File, !message.attachments.is_empty()),
        (Has::Image, has_type("image/")),
        (Has::Video, has_type("video/")),
        (Has::Audio, has_type("audio/")),
        (Has::Link, message.text.contains('/') && ["https://", "http://"].iter().any(|scheme| message.text.contains(scheme))),
        (Has::Code, message.text.matches('`').nth(1).is_some()),
    ];
    let has = kinds.into_iter().filter_map(|(kind, is_present)| is_present.then_some(kind)).collect();
    Document {
        position: position_of(message),
        version,
        author: message.user.0,
        has,
        tokens: index_terms(&text_of(message), message.thread.is_some()),
    }
}
