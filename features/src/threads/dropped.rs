//! Applies a room's floor to its threads. A thread keeps its counters, because it can still get replies.

use std::sync::Arc;

use schema::record::{HistoryRow, Key, Record, ThreadReplyRow, ThreadRow};
use schema::{Event, EventBody, limits};
use store::{Error, Range, RecordsExt, Write};

use super::Threads;
use crate::platform::rows;

const REPLIES_PER_WRITE: usize = 64;

impl Threads {
    /// Replaces each `history_dropped` event with deletions of the replies that it removes. Also returns all replies below those floors.
    pub(super) async fn expand_floors(&self, events: &[Arc<Event>]) -> Result<(Vec<Arc<Event>>, Vec<ThreadReplyRow>), Error> {
        let mut expanded = Vec::new();
        let mut dropped = Vec::new();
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
            let thread_keys: Vec<Key> = part.iter().map(|reply| ThreadRow::key_of(reply.room, reply.root)).collect();
            let number_keys: Vec<Key> = part.iter().map(Record::key).collect();
            let threads = rows::get_all::<ThreadRow>(&self.host, thread_keys).await?;
            let holders = rows::get_all::<ThreadReplyRow>(&self.host, number_keys).await?;
            let mut writes = Vec::new();
            for ((reply, thread), holder) in part.iter().zip(threads).zip(holders) {
                // A number that only an interrupted batch gave to the reply belongs to a later reply, which may not exist yet.
                if thread.is_some_and(|thread| reply.number <= thread.posted) && holder.is_some_and(|holder| holder.seq == reply.seq) {
                    writes.push(Write::purge(reply.key()));
                }
                writes.push(Write::purge(ThreadReplyRow::key_by_seq(reply.room, reply.seq)));
            }
            self.host.records().put_many(writes).await?;
        }
        Ok(())
    }
}
