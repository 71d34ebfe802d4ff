//! The released batch import API, as an adapter over `features::transfer`, which `hubbub import` uses directly.
//!
//! Lines are posted through the normal request path: the room assigns seqs and times, and keeps the original time as data. A line's cmid is
//! derived from the import's name and the line number, and a stored cursor records the last imported line. Repeating a batch, even after a
//! crash, therefore adds no duplicates.

use std::collections::HashMap;

use actors::Node;
use features::transfer::BatchWriter;
use features::{Host, Rejected};
use hubbub_auth::{Auth, check_username};
use schema::client::RoomCommand;
use schema::event::Origin;
use schema::limits::TEXT_BYTES_MAX;
use schema::record::ImportCursor;
use schema::{ErrorCode, Role, RoomId, UserId};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use store::{Expect, Put, Records, RecordsExt};

use crate::import::Line;

/// Lines posted between two updates of the cursor.
const CHUNK_LINES: usize = 64;
/// The account that owns the rooms that imports create.
const OWNER: &str = "importer";

/// Derives an import's name from its room and the first 64 KiB of the decompressed file.
pub fn import_name(workspace: &str, room: &str, prefix: &[u8]) -> String {
    let mut hash = Sha256::new();
    for part in [workspace.as_bytes(), b"\0", room.as_bytes(), b"\0", &prefix[..prefix.len().min(64 * 1024)]] {
        hash.update(part);
    }
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Consecutive lines of one import, in file order.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Batch {
    /// The same for every batch and every run of one file into one room ([`import_name`]).
    pub import: String,
    pub room: String,
    /// The workspace that contains the room, or in which it is created.
    pub workspace: String,
    pub lines: Vec<Line>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    pub room: RoomId,
    /// The number of the last committed line.
    pub lines: u64,
}

pub struct Importer<'a> {
    pub auth: &'a Auth,
    pub node: &'a Node,
    pub records: &'a dyn Records,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Store(#[from] store::Error),
    #[error(transparent)]
    Auth(#[from] hubbub_auth::Error),
    #[error("the room refused line {line}: {message}")]
    Refused { line: u64, code: ErrorCode, message: String },
    /// The workspace or channel could not be created.
    #[error("cannot create the import's workspace or channel: {0}")]
    Place(String),
    /// The same import is running concurrently.
    #[error("another import of the same file into the same room is running; wait for it to finish")]
    Beside,
}

impl Importer<'_> {
    /// Posts the lines that the room lacks; if there are none, nothing is created. New authors get accounts without a password.
    pub async fn import(&self, batch: Batch) -> Result<Progress, Error> {
        let (mut cursor, mut expect) = match self.records.fetch::<ImportCursor>(ImportCursor::key_of(&batch.import)).await? {
            Some((cursor, version)) => (cursor, Expect::Version(version)),
            None => (ImportCursor { name: batch.import.clone(), lines: 0, head: 0 }, Expect::Absent),
        };
        let room = BatchWriter::channel_id(&batch.workspace, &batch.room);
        let new_lines: Vec<Line> = batch.lines.into_iter().filter(|line| line.number > cursor.lines).collect();
        if new_lines.is_empty() {
            return Ok(Progress { room, lines: cursor.lines });
        }
        let host = Host::new(self.node.clone());
        let mut accounts = Accounts { auth: self.auth, by_name: HashMap::new() };
        let owner = accounts.owner(&host, BatchWriter::workspace_id(&batch.workspace)).await?;
        let mut writer = BatchWriter::open(host, owner, &batch.workspace, &batch.room, cursor.head).await.map_err(room_error)?;
        for lines in new_lines.chunks(CHUNK_LINES) {
            let mut posts = Vec::with_capacity(lines.len());
            for line in lines {
                let author = accounts.get_or_create(&line.user).await?;
                writer.add_member(author).await.map_err(room_error)?;
                let text = accounts.resolve_mentions(&line.text).await?;
                let origin = Origin { at: line.at, thread: line.thread.clone() };
                posts.push((line.number, author, RoomCommand::Post { text, reply: None, origin: Some(origin) }));
                cursor.lines = line.number;
            }
            cursor.head = match writer.post(&batch.import, posts).await.map_err(room_error)? {
                Ok(seq) => seq,
                Err((line, Rejected(refusal))) => return Err(Error::Refused { line, code: refusal.code, message: refusal.message }),
            };
            match self.records.store(&cursor, expect).await? {
                Put::Done { version } => expect = Expect::Version(version),
                Put::Conflict { .. } => return Err(Error::Beside),
            }
        }
        Ok(Progress { room, lines: cursor.lines })
    }
}

/// A room that stayed unavailable is reported as a store error, so that the caller retries.
fn room_error(error: anyhow::Error) -> Error {
    match error.downcast::<Rejected>() {
        Ok(Rejected(refusal)) if !refusal.code.is_temporary() => Error::Place(refusal.message),
        Ok(rejected) => Error::Store(store::Error::Unknown(rejected.to_string())),
        Err(error) => error.downcast().map_or_else(|error| Error::Place(error.to_string()), Error::Store),
    }
}

/// The accounts that one batch names.
struct Accounts<'a> {
    auth: &'a Auth,
    by_name: HashMap<String, UserId>,
}

impl Accounts<'_> {
    /// The workspace keeps its owner even after an operator has given that account a password.
    async fn owner(&mut self, host: &Host, workspace: RoomId) -> Result<UserId, Error> {
        match self.auth.user_named(OWNER).await? {
            Some(user) if host.roles(workspace, &[user.id]).await? == [Some(Role::Owner)] => Ok(user.id),
            _ => self.get_or_create(OWNER).await,
        }
    }

    async fn get_or_create(&mut self, name: &str) -> Result<UserId, Error> {
        if !self.by_name.contains_key(name) {
            self.by_name.insert(name.to_owned(), self.auth.ensure_imported_user(name).await?);
        }
        Ok(self.by_name[name])
    }

    /// Replaces each valid username in `<@name>` with its id, unless the text would become too long.
    async fn resolve_mentions(&mut self, text: &str) -> Result<String, Error> {
        let mut pieces = text.split("<@");
        let mut resolved = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            resolved += &match piece.split_once('>').filter(|(name, _)| check_username(name).is_ok()) {
                Some((name, rest)) => format!("<@{}>{rest}", self.get_or_create(name).await?),
                None => format!("<@{piece}"),
            };
        }
        Ok(if resolved.len() > TEXT_BYTES_MAX { text.to_owned() } else { resolved })
    }
}
