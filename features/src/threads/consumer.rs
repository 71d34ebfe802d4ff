//! Numbers each thread's replies and maintains its counters.
//!
//! The thread's row is written last and names the last event that it includes, so a replayed batch is counted once.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use schema::record::{ThreadReplyRow, ThreadRow};
use schema::{Event, EventBody, RoomId};
use store::records::decode;
use store::{Error, Range, RecordsExt, Write};

use super::read::summary_of;
use super::replied::{self, Change};
use super::{Threads, rows};
use crate::feed::Consumer;

const AUTHORS_MAX: usize = 3;
const LOOKUPS_AT_ONCE: usize = 32;
/// A batch costs a write per follower, however many replies it has. After one for this many followers, the next replies gather first.
const PAUSE_FROM_FOLLOWERS: usize = 64;
const PAUSE_PER_FOLLOWER: Duration = Duration::from_micros(500);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// A batch of this many events is large enough, and a pause would only let a backlog grow.
const LARGE_BATCH: usize = 128;

fn root_of(event: &Event) -> Option<u64> {
    let EventBody::Message(message) = &event.body else { return None };
    message.thread.map(|thread| thread.root)
}

impl Consumer for Threads {
    fn name(&self) -> &'static str {
        "threads"
    }

    fn wants(&self, event: &Event) -> bool {
        root_of(event).is_some() || matches!(event.body, EventBody::Delete { .. } | EventBody::HistoryDropped { .. })
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let (events, dropped) = self.expand_floors(events).await?;
        let mut deleted = self.deleted_replies(room, &events).await?;
        let targets: Vec<u64> = events.iter().filter_map(|event| event.body.target()).collect();
        let mut by_root: BTreeMap<u64, Vec<Arc<Event>>> = BTreeMap::new();
        // A reply that this batch also deletes is never counted.
        for event in events.iter().filter(|event| !targets.contains(&event.seq)) {
            if let Some(root) = root_of(event).or_else(|| Some(deleted.get(&event.body.target()?)?.root)) {
                by_root.entry(root).or_default().push(event.clone());
            }
        }
        let threads: Vec<ThreadRow> = by_root.keys().map(|root| rows::thread(room, *root)).collect();
        let threads = rows::load_all(&self.host, threads).await?;
        let mut changes = Vec::new();
        let mut writes = Vec::new();
        for (thread, mut events) in threads.into_iter().zip(by_root.into_values()) {
            events.retain(|event| event.seq > thread.applied);
            if !events.is_empty() {
                changes.push(self.count(thread, &events, &mut deleted, &mut writes).await?);
            }
        }
        let followers = if changes.is_empty() { 0 } else { self.store_changes(room, &changes, writes).await? };
        self.purge_replies(&dropped).await?;
        let has_replies = changes.iter().any(|change| !change.replies.is_empty());
        if has_replies && followers >= PAUSE_FROM_FOLLOWERS && events.len() < LARGE_BATCH {
            tokio::time::sleep(PAUSE_MAX.min(PAUSE_PER_FOLLOWER * followers as u32)).await;
        }
        Ok(())
    }
}

impl Threads {
    /// The replies that `events` delete, by seq. A deleted message no longer names its thread.
    async fn deleted_replies(&self, room: RoomId, events: &[Arc<Event>]) -> Result<HashMap<u64, ThreadReplyRow>, Error> {
        let ranges: Vec<Range> =
            events.iter().filter_map(|event| event.body.target()).map(|seq| Range::one(ThreadReplyRow::key_by_seq(room, seq))).collect();
        let mut replies = HashMap::new();
        for chunk in ranges.chunks(LOOKUPS_AT_ONCE) {
            for row in self.host.records().scan_all(chunk.to_vec()).await?.concat() {
                let reply: ThreadReplyRow = decode(&row)?;
                replies.insert(reply.seq, reply);
            }
        }
        Ok(replies)
    }

    /// Adds the rows of the replies to `writes`.
    async fn count(
        &self,
        mut thread: ThreadRow,
        events: &[Arc<Event>],
        deleted: &mut HashMap<u64, ThreadReplyRow>,
        writes: &mut Vec<Write>,
    ) -> Result<Change, Error> {
        let before = thread.clone();
        let mut replies = Vec::new();
        for event in events {
            thread.applied = event.seq;
            let Some(target) = event.body.target() else {
                writes.extend(add_reply(&mut thread, event));
                replies.push(event.clone());
                continue;
            };
            if let Some(reply) = deleted.remove(&target)
                && self.is_counted(&before, reply).await?
            {
                thread.deleted += 1;
                writes.push(Write::put(&ThreadReplyRow { deleted: true, ..reply }, event.seq));
            }
        }
        Ok(Change { before, after: thread, replies })
    }

    /// Each step covers all threads, so that a batch needs few store calls however many threads it touches.
    /// Returns the number of followers.
    async fn store_changes(&self, room: RoomId, changes: &[Change], replies: Vec<Write>) -> anyhow::Result<usize> {
        self.host.records().put_many(replies).await?;
        let followers = replied::update_followers(&self.host, room, changes).await?;
        let threads: Vec<Write> = changes.iter().map(|change| Write::put(&change.after, change.after.applied)).collect();
        self.host.records().put_many(threads).await?;
        for change in changes {
            self.host.signal_room(room, "thread", serde_json::to_string(&summary_of(&change.after))?);
        }
        for user in &followers {
            self.host.signal_user(*user, "threads", "");
        }
        Ok(followers.len())
    }

    /// False if the reply's deletion is already counted, or if only an interrupted batch numbered the reply.
    async fn is_counted(&self, thread: &ThreadRow, reply: ThreadReplyRow) -> Result<bool, Error> {
        let stored = self.host.records().fetch::<ThreadReplyRow>(ThreadReplyRow::key_of(reply.room, reply.root, reply.number)).await?;
        Ok(reply.number <= thread.posted
            && stored.is_some_and(|(row, stamp)| row.seq == reply.seq && (!row.deleted || stamp > thread.applied)))
    }
}

fn add_reply(thread: &mut ThreadRow, event: &Event) -> [Write; 2] {
    thread.posted += 1;
    thread.last_seq = event.seq;
    // An earlier reply is dated after this event only if a wrong clock has been corrected.
    thread.last_at = thread.last_at.min(event.at).max(event.sent_at());
    thread.authors.retain(|author| *author != event.user);
    thread.authors.insert(0, event.user);
    thread.authors.truncate(AUTHORS_MAX);
    let reply = ThreadReplyRow { room: thread.room, root: thread.root, number: thread.posted, seq: event.seq, deleted: false };
    let by_number = Write::put(&reply, event.seq);
    // A replay skips replies deleted meanwhile, so it can only lower a number. The lower one must win.
    let stamp = event.seq - reply.number;
    [Write { key: ThreadReplyRow::key_by_seq(reply.room, reply.seq), stamp, ..by_number.clone() }, by_number]
}
