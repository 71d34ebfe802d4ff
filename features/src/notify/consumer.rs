//! The feed consumer: finds the users that each event may concern.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::event::Message;
use schema::{Event, EventBody, RoomId, UserId, mention};
use tokio::time::{Instant, timeout};

use super::dispatch::Cause;
use super::fan_out::{CONCURRENT_MESSAGES, Post, USERS_PER_PAGE};
use super::held::HeldMessage;
use super::watchers::Watcher;
use super::{Notifier, preview, send};
use crate::feed::{Consumer, last_seq_before};
use crate::platform::batches::in_batches;
use crate::platform::current::added_members;

pub const NAME: &str = "notify";
/// A message that more watchers want is left to the fan-out.
const WATCHERS_INLINE_MAX: usize = 32;
/// Stored outcomes make a replay harmless, so cursors are stored at most this often.
const CURSORS_EVERY: Duration = Duration::from_secs(15);

pub struct Events {
    notifier: Arc<Notifier>,
    /// Earlier events are ignored.
    since: u64,
    flushed_at: Mutex<Instant>,
}

/// The work for one message that the handler does itself.
struct Trigger {
    cause: Cause,
    watchers: Vec<UserId>,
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
        let is_ordinary = matches!(&event.body, EventBody::Message(message) if message.thread.is_none() && !may_address(message));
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
        let (triggers, mut posts) = self.triage(room, events, first_new, &watchers);
        let calls: Vec<_> = triggers.into_iter().map(|(seq, trigger)| self.notify(room, seq, trigger)).collect();
        let mut notified: HashMap<u64, Vec<UserId>> = in_batches(CONCURRENT_MESSAGES, calls).await?.into_iter().collect();
        self.notifier.record_reactions(room, events).await?;
        for post in &mut posts {
            post.addressed = notified.remove(&post.seq).unwrap_or_default();
        }
        if !posts.is_empty() && !self.notifier.fan_outs.push(room, &posts) {
            Box::pin(self.notifier.fan_out(room, &posts)).await?;
        }
        Ok(())
    }

    fn deferred(&self) -> HashMap<RoomId, u64> {
        // Read first, because a message leaves its queue only after its pushes are held.
        let mut first_seqs = self.notifier.fan_outs.first_seqs();
        let held = self.notifier.holds.held.lock().first_seqs();
        for (room, seq) in held {
            first_seqs.entry(room).and_modify(|first| *first = seq.min(*first)).or_insert(seq);
        }
        first_seqs
    }

    fn abandon(&self, rooms: &HashSet<RoomId>) {
        self.notifier.fan_outs.remove_rooms(rooms);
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

    /// Returns the handler's own work by seq, and the messages for the fan-out. Pushes to active watchers are held at once.
    fn triage(&self, room: RoomId, events: &[Arc<Event>], first_new: u64, watchers: &[Watcher]) -> (BTreeMap<u64, Trigger>, Vec<Post>) {
        let mut triggers = BTreeMap::new();
        let mut posts = Vec::new();
        for event in events {
            if let EventBody::Edit { target, .. } = event.body {
                triggers.entry(target).or_insert(Trigger { cause: Cause::Edit, watchers: Vec::new() });
            }
            let EventBody::Message(message) = &event.body else { continue };
            let Event { seq, at, user: author, .. } = **event;
            let cause = if seq >= first_new { Cause::NewMessage } else { Cause::Replay };
            let searchable = if watchers.is_empty() { String::new() } else { preview::searchable(&message.text) };
            let wanting = watchers.iter().filter(|watcher| watcher.user != author && watcher.wants(message.thread, &searchable));
            let mut users: Vec<UserId> = wanting.map(|watcher| watcher.user).take(WATCHERS_INLINE_MAX + 1).collect();
            let mentions_all = mention::mentions_all(&message.text);
            if message.thread.is_some() || mentions_all || users.len() > WATCHERS_INLINE_MAX {
                posts.push(Post { seq, at, author, thread: message.thread, mentions_all, cause, addressed: Vec::new() });
                users.clear();
            } else if cause == Cause::NewMessage && !may_address(message) {
                self.notifier.hold_for_active(HeldMessage::new(room, seq, at, None), &mut users, watchers, &searchable);
            }
            if may_address(message) || !users.is_empty() {
                triggers.insert(seq, Trigger { cause, watchers: users });
            }
        }
        (triggers, posts)
    }

    /// Returns the seq and the users for whom it has decided. An edit concerns only the users that it mentions by name.
    async fn notify(&self, room: RoomId, seq: u64, Trigger { cause, watchers }: Trigger) -> anyhow::Result<(u64, Vec<UserId>)> {
        let Some(subject) = self.notifier.addressed_subject(room, seq).await? else { return Ok((seq, Vec::new())) };
        let mut users: BTreeSet<UserId> = subject.mentioned.iter().copied().chain(watchers).collect();
        users.extend(subject.quoted_author.filter(|_| cause != Cause::Edit));
        users.remove(&subject.author);
        let users = Vec::from_iter(users);
        for page in users.chunks(USERS_PER_PAGE) {
            self.notifier.dispatch(&subject, page, cause).await?;
        }
        Ok((seq, users))
    }
}

/// Whether the message may mention or quote a user.
fn may_address(message: &Message) -> bool {
    let root = message.thread.map(|thread| thread.root);
    message.reply.is_some_and(|quoted| Some(quoted) != root) || message.text.contains("<@")
}
