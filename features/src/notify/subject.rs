//! Loads the current state of a message.

use std::collections::HashSet;

use schema::ciphertext::PLACEHOLDER;
use schema::{EventBody, RoomId, UserId, mention};

use super::decide::Subject;
use super::{Notifier, preview};

impl Notifier {
    /// The message without `followers` and `quoted_author`, and the seq that it quotes. `None` if there is no message at `seq`.
    pub(super) async fn message(&self, room: RoomId, seq: u64) -> Result<Option<(Subject, Option<u64>)>, store::Error> {
        let Some(view) = self.host.room(room).await?.filter(|view| (1..=view.head).contains(&seq)) else { return Ok(None) };
        let Some(event) = self.host.events(room, seq, seq).await?.pop() else { return Ok(None) };
        let message = match &event.body {
            EventBody::Message(message) => Some(message),
            EventBody::Erased => None,
            _ => return Ok(None),
        };
        let change = if seq < view.head { self.host.last_change(room, seq).await? } else { None };
        let text = message.and_then(|message| match change.map(|change| change.body) {
            None => Some(message.text.clone()),
            Some(EventBody::Edit { text, .. }) => Some(text),
            Some(EventBody::EncryptedEdit { .. }) => Some(PLACEHOLDER.to_owned()),
            Some(_) => None,
        });
        // Keywords must not match the placeholder.
        let current = text.as_deref().filter(|text| *text != PLACEHOLDER).unwrap_or_default();
        let mentions_channel = mention::mentions_channel(current);
        let subject = Subject {
            room,
            kind: view.kind,
            workspace: view.settings.workspace,
            room_name: view.settings.name.clone(),
            seq,
            at: event.at,
            author: event.user,
            searchable: preview::searchable(current),
            imported: message.is_some_and(|message| message.origin.is_some()),
            mentioned: mention::mentions(current, mention::USERS_MAX),
            mentions_channel,
            mentions_here: !mentions_channel && mention::mentions_all(current),
            thread: message.and_then(|message| message.thread),
            followers: HashSet::new(),
            quoted_author: None,
            text,
        };
        Ok(Some((subject, message.and_then(|message| message.reply))))
    }

    /// Everything that a decision needs to know about the message.
    pub(super) async fn subject(&self, room: RoomId, seq: u64) -> Result<Option<Subject>, store::Error> {
        let Some((mut subject, quoted)) = self.message(room, seq).await? else { return Ok(None) };
        // A thread reply quotes its root for older clients, which must not override unfollowing.
        let root = subject.thread.map(|thread| thread.root);
        if let Some(quoted) = quoted.filter(|quoted| (1..seq).contains(quoted) && Some(*quoted) != root) {
            subject.quoted_author = self.author_of(room, quoted).await?;
        }
        if let Some(thread) = subject.thread {
            subject.followers = crate::threads::followers(&self.host, room, thread.root, seq).await?.into_iter().collect();
        }
        Ok(Some(subject))
    }

    pub(super) async fn author_of(&self, room: RoomId, seq: u64) -> Result<Option<UserId>, store::Error> {
        Ok(self.host.events(room, seq, seq).await?.pop().filter(|event| event.body.is_message()).map(|event| event.user))
    }
}
