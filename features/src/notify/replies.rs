//! The inbox entries of a thread's followers. Replies that arrive together share one row per follower, which a listing expands.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use schema::level::Capability;
use schema::record::{InboxRow, NOTIFY_WEEK_MS, Record, ReplyRunRow};
use schema::rest::ActivityKind;
use schema::{EventBody, RoomId, UserId};
use store::{Error, Write};

use super::fan_out::Post;
use super::inbox::{self, ROWS_MAX};
use super::{Notifier, expiry};
use crate::now_ms;
use crate::platform::batches::in_batches;
use crate::platform::host::empty_if_damaged;

/// Bounds the events that a listing reads for one run.
const RUN_EVENTS: u64 = 256;
const FOLLOWERS_PER_PAGE: usize = 200;
const CONCURRENT_THREADS: usize = 8;

/// Inbox entries, newest first.
pub(super) struct Entries {
    pub rows: Vec<InboxRow>,
    /// The sort key below which older entries may exist.
    pub next: Option<Bytes>,
}

impl Notifier {
    /// Adds the replies among `posts` to their followers' inboxes. Returns each thread's followers who have a push device.
    pub(super) async fn record_replies(&self, room: RoomId, posts: &[Post]) -> anyhow::Result<HashMap<u64, Vec<UserId>>> {
        let oldest_week = expiry::oldest_week(now_ms());
        let mut threads: BTreeMap<u64, Vec<&Post>> = BTreeMap::new();
        for post in posts {
            if let Some(thread) = post.thread.filter(|_| post.at / NOTIFY_WEEK_MS >= oldest_week) {
                threads.entry(thread.root).or_default().push(post);
            }
        }
        let mut calls = Vec::new();
        for (root, replies) in &mut threads {
            replies.sort_by_key(|reply| reply.seq);
            calls.push(self.record_thread(room, *root, replies));
        }
        Ok(in_batches(CONCURRENT_THREADS, calls).await?.into_iter().collect())
    }

    async fn record_thread(&self, room: RoomId, root: u64, replies: &[&Post]) -> anyhow::Result<(u64, Vec<UserId>)> {
        let last_seq = replies.last().map_or(0, |reply| reply.seq);
        let followers = crate::threads::followers(&self.host, room, root, last_seq).await?;
        let has_runs = self.host.supports(Capability::SafeDefaults);
        let runs = split_into_runs(replies, has_runs);
        let mut with_device = Vec::new();
        for page in followers.chunks(FOLLOWERS_PER_PAGE) {
            for run in &runs {
                let mut users = page.to_vec();
                users.retain(|user| has_reply_for(run, *user));
                if users.is_empty() {
                    continue;
                }
                self.index_for_expiry(run[0].at / NOTIFY_WEEK_MS, &users).await?;
                let writes: Vec<Write> = users.iter().map(|user| run_write(*user, room, root, run, has_runs)).collect();
                self.host.records().put_many(writes).await?;
            }
            for account in self.accounts(page).await?.into_iter().flatten() {
                if !has_reply_for(replies, account.user) {
                    continue;
                }
                if inbox::is_in_use(&account) {
                    self.host.signal_user(account.user, inbox::SIGNAL, "");
                }
                if !account.devices.is_empty() {
                    with_device.push(account.user);
                }
            }
        }
        Ok((root, with_device))
    }

    /// Like `inbox_rows`, with the replies of runs. It stops expanding runs once it has `wanted` such replies.
    pub(super) async fn inbox_entries(&self, user: UserId, since: u64, before: Vec<u8>, wanted: usize) -> Result<Entries, Error> {
        let stored = self.inbox_rows(user, since, before.clone()).await?;
        let mut next = stored.get(ROWS_MAX - 1).map(|row| row.key().sort);
        let oldest = stored.get(ROWS_MAX - 1).map_or(since, |row| row.at);
        let runs: Vec<ReplyRunRow> =
            if wanted == 0 { Vec::new() } else { self.newest_rows(ReplyRunRow::partition, user, oldest, end_of_window(&before)).await? };
        let mut entries: BTreeMap<Bytes, InboxRow> = BTreeMap::new();
        for (index, run) in runs.iter().enumerate() {
            // No reply of this run or an older one has this key or a higher one.
            let end = ReplyRunRow { last: run.last + 1, ..*run }.key().sort;
            let is_full = index == ROWS_MAX - 1 || entries.range(end.clone()..).count() >= wanted;
            if is_full && is_before(&end, &before) {
                next = next.max(Some(end));
                break;
            }
            for row in empty_if_damaged(self.expand(run).await)? {
                let sort = row.key().sort;
                if row.at >= since && is_before(&sort, &before) {
                    entries.insert(sort, row);
                }
            }
        }
        // A reply that also mentions the user has a row of its own, which replaces the run's entry.
        entries.extend(stored.into_iter().map(|row| (row.key().sort, row)));
        let rows = entries.split_off(&next.clone().unwrap_or_default()).into_values().rev().collect();
        Ok(Entries { rows, next })
    }

    async fn expand(&self, run: &ReplyRunRow) -> Result<Vec<InboxRow>, Error> {
        let mut rows = Vec::new();
        // The room may have been purged.
        let head = self.host.cached_room(run.room).await?.map_or(0, |view| view.head);
        if head < run.first {
            return Ok(rows);
        }
        for event in self.host.surviving_events_unchecked(run.room, run.first, run.last.min(head)).await? {
            let EventBody::Message(message) = &event.body else { continue };
            let is_in_thread = message.thread.is_some_and(|thread| thread.root == run.root);
            if is_in_thread && event.user != run.user && message.origin.is_none() && !message.silent {
                rows.push(reply_row(run.user, run.room, event.seq, event.at, event.user));
            }
        }
        Ok(rows)
    }
}

/// Release 0.6.0 cannot read runs, so beside it each reply is stored by itself.
fn split_into_runs<'a>(replies: &'a [&'a Post], has_runs: bool) -> Vec<&'a [&'a Post]> {
    let window = |reply: &Post| (reply.at / ReplyRunRow::WINDOW_MS, reply.seq / RUN_EVENTS);
    replies.chunk_by(|a, b| has_runs && window(a) == window(b)).collect()
}

fn has_reply_for(replies: &[&Post], user: UserId) -> bool {
    replies.iter().any(|reply| reply.author != user)
}

fn run_write(user: UserId, room: RoomId, root: u64, run: &[&Post], has_equal_times: bool) -> Write {
    let last = run[run.len() - 1];
    if run.len() > 1 {
        // A replay can cut the runs differently. Of two that end alike, the longer one wins.
        let first = run[0].seq;
        return Write::put(&ReplyRunRow { user, at: last.at, room, root, first, last: last.seq }, last.at + last.seq - first);
    }
    let row = InboxRow { event: has_equal_times.then_some(last.seq), ..reply_row(user, room, last.seq, last.at, last.author) };
    // The row of a mention in this reply has the same key and the stamp `at`, and must win.
    Write::put(&row, last.at - 1)
}

fn reply_row(user: UserId, room: RoomId, seq: u64, at: u64, actor: UserId) -> InboxRow {
    InboxRow { user, at, kind: ActivityKind::Reply, room, seq, actor, emoji: None, event: Some(seq) }
}

/// An empty `before` is no bound.
fn is_before(sort: &[u8], before: &[u8]) -> bool {
    before.is_empty() || sort < before
}

/// A run is stored under its last reply, so one with a reply below `before` can lie anywhere below this key.
fn end_of_window(before: &[u8]) -> Vec<u8> {
    let Some(at) = before.first_chunk::<8>().map(|at| u64::from_be_bytes(*at)) else { return Vec::new() };
    (at / ReplyRunRow::WINDOW_MS + 1).saturating_mul(ReplyRunRow::WINDOW_MS).to_be_bytes().to_vec()
}
