//! Applies a room's floor to its threads. A thread keeps its counters, because it can still get replies.

use std::sync::Arc;

use schema::record::{HistoryRow, Record, ThreadReplyRow};
use schema::{Event, EventBody, limits};
use store::{Error, Range, RecordsExt, Write};

use super::Threads;

const REPLIES_PER_WRITE: usize = 64;

impl Threads {
    /// Replaces each `history_dropped` event with deletions of the replies that it removes. Also returns all replies below those floors.
    pub(super) async fn expand_floors(&self, events: &[Arc<Event>]) -> Result<(Vec<Arc<Event>>, Vec<ThreadReplyRow>), Error> {
        let (mut expanded, mut dropped) = (Vec::new(), Vec::new());
        for event in events {
            let EventBody::HistoryDropped { after, through, .. } = event.body else {
                expanded.push(event.clone());
                continue;
            };
            let mut replies = Vec::new();
            for bucket in HistoryRow::bucket(after + 1)..=HistoryRow::bucket(through) {
                let partition = ThreadReplyRow::key_by_seq(event.room, bucket * limits::HISTORY_BUCKET + 1);
                let range = Range::all(partition, limits::HISTORY_BUCKET as usize)
                    .from((after + 1).to_be_bytes().to_vec())
                    .to((through + 1).to_be_bytes().to_vec());
                replies.extend(self.host.records().list::<ThreadReplyRow>(range).await?.into_iter().map(|(reply, _)| reply));
            }
            let messages = if replies.is_empty() { Vec::new() } else { self.host.dropped_messages(event).await? };
            for reply in replies.iter().filter(|reply| messages.binary_search(&reply.seq).is_ok()) {
                expanded.push(Arc::new(Event { body: EventBody::Delete { target: reply.seq, reason: None }, ..**event }));
            }
            dropped.extend(replies);
        }
        Ok((expanded, dropped))
    }

    /// Their deletions must be counted already.
    pub(super) async fn purge_replies(&self, replies: &[ThreadReplyRow]) -> Result<(), Error> {
        for part in replies.chunks(REPLIES_PER_WRITE) {
            let keys = part.iter().flat_map(|reply| [reply.key(), ThreadReplyRow::key_by_seq(reply.room, reply.seq)]);
            let writes: Vec<Write> = keys.map(Write::purge).collect();
            self.host.records().put_many(writes).await?;
        }
        Ok(())
    }
}
