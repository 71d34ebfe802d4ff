//! Records for files, pictures and custom emoji.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table, VersionRef};
use crate::{FileId, RoomId, UserId};

/// An upload in progress or a stored file. The content is in object storage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FileRecord {
    pub id: FileId,
    pub owner: UserId,
    /// The room of an attachment. A file with neither `room` nor `asset` is private to its owner.
    pub room: Option<RoomId>,
    pub asset: Option<AssetScope>,
    pub name: String,
    pub state: FileState,
    /// The number of bytes uploaded in the end. Removing metadata makes the stored file smaller.
    pub upload_length: u64,
    /// As the uploader declared it until the file is ready, and then as detected.
    pub content_type: String,
    /// The id and length of each part.
    pub parts: Vec<(u64, u32)>,
    pub created_at: u64,
    /// `None` once the file is in use.
    pub expires_at: Option<u64>,
    /// The seqs of the messages that carry the file.
    pub messages: Vec<u64>,
    /// No message up to this seq is missing from `messages`.
    pub checked_seq: u64,
    pub dimensions: Option<(u32, u32)>,
    pub animated: bool,
    pub placeholder: Option<String>,
    pub preview: Option<FileRendition>,
    pub web: Option<FileRendition>,
    /// Uploaded for the room's folder: the content is stored unchanged and has no renditions.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exact: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<VersionRef>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileState {
    #[default]
    Uploading,
    Ready,
    /// The content is being deleted; the record goes last.
    Removing,
}

/// Content derived from a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRendition {
    pub content_type: String,
    pub parts: Vec<(u64, u32)>,
}

impl FileRecord {
    pub fn key_of(id: FileId) -> Key {
        Key::new(Table::Files, &[id.as_bytes()], &[])
    }

    /// The number of bytes stored so far.
    pub fn size(&self) -> u64 {
        self.parts.iter().map(|(_, length)| u64::from(*length)).sum()
    }
}

impl Record for FileRecord {
    const TABLE: Table = Table::Files;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.id)
    }
}

/// Every attachment that a release before 0.7.0 may have stored with its location has had a job scheduled to remove it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocationBackfill {
    pub scheduled_at: u64,
}

impl LocationBackfill {
    pub fn key_of() -> Key {
        Key::new(Self::TABLE, &[b"location backfill"], &[])
    }
}

impl Record for LocationBackfill {
    const TABLE: Table = Table::Installations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// One shard of a user's files, with the bytes that each counts towards the quota.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedFiles {
    pub user: UserId,
    pub shard: u8,
    pub files: Vec<(FileId, u64)>,
}

impl OwnedFiles {
    pub const SHARDS: u8 = 16;

    /// The empty shard that `file` belongs in.
    pub fn shard_for(user: UserId, file: FileId) -> Self {
        Self { user, shard: file.as_bytes()[15] % Self::SHARDS, files: Vec::new() }
    }
    pub fn partition(user: UserId) -> Key {
        Key::new(Table::OwnedFiles, &[user.as_bytes()], &[])
    }
}

impl Record for OwnedFiles {
    const TABLE: Table = Table::OwnedFiles;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::OwnedFiles, &[self.user.as_bytes()], &[&[self.shard]])
    }
}

/// The row of [`OwnedFiles`], with the totals of the shard's pages. Pages exist from feature level 4.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedShard {
    pub user: UserId,
    pub shard: u8,
    pub files: Vec<(FileId, u64)>,
    /// Copies, ordered by page. Each change of a page refreshes its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pages: Vec<PageTotal>,
}

impl OwnedShard {
    /// The empty shard that `file` belongs in.
    pub fn of(user: UserId, file: FileId) -> Self {
        Self { user, shard: OwnedFiles::shard_for(user, file).shard, files: Vec::new(), pages: Vec::new() }
    }
}

impl Record for OwnedShard {
    const TABLE: Table = Table::OwnedFiles;
    codec!();
    fn key(&self) -> Key {
        OwnedFiles { user: self.user, shard: self.shard, files: Vec::new() }.key()
    }
}

/// A page's number and revision, the number of its files, and their bytes.
pub type PageTotal = (u8, u64, usize, u64);

/// Files that did not fit in their shard's own row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedPage {
    pub user: UserId,
    pub page: u8,
    /// Counts the changes, so that no two states of the page have the same total.
    pub revision: u64,
    pub files: Vec<(FileId, u64)>,
}

impl OwnedPage {
    /// The empty page that `file` belongs in. All files of a page have the same shard.
    pub fn of(user: UserId, file: FileId) -> Self {
        Self { user, page: file.as_bytes()[15], revision: 0, files: Vec::new() }
    }
    pub fn partition(user: UserId) -> Key {
        Key::new(Table::OwnedFiles, &[b"pages", user.as_bytes()], &[])
    }
    pub fn total(&self) -> PageTotal {
        (self.page, self.revision, self.files.len(), self.files.iter().map(|(_, bytes)| *bytes).sum())
    }
}

impl Record for OwnedPage {
    const TABLE: Table = Table::OwnedFiles;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::OwnedFiles, &[b"pages", self.user.as_bytes()], &[&[self.page]])
    }
}

/// The files of one message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageFiles {
    pub room: RoomId,
    pub seq: u64,
    pub files: Vec<FileId>,
}

impl MessageFiles {
    pub fn key_of(room: RoomId, seq: u64) -> Key {
        Key::new(Table::RoomFiles, &[room.as_bytes(), &FileBucket::of(room, seq).first_seq.to_be_bytes()], &[&seq.to_be_bytes()])
    }
}

impl Record for MessageFiles {
    const TABLE: Table = Table::RoomFiles;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.seq)
    }
}

/// Marks a range of 65,536 seqs that may have [`MessageFiles`], so that a listing skips the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileBucket {
    pub room: RoomId,
    pub first_seq: u64,
}

impl FileBucket {
    /// Part of the stored format.
    pub const SEQS: u64 = 1 << 16;

    pub fn of(room: RoomId, seq: u64) -> Self {
        Self { room, first_seq: seq - seq % Self::SEQS }
    }
}

impl Record for FileBucket {
    const TABLE: Table = Table::RoomFiles;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::RoomFiles, &[self.room.as_bytes()], &[&self.first_seq.to_be_bytes()])
    }
}

/// What an image outside a message belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AssetScope {
    UserPicture(UserId),
    RoomPicture(RoomId),
    /// The custom emoji and stickers of a workspace.
    Emoji(RoomId),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssetEntry {
    pub file: FileId,
    /// Empty for a picture.
    pub name: String,
    /// Set for a sticker.
    pub pack: Option<String>,
}

/// The images of a scope. A picture scope has at most one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssetList {
    pub scope: AssetScope,
    pub entries: Vec<AssetEntry>,
}

impl AssetList {
    pub fn empty(scope: AssetScope) -> Self {
        Self { scope, entries: Vec::new() }
    }
}

impl Record for AssetList {
    const TABLE: Table = Table::Assets;
    codec!();
    fn key(&self) -> Key {
        let (kind, id) = match &self.scope {
            AssetScope::UserPicture(user) => (0, user.as_bytes()),
            AssetScope::RoomPicture(room) => (1, room.as_bytes()),
            AssetScope::Emoji(workspace) => (2, workspace.as_bytes()),
        };
        Key::new(Table::Assets, &[id, &[kind]], &[])
    }
}
