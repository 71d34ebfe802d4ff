//! A room's list of documents.

use schema::error::RequestError;
use schema::record::{DocumentCatalog, DocumentEntry};
use schema::rest::DocumentInfo;
use schema::{DocumentId, ErrorCode, RoomId};

use crate::Host;
use crate::platform::quota::Quota;
use crate::platform::rows;

const DOCUMENTS_MAX: usize = 500;
const TITLE_CHARACTERS_MAX: usize = 200;

/// A document counts against its creator's quota.
pub fn quota() -> Quota {
    Quota { name: "documents".to_owned(), max: 2_000, refusal: "documents; delete some first" }
}

pub async fn entries(host: &Host, room: RoomId) -> Result<Vec<DocumentEntry>, RequestError> {
    Ok(rows::get::<DocumentCatalog>(host, DocumentCatalog::key_of(room)).await?.unwrap_or_default().entries)
}

/// The other rows are keyed by id alone, so this is the check that a document belongs to the room.
pub async fn entry(host: &Host, room: RoomId, id: DocumentId) -> Result<DocumentEntry, RequestError> {
    entries(host, room).await?.into_iter().find(|entry| entry.id == id).ok_or_else(|| ErrorCode::NotFound.into())
}

/// `change` runs again after a conflict.
pub async fn update(host: &Host, room: RoomId, change: impl Fn(&mut Vec<DocumentEntry>) + Send + Sync) -> Result<(), RequestError> {
    let apply = |catalog: Option<DocumentCatalog>| {
        let mut entries = catalog.unwrap_or_default().entries;
        change(&mut entries);
        if entries.len() > DOCUMENTS_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, format!("a room can have at most {DOCUMENTS_MAX} documents")));
        }
        Ok(DocumentCatalog { room, entries })
    };
    rows::update(host, DocumentCatalog::key_of(room), apply).await.map(drop)
}

/// Tells the room's clients to fetch the list again.
pub fn announce(host: &Host, room: RoomId) {
    host.signal_room(room, "documents", "");
}

pub(crate) fn validate_title(title: &str) -> Result<String, RequestError> {
    let title = title.split_whitespace().collect::<Vec<_>>().join(" ");
    if title.chars().count() > TITLE_CHARACTERS_MAX || title.contains(char::is_control) {
        let detail = format!("`title` must have at most {TITLE_CHARACTERS_MAX} characters, and no control characters");
        return Err(RequestError::new(ErrorCode::BadRequest, detail));
    }
    Ok(title)
}

pub fn info(room: RoomId, entry: DocumentEntry, updated_at: u64) -> DocumentInfo {
    let DocumentEntry { id, title, created_by, created_at, .. } = entry;
    DocumentInfo { id, room, title, created_by, created_at, updated_at: updated_at.max(created_at) }
}
