//! Finds the mentions in a message: `<@user-id>`, `<@here>` and `<@channel>`, outside code.
//!
//! Code is a run of N backticks through the next run of exactly N: on the same line if N < 3, anywhere otherwise. Clients use the same rule.

use crate::event::{Event, EventBody};
use crate::id::UserId;

/// Distinct users that one message can mention. Further ones are ignored.
pub const USERS_MAX: usize = 50;

/// The stored mentions in one version of a message. `<@here>` only concerns connected clients and is not stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mentions {
    /// The seq of the message, also when the text comes from an edit.
    pub seq: u64,
    pub author: UserId,
    pub users: Vec<UserId>,
    pub channel: bool,
}

impl Mentions {
    /// `None` unless the event is a message or an edit with a mention. Imported messages never mention the channel, and
    /// silent ones and their edits nobody.
    pub fn of(event: &Event) -> Option<Self> {
        let (seq, text, is_imported) = match &event.body {
            EventBody::Message(message) if message.silent => return None,
            EventBody::Message(message) => (event.seq, &message.text, message.origin.is_some()),
            EventBody::Edit { silent: true, .. } => return None,
            EventBody::Edit { target, text, .. } => (*target, text, event.is_imported_edit()),
            EventBody::Created { .. }
            | EventBody::Delete { .. }
            | EventBody::React { .. }
            | EventBody::Pin { .. }
            | EventBody::Member { .. }
            | EventBody::Settings(_)
            | EventBody::RoomDeleted { .. }
            | EventBody::EncryptionEnabled {}
            | EventBody::DevicesChanged { .. }
            | EventBody::EncryptedEdit { .. }
            | EventBody::EditCustom { .. }
            | EventBody::AccessChanged(_)
            | EventBody::HistoryDropped { .. }
            | EventBody::Erased => return None,
        };
        let users = mentions(text, USERS_MAX);
        let channel = !is_imported && mentions_channel(text);
        (channel || !users.is_empty()).then_some(Self { seq, author: event.user, users, channel })
    }

    /// Whether they concern `user`, whose membership dates from the event `member_since`.
    pub fn includes(&self, user: UserId, member_since: u64) -> bool {
        user != self.author && (self.users.contains(&user) || (self.channel && self.seq > member_since))
    }
}

/// The mentioned users, each once, in the order of their first mention; at most `max`.
pub fn mentions(text: &str, max: usize) -> Vec<UserId> {
    let mut found = Vec::new();
    for user in tokens(text).filter_map(|token| token.parse::<UserId>().ok()) {
        if found.len() < max && !found.contains(&user) {
            found.push(user);
        }
    }
    found
}

/// Whether the text mentions every member, connected or not.
pub fn mentions_channel(text: &str) -> bool {
    tokens(text).any(|token| token == "channel")
}

/// Whether the text contains `<@here>` or `<@channel>`, which require a permission.
pub fn mentions_all(text: &str) -> bool {
    tokens(text).any(|token| matches!(token, "here" | "channel"))
}

fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let parts = if text.contains("<@") { outside_code(text) } else { Vec::new() };
    parts.into_iter().flat_map(|part| part.split("<@").skip(1)).filter_map(|rest| Some(rest.split_once('>')?.0))
}

fn outside_code(mut text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    while let Some(start) = text.find('`') {
        parts.push(&text[..start]);
        let (length, rest) = backtick_run(&text[start..]);
        text = after_closing_run(rest, length).unwrap_or(rest);
    }
    parts.push(text);
    parts
}

fn after_closing_run(mut text: &str, length: usize) -> Option<&str> {
    loop {
        let start = text.find(|c| c == '`' || (length < 3 && matches!(c, '\n' | '\r')))?;
        match backtick_run(&text[start..]) {
            (0, _) => return None,
            (found, rest) if found == length => return Some(rest),
            (_, rest) => text = rest,
        }
    }
}

/// The number of leading backticks, and the text after them.
fn backtick_run(text: &str) -> (usize, &str) {
    let rest = text.trim_start_matches('`');
    (text.len() - rest.len(), rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_are_listed_once_and_names_are_not_mentions() {
        let user = UserId::from_bytes([9; 16]);
        let text = format!("<@Ann> hi <@{user}>, <@{user}> <@{user}");
        assert_eq!(mentions(&text, 10), vec![user]);
        assert!(mentions(&text, 0).is_empty());
    }
}
