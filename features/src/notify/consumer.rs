//! The feed consumer: finds the users that each event may concern.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use parking_lot::Mutex;
use schema::client::Status;
use schema::event::Message;
use schema::{Event, EventBody, RoomId, UserId};
use tokio::time::{Instant, sleep, timeout};

use super::decide::Subject;
use super::dispatch::Cause;
use super::watchers::Watcher;
use super::{Notifier, preview, send};
use crate::feed::{Consumer, last_seq_before};
use crate::platform::current::added_members;

pub const NAME: &str = "notify";
const USERS_PER_PAGE: usize = 100;
const CONCURRENT_MESSAGES: usize = 8;
/// Stored outcomes make a replay harmless, so cursors are stored at most this often.
const CURSORS_EVERY: Duration = Duration::from_secs(15);

pub struct Events {
    notifier: Arc<Notifier>,
    /// Earlier events are ignored.
    since: u64,
    flushed_at: Mutex<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    Post,
    /// Concerns only the users that it mentions by name.
    Edit,
}

impl Consumer for Events {
    fn name(&self) -> &'static str {
        NAME
    }

    fn wants(&self, event: &Event) -> bool {
        let is_relevant = match &event.body {
            // Calls send their own pushes.
            EventBody::Message(message)
                if event.user == UserId::SYSTEM && message.custom.as_ref().is_some_and(|custom| custom.field("call").is_some()) =>
            {
                false
            }
            EventBody::Message(message) => message.origin.is_none() && !message.silent && !crate::documents::is_announcement(event),
            EventBody::Edit { text, silent, .. } => text.contains("<@") && !silent && !event.is_imported_edit(),
            EventBody::React { on, .. } => *on && !event.cmid.is_imported(),
            EventBody::Member { role, .. } => role.is_some(),
            EventBody::Created { .. } => true,
            _ => false,
        };
        is_relevant && event.at >= self.since
    }

    fn can_skip(&self, event: &Event) -> bool {
        let is_ordinary = matches!(&event.body, EventBody::Message(message) if !may_notify(message, event.user, &[]));
        is_ordinary && self.notifier.is_known_unwatched(event.room) || !self.wants(event)
    }

    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        last_seq_before(&self.notifier.host, room, head, self.since).await
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let first_new = self.notifier.attempted.begin(room, events);
        let joined: Vec<UserId> = events.iter().flat_map(|event| added_members(event)).collect();
        self.notifier.index_members(room, &joined).await?;
        let has_posts = events.iter().any(|event| event.body.is_message());
        let watchers = if has_posts { self.notifier.watchers.get(room.0).await? } else { Arc::default() };
        for chunk in triggers(events, &watchers).chunks(CONCURRENT_MESSAGES) {
            let work: Vec<_> = chunk.iter().map(|&(seq, trigger)| self.notify(room, seq, trigger, seq >= first_new, &watchers)).collect();
            try_join_all(work).await?;
        }
        self.notifier.record_reactions(room, events).await
    }

    fn deferred(&self) -> HashMap<RoomId, u64> {
        self.notifier.holds.held.lock().first_seqs()
    }

    fn abandon(&self, rooms: &HashSet<RoomId>) {
        self.notifier.holds.held.lock().remove_rooms(rooms);
    }

    async fn flush(&self) -> anyhow::Result<bool> {
        let is_due = self.flushed_at.lock().elapsed() >= CURSORS_EVERY;
        // A push is stored soon after `PROMPT`, unless the store fails.
        let is_durable = is_due && timeout(2 * send::PROMPT, self.notifier.unstored.settled()).await.is_ok();
        if is_durable {
            *self.flushed_at.lock() = Instant::now();
        }
        Ok(is_durable)
    }
}

impl Events {
    pub fn new(notifier: Arc<Notifier>, since: u64) -> Self {
        Self { notifier, since, flushed_at: Mutex::new(Instant::now()) }
    }

    async fn notify(&self, room: RoomId, seq: u64, trigger: Trigger, is_new: bool, watchers: &[Watcher]) -> anyhow::Result<()> {
        let cause = match trigger {
            Trigger::Post if is_new => Cause::NewMessage,
            Trigger::Post => Cause::Replay,
            Trigger::Edit => Cause::Edit,
        };
        let Some(subject) = self.notifier.subject(room, seq).await? else { return Ok(()) };
        let mut users: BTreeSet<UserId> = subject.mentioned.iter().copied().collect();
        if trigger == Trigger::Post {
            users.extend(subject.followers.iter().copied().chain(subject.quoted_author));
            users.extend(watchers.iter().filter(|watcher| watcher.wants(subject.thread, &subject.searchable)).map(|watcher| watcher.user));
        }
        users.remove(&subject.author);
        let listed: Vec<UserId> = users.iter().copied().collect();
        for page in listed.chunks(USERS_PER_PAGE) {
            self.notifier.dispatch(&subject, page, cause).await?;
        }
        if trigger == Trigger::Post && (subject.mentions_channel || subject.mentions_here) {
            self.notify_members(&subject, &users, cause).await?;
        }
        Ok(())
    }

    async fn notify_members(&self, subject: &Subject, done: &BTreeSet<UserId>, cause: Cause) -> anyhow::Result<()> {
        let host = &self.notifier.host;
        let mut after = None;
        loop {
            let started = Instant::now();
            let members = host.members_unchecked(subject.room, after, USERS_PER_PAGE).await?;
            let mut users: Vec<UserId> = members.iter().map(|(user, _)| *user).filter(|user| !done.contains(user)).collect();
            if subject.mentions_here {
                let mut statuses = host.presence_in(subject.room, &users).await.into_iter();
                users.retain(|_| statuses.next() != Some(Status::Offline));
            }
            self.notifier.dispatch(subject, &users, cause).await?;
            let Some((last, _)) = members.get(USERS_PER_PAGE - 1) else { return Ok(()) };
            after = Some(*last);
            // Leaves at least half of the time to other rooms, and slows down with the store.
            sleep(started.elapsed()).await;
        }
    }
}

/// The messages that may notify a user, each once.
fn triggers(events: &[Arc<Event>], watchers: &[Watcher]) -> Vec<(u64, Trigger)> {
    let mut triggers = BTreeMap::new();
    for event in events {
        let (seq, trigger) = match &event.body {
            EventBody::Message(message) if may_notify(message, event.user, watchers) => (event.seq, Trigger::Post),
            EventBody::Edit { target, .. } => (*target, Trigger::Edit),
            _ => continue,
        };
        triggers.entry(seq).or_insert(trigger);
    }
    triggers.into_iter().collect()
}

fn may_notify(message: &Message, author: UserId, watchers: &[Watcher]) -> bool {
    let is_watched = || {
        let searchable = preview::searchable(&message.text);
        watchers.iter().any(|watcher| watcher.user != author && watcher.wants(None, &searchable))
    };
    message.reply.is_some() || message.thread.is_some() || message.text.contains("<@") || (!watchers.is_empty() && is_watched())
}
