//! The system message that shows a new document in its room. It holds no title, so renaming and erasure need not reach it.

use schema::authz::Action;
use schema::client::RoomCommand;
use schema::content::Custom;
use schema::event::Message;
use schema::rest::DocumentInfo;
use schema::{Cmid, DocumentId, ErrorCode, Event, EventBody, UserId};
use serde_json::{Map, json};

use super::Documents;
use crate::derive_cmid;

fn cmid(id: DocumentId) -> Cmid {
    derive_cmid(&[b"document".as_slice(), id.as_bytes()])
}

/// The cmid tells an announcement from an application's system message with the same custom key.
pub(crate) fn is_announcement(event: &Event) -> bool {
    let EventBody::Message(Message { custom: Some(custom), .. }) = &event.body else { return false };
    let id = || custom.field("document")?["id"].as_str()?.parse::<DocumentId>().ok();
    event.user == UserId::SYSTEM && id().map(cmid) == Some(event.cmid)
}

impl Documents {
    /// Best effort: the document exists by now, and an error would make the caller create another.
    ///
    /// The message is left out if the document's creator may not post now.
    pub async fn announce(&self, document: &DocumentInfo) {
        let details = json!({ "id": document.id, "created_by": document.created_by });
        let custom = Custom::new(Map::from_iter([("document".to_owned(), details)])).ok();
        let message = Message { text: "New document".to_owned(), custom, ..Message::default() };
        let post = RoomCommand::post(message);
        if let Err(error) = self.host.submit_for(document.created_by, Action::Post, document.room, cmid(document.id), post).await
            && error.code != ErrorCode::Forbidden
        {
            tracing::warn!(%error, "cannot announce a new document");
        }
    }
}
