//! Sends a user's held pushes when the user leaves, and drops them if the user stays.
//!
//! A held push has no record. It keeps the room's stored feed cursor before its message, so the room's next owner holds it again.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use schema::UserId;
use schema::client::Status;
use schema::record::Marker;
use store::RecordsExt;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::Notifier;
use super::attention::ATTENTION_MS;
use super::decide::Subject;
use super::dispatch::Cause;
use super::held::{Held, HeldMessage};
use super::plan::HOLD_MS;
use super::watchers::Watcher;
use crate::{feed, now_ms};

const PUSHES_PER_GIB: usize = 250_000;
/// The feed tracks each room that has a held push, and pauses its scans at half of its limit.
const FEED_ROOMS_DIVISOR: usize = 4;
const CONCURRENT_USERS: usize = 32;
/// The first check notices a report that arrived between the decision and the hold.
const FIRST_CHECK_MS: u64 = 1_000;
/// No notice tells of a change of presence, so the session's owner is asked. That reads nothing from the store.
const PRESENCE_CHECK_MS: u64 = 15_000;
const RETRY_MS: u64 = 5_000;

pub(crate) struct Holds {
    pub held: Mutex<Held>,
    rescheduled: Notify,
}

impl Holds {
    pub fn new() -> Self {
        let held = Held::new(store::memory::scaled_limit(PUSHES_PER_GIB), feed::Limits::default().rooms / FEED_ROOMS_DIVISOR);
        Self { held: Mutex::new(held), rescheduled: Notify::new() }
    }

    /// The room's stored cursor must still be before the message. Returns false if no memory is left.
    pub fn add(&self, user: UserId, subject: &Subject) -> bool {
        let is_added = self.held.lock().add(user, HeldMessage::of(subject), now_ms() + FIRST_CHECK_MS);
        self.rescheduled.notify_one();
        is_added
    }

    pub fn check_at(&self, user: UserId, time: u64) {
        if self.held.lock().check_at(user, time) {
            self.rescheduled.notify_one();
        }
    }
}

impl Notifier {
    /// Holds a new message for those of `users` who are known to be active, and removes them from `users`. Nothing else is loaded or
    /// decided for them unless they leave. The message must not address them; a keyword match needs its inbox entry and is not held.
    pub(super) fn hold_for_active(&self, message: HeldMessage, users: &mut Vec<UserId>, watchers: &[Watcher], searchable: &str) {
        let now = now_ms();
        let mut active: HashSet<UserId> =
            users.iter().copied().filter(|user| self.attention.get(*user).is_some_and(|state| state.is_active(now))).collect();
        if active.is_empty() || now >= message.at + HOLD_MS / 2 {
            return;
        }
        for watcher in watchers.iter().filter(|watcher| watcher.has_keyword_in(searchable)) {
            active.remove(&watcher.user);
        }
        for user in &active {
            self.follow_attention(*user, message.room);
        }
        let mut held = self.holds.held.lock();
        users.retain(|user| !(active.contains(user) && held.add(*user, message, now + FIRST_CHECK_MS)));
        drop(held);
        self.holds.rescheduled.notify_one();
    }

    pub(super) async fn run_holds(self: Arc<Self>) {
        let mut checks = FuturesUnordered::new();
        let mut checking: Vec<UserId> = Vec::new();
        loop {
            let now = now_ms();
            while checking.len() < CONCURRENT_USERS {
                let Some(user) = self.holds.held.lock().take_due(now) else { break };
                if checking.contains(&user) {
                    // Two checks at once would send a push twice.
                    self.holds.check_at(user, now + FIRST_CHECK_MS);
                } else {
                    checking.push(user);
                    checks.push(self.clone().check_and_reschedule(user));
                }
            }
            let due = self.holds.held.lock().next_due().filter(|_| checking.len() < CONCURRENT_USERS);
            let delay = Duration::from_millis(due.unwrap_or(now).saturating_sub(now));
            tokio::select! {
                Some(checked) = checks.next() => checking.retain(|user| *user != checked),
                () = self.holds.rescheduled.notified() => {}
                () = sleep(delay), if due.is_some() => {}
            }
        }
    }

    async fn check_and_reschedule(self: Arc<Self>, user: UserId) -> UserId {
        let active_until = self.check_holds(user).await.unwrap_or_else(|error| {
            tracing::warn!(%user, error = format!("{error:#}"), "cannot decide on held pushes; retrying");
            None
        });
        let now = now_ms();
        self.holds.check_at(user, active_until.map_or(now + RETRY_MS, |until| until.min(now + ATTENTION_MS)));
        user
    }

    /// Returns until when the user counts as active, if they are.
    async fn check_holds(self: &Arc<Self>, user: UserId) -> anyhow::Result<Option<u64>> {
        let Some(message) = self.served_holds(user).first().copied() else { return Ok(None) };
        self.follow_attention(user, message.room);
        let now = now_ms();
        let state = match self.attention.get(user).filter(|state| state.is_active(now) || !state.is_reported(now)) {
            Some(state) => state,
            None => self.read_attention(user).await?,
        };
        if state.is_reported(now) {
            self.holds.held.lock().expire(user, state.last_active());
            if state.is_active(now) {
                return Ok(Some(state.until));
            }
        } else if self.host.presence_in(message.room, &[user]).await == [Status::Online] {
            self.holds.held.lock().expire(user, now);
            return Ok(Some(now + PRESENCE_CHECK_MS));
        }
        let messages = self.served_holds(user);
        let rooms: Vec<&[HeldMessage]> = messages.chunk_by(|a, b| a.room == b.room).collect();
        let mut result = Ok(None);
        for messages in rooms {
            // A damaged room must not delay the user's other pushes.
            if let Err(error) = self.release(user, messages).await {
                result = Err(error);
            }
        }
        result
    }

    /// Leaves out the rooms that have moved away. They stay held until the feed abandons them, so that their cursors do not advance.
    fn served_holds(&self, user: UserId) -> Vec<HeldMessage> {
        let mut messages = self.holds.held.lock().messages(user);
        messages.retain(|message| self.host.serves(self.host.slot_of(message.room)));
        messages
    }

    /// Decides again on the held messages of one room. Most have been read, which one marker shows for all.
    async fn release(self: &Arc<Self>, user: UserId, messages: &[HeldMessage]) -> anyhow::Result<()> {
        let room = messages[0].room;
        let marker = self.host.records().fetch::<Marker>(Marker::key_of(user, room)).await?;
        let read_seq = marker.map_or(0, |(marker, _)| marker.seq);
        for message in messages {
            if (message.is_thread_only || message.seq > read_seq)
                && let Some(subject) = self.subject(room, message.seq, &[user]).await?
                && self.dispatch(&subject, &[user], Cause::Release).await?.is_held
            {
                continue;
            }
            self.holds.held.lock().remove(user, room, message.seq);
        }
        Ok(())
    }
}
