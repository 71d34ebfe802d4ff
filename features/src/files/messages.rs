//! Tracks which messages carry which files: posting keeps a file, and deleting its last message removes it.

use std::sync::Arc;

use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{ERASURE_STAMP, FileBucket, FileRecord, FileState, MessageFiles, Record};
use schema::rest::{SharedFile, SharedFiles};
use schema::{ErrorCode, Event, EventBody, FileId, RoomId, UserId};
use store::{Range, RecordsExt, Write};

use super::Files;
use crate::feed::Consumer;

/// Later messages still show the file, but do not keep it.
const MESSAGES_MAX: usize = 10_000;
const BUCKETS_MAX: usize = 10_000;
const UNHANDLED_MAX: usize = 4096;

pub(crate) struct Tracker {
    files: Files,
    /// The author and files of each message, noted at its commit: history no longer has them if the message is deleted before the
    /// feed reads it. After a crash, such files expire like any upload that was never posted.
    unhandled: Cache<(RoomId, u64), (UserId, Vec<FileId>)>,
}

impl Tracker {
    pub fn new(files: Files) -> Self {
        Self { files, unhandled: Cache::new(UNHANDLED_MAX) }
    }

    async fn delete(&self, room: RoomId, from: u64, to: u64) -> Result<(), RequestError> {
        for seq in from..=to {
            if let Some((author, ids)) = self.unhandled.get(&(room, seq)) {
                self.files.attach(room, seq, author, &ids).await?;
            }
        }
        self.files.detach_range(room, from, to).await?;
        for seq in from..=to {
            self.unhandled.remove(&(room, seq));
        }
        Ok(())
    }
}

impl Consumer for Tracker {
    fn name(&self) -> &'static str {
        "files"
    }

    fn wants(&self, event: &Event) -> bool {
        let ids = attached(event);
        if ids.is_empty() {
            return matches!(event.body, EventBody::Delete { .. } | EventBody::RoomDeleted { .. } | EventBody::HistoryDropped { .. });
        }
        self.unhandled.insert((event.room, event.seq), (event.user, ids));
        true
    }

    /// No file precedes a room's first bucket, which is written when an upload starts.
    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        let first = self.files.0.host.records().list::<FileBucket>(Range::all(FileBucket::of(room, 0).key(), 1)).await?;
        Ok(first.first().map_or(head, |(bucket, _)| bucket.first_seq.min(head)))
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let mut rest = events;
        while let Some(event) = rest.first() {
            let mut handled = 1;
            match event.body {
                EventBody::RoomDeleted { .. } => self.files.clear_folder(room).await?,
                EventBody::HistoryDropped { after, through, .. } => self.files.detach_range(room, after + 1, through).await?,
                EventBody::Delete { target, .. } => {
                    handled = consecutive_deletions(rest, target);
                    self.delete(room, target, target + handled as u64 - 1).await?;
                }
                _ => {
                    self.files.attach(room, event.seq, event.user, &attached(event)).await?;
                    self.files.list_in_folder(event).await?;
                    self.unhandled.remove(&(room, event.seq));
                }
            }
            rest = &rest[handled..];
        }
        Ok(())
    }
}

/// The number of leading events that delete the message `first` and those right after it, as retention does.
fn consecutive_deletions(events: &[Arc<Event>], first: u64) -> usize {
    events.iter().zip(first..).take_while(|(event, seq)| matches!(event.body, EventBody::Delete { target, .. } if target == *seq)).count()
}

pub fn attached(event: &Event) -> Vec<FileId> {
    match &event.body {
        EventBody::Message(message) => message.attachments.iter().map(|attachment| attachment.id).collect(),
        _ => Vec::new(),
    }
}

impl Files {
    /// Marks the room as having files and returns its head.
    pub(super) async fn track(&self, room: RoomId) -> Result<u64, RequestError> {
        let head = self.0.host.room(room).await?.ok_or(ErrorCode::NotFound)?.head;
        self.0.host.records().put_many(vec![Write::put(&FileBucket::of(room, head), 1)]).await?;
        Ok(head)
    }

    /// Whether a file was ever uploaded to the room.
    pub(crate) async fn is_used_in(&self, room: RoomId) -> Result<bool, RequestError> {
        Ok(!self.0.host.records().scan(Range::all(FileBucket::of(room, 0).key(), 1)).await?.is_empty())
    }

    /// The file, if the message carries it and its author uploaded it to the room. A message can name any file.
    pub(crate) async fn uploaded_for(&self, message: &Event, id: FileId) -> Result<Option<FileRecord>, RequestError> {
        if !attached(message).contains(&id) {
            return Ok(None);
        }
        Ok(self.ready(id).await?.filter(|file| file.room == Some(message.room) && file.owner == message.user))
    }

    /// Only files that the author uploaded to this room count. Nobody can therefore keep or remove another user's file.
    pub(super) async fn attach(&self, room: RoomId, seq: u64, author: UserId, ids: &[FileId]) -> Result<(), RequestError> {
        boxed(async move {
            let records = self.0.host.records();
            let mut files = Vec::new();
            for file in self.all_ready(ids).await? {
                if file.room == Some(room) && file.owner == author && !files.contains(&file.id) {
                    files.push(file.id);
                }
            }
            if files.is_empty() {
                return Ok(());
            }
            // The row comes first: without it, a deletion would not find the files.
            let row = MessageFiles { room, seq, files };
            records.put_many(vec![Write::put(&FileBucket::of(room, seq), 1), Write::put(&row, row.files.len() as u64)]).await?;
            records.sync().await?;
            for id in row.files {
                let keep = |file: &mut FileRecord| {
                    if !file.messages.contains(&seq) && file.messages.len() < MESSAGES_MAX {
                        file.messages.push(seq);
                        file.expires_at = None;
                    }
                };
                self.update(id, keep).await?;
            }
            Ok(())
        })
        .await
    }

    async fn detach_range(&self, room: RoomId, mut from: u64, to: u64) -> Result<(), RequestError> {
        while from <= to {
            let end = (to + 1).min(FileBucket::of(room, from).first_seq + FileBucket::SEQS);
            let range = Range::all(MessageFiles::key_of(room, from), (end - from) as usize)
                .from(from.to_be_bytes().to_vec())
                .to(end.to_be_bytes().to_vec());
            for (row, _) in self.0.host.records().list::<MessageFiles>(range).await? {
                self.detach(&row).await?;
            }
            from = end;
        }
        Ok(())
    }

    async fn detach(&self, row: &MessageFiles) -> Result<(), RequestError> {
        for &id in &row.files {
            let release = |file: &mut FileRecord| {
                file.messages.retain(|message| *message != row.seq);
                // A file that was uploaded for the folder outlives the messages that show it.
                if file.messages.is_empty() && (!file.exact || file.versions.is_empty()) {
                    file.state = FileState::Removing;
                }
            };
            if self.update(id, release).await?.is_none()
                && let Some(file) = self.record(id).await?
            {
                self.discard(id, file.owner).await?;
            }
        }
        Ok(self.0.host.records().put_many(vec![Write::delete(row.key(), ERASURE_STAMP)]).await?)
    }

    /// The files of up to `limit` messages before the given seq, newest first.
    pub async fn list(&self, room: RoomId, before: u64, limit: usize) -> Result<SharedFiles, RequestError> {
        let records = self.0.host.records();
        let end = before.to_be_bytes().to_vec();
        let buckets = Range::all(FileBucket::of(room, 0).key(), BUCKETS_MAX).to(end.clone()).newest_first();
        let mut rows: Vec<(MessageFiles, u64)> = Vec::new();
        for (bucket, _) in records.list::<FileBucket>(buckets).await? {
            let range = Range::all(MessageFiles::key_of(room, bucket.first_seq), limit - rows.len()).to(end.clone()).newest_first();
            rows.extend(records.list::<MessageFiles>(range).await?);
            if rows.len() == limit {
                break;
            }
        }
        let ids: Vec<FileId> = rows.iter().flat_map(|(row, _)| row.files.clone()).collect();
        let ready = self.all_ready(&ids).await?;
        let mut files = Vec::new();
        for (row, _) in &rows {
            let found = row.files.iter().filter_map(|id| ready.iter().find(|file| file.id == *id));
            files.extend(found.map(|file| SharedFile { seq: row.seq, file: self.describe(file) }));
        }
        Ok(SharedFiles { files, before: rows.last().filter(|_| rows.len() == limit).map(|(row, _)| row.seq) })
    }
}
