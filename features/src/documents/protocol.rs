//! The requests of the `documents` room service. Binary values are base64.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use schema::error::RequestError;
use schema::{DocumentId, ErrorCode};
use serde::{Deserialize, Serialize};

use super::update::Id;

#[derive(Serialize, Deserialize)]
pub struct Request {
    pub document: DocumentId,
    /// Chosen by the client; distinguishes one user's editors.
    pub session: u32,
    pub op: Operation,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Starts or restarts the session.
    Sync {
        state_vector: String,
    },
    Edit(Edit),
    Close,
    /// Not accepted from clients. The sender authorises it.
    Internal(Command),
}

impl Operation {
    pub(super) fn adds_version(&self) -> bool {
        matches!(self, Self::Internal(Command::Replace(_) | Command::Restore(_) | Command::SaveVersion))
    }
}

/// Without an update, it only moves the cursor and keeps the session alive.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Edit {
    pub update: String,
    /// For an update sent in parts: the number of bytes before this part, and whether another follows.
    pub offset: usize,
    pub more: bool,
    pub cursor: Option<Cursor>,
}

/// Each end names the character after it. `None` is the end of the text.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    anchor: Option<Id>,
    head: Option<Id>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    Replace(String),
    Restore(u64),
    SaveVersion,
    /// Removes the caller's text.
    Erase,
    Delete,
}

pub(crate) fn to_base64(bytes: impl AsRef<[u8]>) -> String {
    STANDARD.encode(bytes)
}

pub(crate) fn from_base64(text: &str) -> Result<Vec<u8>, RequestError> {
    STANDARD.decode(text).map_err(|_| malformed())
}

pub fn malformed() -> RequestError {
    RequestError::new(ErrorCode::BadRequest, "expected base64 of the Yjs v1 encoding, with plain text in the `Y.Text` named `text`")
}
