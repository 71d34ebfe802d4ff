//! Reads thread summaries, a thread's replies and a user's followed threads.

use futures_util::future::try_join_all;
use schema::authz::Action;
use schema::error::RequestError;
use schema::limits::HISTORY_BUCKET;
use schema::record::{HistoryRow, Key, Record, ThreadMarker, ThreadReplyRow, ThreadRow};
use schema::rest::{FollowedThread, FollowedThreads, ThreadPage, ThreadSummary};
use schema::{ErrorCode, RoomId, UserId};
use store::{Range, RecordsExt};

use super::markers::is_followed;
use super::{Threads, list, read_seq, rows};
use crate::platform::batches::in_batches;
use crate::platform::current;
use crate::platform::host::{ReadPermit, SelectedMessages};

const UNREAD_MAX: u64 = 100;
const LATEST_MAX: usize = 3;
/// How many of the newest replies are searched for undeleted ones.
const LATEST_SCANNED: u64 = 20;
const THREADS_AT_ONCE: usize = 16;

pub(crate) fn summary_of(thread: &ThreadRow) -> ThreadSummary {
    ThreadSummary {
        root: thread.root,
        replies: thread.posted.saturating_sub(thread.deleted),
        last_seq: thread.last_seq,
        last_at: thread.last_at,
        authors: thread.authors.clone(),
        version: thread.applied,
    }
}

impl Threads {
    /// The rows numbered `from..=to`, which must span at most two buckets.
    async fn numbered<R: Record>(&self, from: u64, to: u64, key: impl Fn(u64) -> Key + Send) -> Result<Vec<R>, store::Error> {
        let mut found = Vec::new();
        let buckets = if HistoryRow::bucket(from) == HistoryRow::bucket(to) { 1 } else { 2 };
        for number in [from, to].into_iter().take(buckets) {
            let range = Range::all(key(number), (to - from + 1) as usize).from(key(from).sort).to(Range::one(key(to)).to);
            let rows = self.host.records().list::<R>(range).await?;
            found.extend(rows.into_iter().map(|(row, _)| row));
        }
        Ok(found)
    }

    /// The seqs of the undeleted replies among the `count` that end with the number `last`.
    async fn reply_seqs(&self, room: RoomId, root: u64, last: u64, count: u64) -> Result<Vec<u64>, store::Error> {
        if last == 0 {
            return Ok(Vec::new());
        }
        let first = last.saturating_sub(count) + 1;
        let replies: Vec<ThreadReplyRow> = self.numbered(first, last, |number| ThreadReplyRow::key_of(room, root, number)).await?;
        Ok(replies.iter().filter(|reply| !reply.deleted).map(|reply| reply.seq).collect())
    }

    /// The threads whose roots lie in `from..=to`.
    pub async fn summaries(&self, user: UserId, room: RoomId, from: u64, to: u64) -> Result<Vec<ThreadSummary>, RequestError> {
        if to.checked_sub(from).is_none_or(|span| span >= HISTORY_BUCKET) {
            return Err(RequestError::new(
                ErrorCode::BadRequest,
                format!("`to` must be between `from` and `from` + {}", HISTORY_BUCKET - 1),
            ));
        }
        self.host.authorize(user, room, Action::Read).await?;
        let threads: Vec<ThreadRow> = self.numbered(from, to, |root| ThreadRow::key_of(room, root)).await?;
        Ok(threads.iter().map(summary_of).collect())
    }

    /// `cursor` is the number of the page's last reply, and `limit` at least 1. `totals` selects the form of reactions.
    pub async fn page(
        &self,
        user: UserId,
        (room, root): (RoomId, u64),
        cursor: Option<u64>,
        limit: u64,
        totals: bool,
    ) -> Result<(ThreadPage, ReadPermit), RequestError> {
        self.host.room_for(user, room).await?;
        let thread = rows::load(&self.host, rows::thread(room, root)).await?;
        let last = cursor.map_or(thread.posted, |cursor| cursor.min(thread.posted));
        let mut seqs = self.reply_seqs(room, root, last, limit).await?;
        seqs.insert(0, root);
        let SelectedMessages { events, marks, reactions, permit } = self.host.messages_for(user, room, &seqs, totals).await?;
        if events.is_empty() && thread.posted == 0 {
            return Err(ErrorCode::NotFound.into());
        }
        let following = rows::load(&self.host, rows::followers(room, root)).await?.following.contains(&user);
        let read_seq = read_seq(&self.host, user, room, root).await?;
        let cursor = (last > limit).then(|| (last - limit).to_string());
        Ok((ThreadPage { summary: summary_of(&thread), following, read_seq, events, marks, reactions, cursor }, permit))
    }

    /// Starts at the entry `offset` of the user's list.
    pub async fn followed(&self, user: UserId, only_unread: bool, offset: usize, limit: usize) -> Result<FollowedThreads, RequestError> {
        let mut markers = list::load(&self.host, user).await?;
        markers.retain(is_followed);
        let mut threads = Vec::<FollowedThread>::new();
        let mut next = offset;
        while next < markers.len() && threads.len() < limit {
            let chunk = &markers[next..markers.len().min(next + THREADS_AT_ONCE.min(limit - threads.len()))];
            let reads: Vec<_> = chunk
                .iter()
                .filter(|marker| !only_unread || marker.last > marker.read)
                .map(|marker| self.describe(user, *marker))
                .collect();
            let described = try_join_all(reads).await?;
            threads.extend(described.into_iter().flatten().filter(|thread| !only_unread || thread.unread > 0));
            next += chunk.len();
        }
        Ok(FollowedThreads { threads, cursor: (next < markers.len()).then(|| next.to_string()) })
    }

    /// Fills in each thread's `latest`.
    pub async fn add_latest(&self, user: UserId, threads: &mut [FollowedThread]) -> Result<(), RequestError> {
        let reads: Vec<_> = threads.iter_mut().map(|thread| self.add_latest_to(user, thread)).collect();
        in_batches(THREADS_AT_ONCE, reads).await.map(drop)
    }

    async fn add_latest_to(&self, user: UserId, thread: &mut FollowedThread) -> Result<(), RequestError> {
        let room = thread.room;
        let root = thread.summary.root;
        let posted = rows::load(&self.host, rows::thread(room, root)).await?.posted;
        let seqs = self.reply_seqs(room, root, posted, LATEST_SCANNED).await?;
        let newest: Vec<_> = seqs[seqs.len().saturating_sub(LATEST_MAX)..].iter().map(|seq| (room, *seq)).collect();
        thread.latest = current::visible(&self.host, user, &newest).await?;
        Ok(())
    }

    /// `None` if nothing is left of the thread, or the user no longer follows it or may not read it.
    async fn describe(&self, user: UserId, marker: ThreadMarker) -> Result<Option<FollowedThread>, RequestError> {
        let ThreadMarker { room, root, read, .. } = marker;
        // A reply that races with an unfollow can put the thread back into the list.
        let is_following = rows::load(&self.host, rows::followers(room, root)).await?.following.contains(&user);
        if !is_following || !self.host.may(user, room, Action::Read).await? {
            return Ok(None);
        }
        let thread = rows::load(&self.host, rows::thread(room, root)).await?;
        let message = current::visible(&self.host, user, &[(room, root)]).await?.pop();
        let latest = if thread.last_seq > read { self.reply_seqs(room, root, thread.posted, UNREAD_MAX).await? } else { Vec::new() };
        let summary = summary_of(&thread);
        let unread = latest.iter().filter(|seq| **seq > read).count() as u32;
        Ok((message.is_some() || summary.replies > 0).then_some(FollowedThread { room, summary, unread, message, latest: Vec::new() }))
    }
}
