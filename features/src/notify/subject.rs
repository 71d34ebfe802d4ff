//! Loads the current state of a message.

use std::collections::HashSet;
use std::sync::Arc;

use schema::ciphertext::PLACEHOLDER;
use schema::{Event, EventBody, RoomId, UserId, mention};

use super::decide::Subject;
use super::{Notifier, preview};

/// A message this close to the head is read with the events after it, which usually costs no statement, instead of with its annotations.
const RECENT_EVENTS: u64 = 64;

/// The deletion or latest edit of the message `seq` among the events.
fn last_change(seq: u64, events: &[Arc<Event>]) -> Option<Event> {
    let is_change =
        |event: &&Arc<Event>| event.annotation_key().is_some_and(|(target, kind)| target == seq && matches!(kind.as_slice(), b"d" | b"e"));
    events.iter().rfind(is_change).map(|event| Event::clone(event))
}

impl Notifier {
    /// The message without `followers` and `quoted_author`, and the seq that it quotes. `None` if there is no message at `seq`.
    pub(super) async fn message(&self, room: RoomId, seq: u64) -> Result<Option<(Subject, Option<u64>)>, store::Error> {
        let Some(view) = self.host.room(room).await?.filter(|view| (1..=view.head).contains(&seq)) else { return Ok(None) };
        let is_recent = view.head - seq < RECENT_EVENTS;
        let events = self.host.events_unchecked(room, seq, if is_recent { view.head } else { seq }).await?;
        let Some(event) = events.first().filter(|event| event.seq == seq) else { return Ok(None) };
        let message = match &event.body {
            EventBody::Message(message) => Some(message),
            EventBody::Erased => None,
            _ => return Ok(None),
        };
        let change = if is_recent { last_change(seq, &events) } else { self.host.last_change_unchecked(room, seq).await? };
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
            silent: message.is_some_and(|message| message.silent),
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

    /// The message that records a call's start, as the caller's. A call without one has the `seq` 0.
    pub(super) async fn call(&self, room: RoomId, seq: u64, caller: UserId) -> Result<Option<Subject>, store::Error> {
        if seq > 0 {
            return Ok(self.message(room, seq).await?.map(|(subject, _)| Subject { author: caller, ..subject }));
        }
        Ok(self.host.room(room).await?.map(|view| Subject {
            room,
            kind: view.kind,
            workspace: view.settings.workspace,
            room_name: view.settings.name.clone(),
            seq,
            at: crate::now_ms(),
            author: caller,
            text: Some(String::new()),
            searchable: String::new(),
            imported: false,
            silent: false,
            mentioned: Vec::new(),
            mentions_channel: false,
            mentions_here: false,
            thread: None,
            followers: HashSet::new(),
            quoted_author: None,
        }))
    }

    /// Everything that a decision for these users needs to know about the message.
    pub(super) async fn subject(&self, room: RoomId, seq: u64, users: &[UserId]) -> Result<Option<Subject>, store::Error> {
        let Some(mut subject) = self.addressed_subject(room, seq).await? else { return Ok(None) };
        if let Some(thread) = subject.thread {
            let following = crate::threads::following(&self.host, room, thread.root, seq).await?;
            subject.followers = users.iter().copied().filter(|user| following.contains(user)).collect();
        }
        Ok(Some(subject))
    }

    /// The message without `followers`, which is enough for the users whom it mentions or quotes.
    pub(super) async fn addressed_subject(&self, room: RoomId, seq: u64) -> Result<Option<Subject>, store::Error> {
        let Some((mut subject, quoted)) = self.message(room, seq).await? else { return Ok(None) };
        // A thread reply quotes its root for older clients, which must not override unfollowing.
        let root = subject.thread.map(|thread| thread.root);
        if let Some(quoted) = quoted.filter(|quoted| (1..seq).contains(quoted) && Some(*quoted) != root) {
            subject.quoted_author = self.author_of(room, quoted).await?;
        }
        Ok(Some(subject))
    }

    pub(super) async fn author_of(&self, room: RoomId, seq: u64) -> Result<Option<UserId>, store::Error> {
        Ok(self.host.event_unchecked(room, seq).await?.filter(|event| event.body.is_message()).map(|event| event.user))
    }
}
