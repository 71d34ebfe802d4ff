//! Request and response bodies for shared documents.

use serde::{Deserialize, Serialize};

use super::SnippetPart;
use crate::{DocumentId, RoomId, UserId};

request_bodies! {
    /// The fields of a new document, or those to change.
    DocumentFields {
        /// At most 200 characters. Empty means untitled.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        title: Option<String>,
        /// Markdown that replaces the whole text.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
    }
}

response_bodies! {
    /// A shared document. Times are Unix time in milliseconds.
    DocumentInfo { id: DocumentId, room: RoomId, title: String, created_by: UserId, created_at: u64, updated_at: u64 }
    /// A room's documents, most recently changed first.
    DocumentList { documents: Vec<DocumentInfo>, can_edit: bool }
    /// A document's Markdown at one revision.
    DocumentText { revision: u64, text: String }
    /// Base64 Yjs updates (v1 encoding) that together give the document.
    DocumentState { updates: Vec<String> }
    /// A saved version of a document.
    DocumentVersion {
        revision: u64,
        /// The time of its last change, as Unix time in milliseconds.
        at: u64,
        /// Up to 20 users who made changes since the previous version.
        editors: Vec<UserId>,
        /// Whether a user asked to save it.
        manual: bool,
    }
    /// A document's versions, newest first.
    DocumentVersions { versions: Vec<DocumentVersion> }
    /// A document that matches a search.
    DocumentHit { document: DocumentInfo, snippet: Vec<SnippetPart> }
    /// Matching documents, newest first.
    DocumentHits {
        hits: Vec<DocumentHit>,
        /// Present if documents remain to be searched, even after an empty page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
}
