//! The activity inbox. Rows hold ids; access, deletions, edits and blocks are applied when they are read.

use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::level::Capability;
use schema::record::{InboxRow, Key, NOTIFY_WEEK_MS, NotifyAccount, Record};
use schema::rest::{ActivityItem, ActivityKind, ActivityPage};
use schema::{Event, EventBody, RoomId, UserId};
use store::{Range, RecordsExt, Write};

use super::decide::Subject;
use super::replies::Entries;
use super::watermark::Watermark;
use super::{Notifier, expiry, invalid, keywords};
use crate::now_ms;
use crate::platform::host::empty_if_damaged;

pub const SIGNAL: &str = "notify.activity";
/// A row names a reaction with text by its seq, so that erasure need not find the row. No reaction contains a space.
const BY_SEQ: &str = "seq ";
/// Rows that one request examines.
pub(super) const ROWS_MAX: usize = 500;
const CONCURRENT_ROWS: usize = 10;
/// How far another node's clock may be ahead.
const CLOCK_MARGIN_MS: u64 = 5_000;

pub struct InboxQuery {
    pub kind: Option<ActivityKind>,
    pub unread: bool,
    pub cursor: String,
    pub limit: usize,
}

/// Users who have never listed their inbox are not sent its signal.
pub(crate) fn is_in_use(account: &NotifyAccount) -> bool {
    account.activity_read > 0
}

impl Notifier {
    pub async fn inbox(&self, user: UserId, query: InboxQuery) -> Result<ActivityPage, RequestError> {
        let before = URL_SAFE_NO_PAD.decode(&query.cursor).ok().filter(|sort| matches!(sort.len(), 0 | 24 | 32));
        let before = before.ok_or_else(|| invalid("invalid `cursor`; use the one from the previous page"))?;
        let account = match self.raise_read(user, Watermark::through(1, &[])).await {
            Ok(account) => account,
            // A read-only store can still list.
            Err(_) => self.account(user).await?,
        };
        if let Err(error) = self.index_earlier_keywords(&account).await {
            tracing::debug!(%error, %user, "failed to index a user's keywords; retrying at the next listing");
        }
        let read = Watermark::read(&account);
        let since = if query.unread { read.at } else { 0 };
        let replies = if query.kind.is_none_or(|kind| kind == ActivityKind::Reply) { query.limit } else { 0 };
        let Entries { mut rows, next } = self.inbox_entries(user, since, before, replies).await?;
        let mut items = Vec::new();
        let mut found = 0;
        let cursor = next.map(|sort| URL_SAFE_NO_PAD.encode(sort));
        rows.dedup_by(|older, newer| is_rewritten_as(older, newer));
        rows.retain(|row| query.kind.is_none_or(|kind| kind == row.kind) && !(query.unread && read.covers(row)));
        for chunk in rows.chunks(CONCURRENT_ROWS) {
            let loads: Vec<_> = chunk.iter().map(|row| self.item(row, &account)).collect();
            let loaded = try_join_all(loads).await?;
            for (row, item) in chunk.iter().zip(loaded) {
                // Entries that were read in their room count towards the limit, which bounds the work.
                found += usize::from(item.is_some());
                items.extend(item.filter(|item| item.unread || !query.unread));
                if found == query.limit && rows.last() != Some(row) {
                    return Ok(ActivityPage { items, cursor: Some(cursor_after(row)) });
                }
            }
        }
        Ok(ActivityPage { items, cursor })
    }

    pub async fn mark_inbox_read(&self, user: UserId, until: u64) -> Result<(), RequestError> {
        let until = until.min(now_ms() + CLOCK_MARGIN_MS);
        let rows = self.inbox_entries(user, until, (until + 1).to_be_bytes().to_vec(), ROWS_MAX).await?.rows;
        self.raise_read(user, Watermark::through(until, &rows)).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(())
    }

    async fn raise_read(&self, user: UserId, mark: Watermark) -> Result<NotifyAccount, RequestError> {
        let raise = move |account: &mut NotifyAccount| {
            let Watermark { at, ties } = Watermark::read(account).further(mark.clone());
            (account.activity_read, account.activity_read_ties) = (at, ties);
        };
        self.edit(user, raise).await
    }

    /// The newest rows from the time `since` on, below the sort key `before` unless it is empty.
    pub(super) async fn inbox_rows(&self, user: UserId, since: u64, before: Vec<u8>) -> Result<Vec<InboxRow>, store::Error> {
        self.newest_rows(InboxRow::partition, user, since, before).await
    }

    /// Like `inbox_rows`, for any rows whose sort key begins with their time. `partition` takes the user and the week.
    pub(super) async fn newest_rows<R: Record>(
        &self,
        partition: fn(UserId, u64) -> Key,
        user: UserId,
        since: u64,
        before: Vec<u8>,
    ) -> Result<Vec<R>, store::Error> {
        let now = now_ms();
        let from = since.to_be_bytes().to_vec();
        let mut rows = Vec::new();
        if !before.is_empty() && before <= from {
            return Ok(rows);
        }
        for week in (expiry::oldest_week(now).max(since / NOTIFY_WEEK_MS)..=(now + CLOCK_MARGIN_MS) / NOTIFY_WEEK_MS).rev() {
            let range = Range::all(partition(user, week), ROWS_MAX - rows.len()).from(from.clone()).to(before.clone());
            let found = self.host.records().list::<R>(range.newest_first()).await?;
            rows.extend(found.into_iter().map(|(row, _)| row));
            if rows.len() == ROWS_MAX {
                break;
            }
        }
        Ok(rows)
    }

    /// The row's message, if the entry still applies and the user may see it. A mention also applies if it has one of `words`.
    pub(super) async fn resolve(&self, row: &InboxRow, words: &[String]) -> Result<Option<Subject>, RequestError> {
        let Some((subject, _)) = empty_if_damaged(self.message(row.room, row.seq).await)? else { return Ok(None) };
        if subject.text.is_none()
            || self.access(&subject, &[row.user]).await? != [true]
            || self.blocks.silences(row.user, row.actor, row.room).await?
        {
            return Ok(None);
        }
        let applies = match (&self.reaction(row).await?, row.kind) {
            (Some(emoji), _) => {
                let last = self.host.last_reaction_unchecked(row.room, row.seq, row.actor, emoji).await?;
                last.is_some_and(|event| row.event.map_or(event.at == row.at, |seq| event.seq == seq))
            }
            (None, ActivityKind::Mention) => {
                let mentions_all = subject.mentions_channel || subject.mentions_here;
                mentions_all || subject.mentioned.contains(&row.user) || keywords::any_in(words, &subject.searchable)
            }
            (None, kind) => kind != ActivityKind::Reaction,
        };
        Ok(applies.then_some(subject))
    }

    /// `None` if the row is not about a reaction, or the reaction was redacted.
    async fn reaction(&self, row: &InboxRow) -> Result<Option<String>, RequestError> {
        let seq = row.emoji.as_deref().and_then(|emoji| emoji.strip_prefix(BY_SEQ)?.parse::<u64>().ok());
        let Some(seq) = seq else { return Ok(row.emoji.clone()) };
        Ok(match self.host.surviving_events_unchecked(row.room, seq, seq).await?.first().map(|event| &event.body) {
            Some(EventBody::React { emoji, .. }) => Some(emoji.clone()),
            _ => None,
        })
    }

    async fn item(&self, row: &InboxRow, account: &NotifyAccount) -> Result<Option<ActivityItem>, RequestError> {
        let Some(subject) = self.resolve(row, &account.preferences.keywords).await? else { return Ok(None) };
        let preview = self.preview(&subject).await?.text;
        let is_marked_read = Watermark::read(account).covers(row);
        let unread = !is_marked_read && (row.kind == ActivityKind::Reaction || !self.has_read(&subject, row.user).await?);
        let InboxRow { at, kind, room, seq, actor, .. } = row.clone();
        let emoji = self.reaction(row).await?;
        Ok(Some(ActivityItem { kind, room, seq, actor, at, emoji, preview, unread }))
    }

    pub(super) async fn record_reactions(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let has_equal_times = self.host.supports(Capability::SafeDefaults);
        let mut writes = Vec::new();
        let mut authors = Vec::new();
        // An audience reacts to the same few messages, so each is read once.
        let mut author_of: HashMap<u64, Option<UserId>> = HashMap::new();
        for event in events {
            let EventBody::React { target, emoji, on: true } = &event.body else { continue };
            let author = match author_of.get(target).copied() {
                Some(author) => author,
                None => {
                    let message = self.host.event_unchecked(room, *target).await?;
                    message.filter(|message| message.body.is_message()).map(|message| message.user)
                }
            };
            author_of.insert(*target, author);
            let Some(user) = author.filter(|author| *author != event.user) else { continue };
            let at = event.at;
            let week = event.at / NOTIFY_WEEK_MS;
            let emoji = if schema::emoji::is_text(emoji) { format!("{BY_SEQ}{}", event.seq) } else { emoji.clone() };
            self.index_for_expiry(week, &[user]).await?;
            let actor = event.user;
            let event = has_equal_times.then_some(event.seq);
            let row = InboxRow { user, at, kind: ActivityKind::Reaction, room, seq: *target, actor, emoji: Some(emoji), event };
            writes.push(Write::put(&row, at));
            authors.push(user);
        }
        if writes.is_empty() {
            return Ok(());
        }
        self.host.records().put_many(writes).await?;
        authors.dedup();
        for account in self.accounts(&authors).await?.into_iter().flatten().filter(is_in_use) {
            self.host.signal_user(account.user, SIGNAL, "");
        }
        Ok(())
    }
}

fn cursor_after(row: &InboxRow) -> String {
    URL_SAFE_NO_PAD.encode(row.key().sort)
}

/// An event that was processed both before and after `Capability::SafeDefaults` has a row under each form of the key.
fn is_rewritten_as(older: &InboxRow, newer: &InboxRow) -> bool {
    older.event.is_none() && *older == InboxRow { event: None, ..newer.clone() }
}
