//! Creates uploads and appends to them. All state is in the file's record, so any node can continue an upload.

use std::time::{Duration, Instant};

use futures_util::StreamExt;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{AssetScope, FileRecord, FileState};
use schema::{ErrorCode, FileId, RoomId, UserId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::rows::PART_BYTES;
use super::{ByteStream, Files, name, storage_error};
use crate::now_ms;

/// A shorter last part is rewritten together with the next bytes, which bounds the number of parts.
const SHORT_PART_BYTES: u32 = 1 << 20;
/// A slow client loses at most this much progress when its connection breaks.
const FLUSH_INTERVAL: Duration = Duration::from_secs(10);
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug)]
pub enum Destination {
    Room(RoomId),
    /// Like `Room`, but the content is stored unchanged.
    Folder(RoomId),
    Asset(AssetScope),
    /// Private to the owner, and exempt from limits and backups.
    Archive {
        expires_at: u64,
    },
}

pub struct NewUpload<'a> {
    pub owner: UserId,
    pub destination: Destination,
    pub name: &'a str,
    /// Only a hint: the stored type is detected from the content.
    pub declared_type: &'a str,
    pub length: u64,
}

/// Archives have ids of their own version, so that a backup can skip them without reading records.
pub fn is_archive(file: Uuid) -> bool {
    file.get_version_num() == 8
}

impl Files {
    /// Stores a whole file. After a failure nothing of it remains.
    pub async fn upload(&self, new: NewUpload<'_>, body: ByteStream) -> Result<FileRecord, RequestError> {
        boxed(async move {
            let file = self.create(new).await?;
            let id = file.id;
            let owner = file.owner;
            let error = match self.append(file, 0, body).await {
                Ok(file) if file.state == FileState::Ready => return Ok(file),
                Ok(_) => RequestError::new(ErrorCode::BadRequest, "the content is shorter than its declared length"),
                Err(error) => error,
            };
            self.discard(id, owner).await?;
            Err(error)
        })
        .await
    }

    /// The owner must post the attachment in the room before the upload expires.
    pub async fn import(&self, owner: UserId, room: RoomId, name: &str, length: u64, body: ByteStream) -> Result<Attachment, RequestError> {
        let file = self.upload(NewUpload { owner, destination: Destination::Room(room), name, declared_type: "", length }, body).await?;
        Ok(self.describe(&file).attachment)
    }

    /// Gives an imported file the date of its message.
    pub(crate) async fn backdate(&self, id: FileId, at: u64) -> Result<(), RequestError> {
        self.update(id, move |file| file.created_at = at).await.map(drop)
    }

    /// Whether the author of an imported message has uploaded the file to its room. Unless it is posted already, it gets the date `at`.
    pub(crate) async fn accept_imported(&self, id: FileId, room: RoomId, author: UserId, at: u64) -> Result<bool, RequestError> {
        let Some(file) = self.ready(id).await?.filter(|file| file.room == Some(room) && file.owner == author) else { return Ok(false) };
        if file.messages.is_empty() {
            self.backdate(id, at).await?;
        }
        Ok(true)
    }

    pub(crate) async fn store_archive(
        &self,
        owner: UserId,
        name: &str,
        length: u64,
        body: ByteStream,
        expires_at: u64,
    ) -> Result<FileId, RequestError> {
        let destination = Destination::Archive { expires_at };
        Ok(self.upload(NewUpload { owner, destination, name, declared_type: "", length }, body).await?.id)
    }

    pub async fn create(&self, new: NewUpload<'_>) -> Result<FileRecord, RequestError> {
        let NewUpload { owner, destination, length, .. } = new;
        let name = name::validate(new.name)?;
        let created_at = now_ms();
        let storage = self.own_storage().await?;
        let mut file = FileRecord { id: FileId(Uuid::new_v4()), owner, name, upload_length: length, created_at, ..FileRecord::default() };
        file.content_type = new.declared_type.chars().take(100).collect();
        let mut due = created_at + self.0.settings.upload_expiry_ms;
        let mut limit = self.file_bytes_max();
        match destination {
            Destination::Room(room) => (file.room, file.checked_seq) = (Some(room), self.track(room).await?),
            Destination::Folder(room) => (file.room, file.checked_seq, file.exact) = (Some(room), self.track(room).await?, true),
            Destination::Asset(scope) => (file.asset, limit) = (Some(scope), limit.min(media::picture::FILE_BYTES_MAX)),
            Destination::Archive { expires_at } => (file.id, due, limit) = (FileId(Uuid::new_v8(rand::random())), expires_at, u64::MAX),
        }
        if length > limit {
            return Err(RequestError::new(ErrorCode::TooLong, format!("the file has {length} bytes; the limit is {limit}")));
        }
        storage.check_space(length).map_err(|error| storage_error(file.id, error))?;
        file.expires_at = Some(due);
        self.schedule_expiry(file.id, owner, due).await?;
        self.reserve(owner, file.id, (!is_archive(file.id.0)).then_some(length)).await?;
        self.0.host.records().store(&file, Expect::Absent).await?;
        Ok(file)
    }

    /// An upload as only its owner may see it.
    pub async fn own_upload(&self, user: UserId, id: FileId) -> Result<FileRecord, RequestError> {
        let is_own = |file: &FileRecord| file.owner == user && file.room.is_some() && file.state != FileState::Removing;
        Ok(self.record(id).await?.filter(is_own).ok_or(ErrorCode::NotFound)?)
    }

    /// The number of bytes received. A finished file may be stored with fewer.
    pub fn offset(file: &FileRecord) -> u64 {
        if file.state == FileState::Ready { file.upload_length } else { file.size() }
    }

    /// Appends the body at `offset` and finishes the file if it is complete. If the body breaks off, what arrived is kept.
    pub async fn append(&self, mut file: FileRecord, mut offset: u64, mut body: ByteStream) -> Result<FileRecord, RequestError> {
        boxed(async move {
            if offset != Self::offset(&file) {
                return Err(offset_mismatch(&file));
            }
            let _permit = self.0.uploads.acquire(file.owner, crate::tenants::share_of(&self.0.host, file.owner).await)?;
            self.own_storage().await?;
            let mut buffer = Vec::new();
            let mut flushed = Instant::now();
            let is_interrupted = loop {
                let bytes = match tokio::time::timeout(IDLE_TIMEOUT, body.next()).await {
                    Ok(Some(Ok(bytes))) => bytes,
                    Ok(None) => break false,
                    Ok(Some(Err(_))) | Err(_) => break true,
                };
                offset += bytes.len() as u64;
                if offset > file.upload_length {
                    return Err(RequestError::new(ErrorCode::TooLong, "the content is longer than its declared length"));
                }
                if buffer.len() + bytes.len() > PART_BYTES || flushed.elapsed() > FLUSH_INTERVAL {
                    file = self.flush(file, std::mem::take(&mut buffer)).await?;
                    flushed = Instant::now();
                }
                if buffer.is_empty() {
                    buffer.reserve_exact((file.upload_length - Self::offset(&file)).min(PART_BYTES as u64) as usize);
                }
                buffer.extend_from_slice(&bytes);
            };
            let file = self.flush(file, buffer).await?;
            if is_interrupted {
                return Err(RequestError::new(ErrorCode::OutOfOrder, "the request body broke off or stalled; resume the upload"));
            }
            self.finish(file).await
        })
        .await
    }

    async fn flush(&self, file: FileRecord, mut buffer: Vec<u8>) -> Result<FileRecord, RequestError> {
        if buffer.is_empty() {
            return Ok(file);
        }
        let mut parts = file.parts.clone();
        let short = parts.pop_if(|(_, length)| *length < SHORT_PART_BYTES);
        if let Some((_, length)) = short {
            buffer = [self.read_to_vec(&file, file.size() - u64::from(length)..file.size()).await?, buffer].concat();
        }
        let mut touched = self.write_parts(file.id, buffer).await?;
        parts.extend_from_slice(&touched);
        touched.extend(short);
        let expires_at = if file.room.is_some() { Some(now_ms() + self.0.settings.upload_expiry_ms) } else { file.expires_at };
        let advance = |current: &mut FileRecord| {
            if current.state == FileState::Uploading && current.parts == file.parts {
                (current.parts, current.expires_at) = (parts.clone(), expires_at);
            }
        };
        let stored = self.commit(file.id, &touched, advance).await?;
        if stored.parts == parts { Ok(stored) } else { Err(offset_mismatch(&stored)) }
    }
}

fn offset_mismatch(file: &FileRecord) -> RequestError {
    RequestError::new(ErrorCode::OutOfOrder, format!("the upload is at offset {}; continue from there", Files::offset(file)))
}
