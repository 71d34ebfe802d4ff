//! The operations behind the REST routes. Each checks the user's permission.

use std::cmp::Reverse;

use schema::authz::Action;
use schema::error::RequestError;
use schema::record::{DocumentEntry, DocumentLog};
use schema::rest::{DocumentFields, DocumentInfo, DocumentList, DocumentState, DocumentText, DocumentVersions};
use schema::{DocumentId, ErrorCode, RoomId, UserId};
use store::Expect;
use uuid::Uuid;

use super::protocol::{Command, to_base64};
use super::replica::Replica;
use super::storage::{Stored, blocking, snapshot_of, write};
use super::{Documents, catalog, versions};
use crate::now_ms;
use crate::platform::batches::in_batches;
use crate::platform::rows;

const READS_AT_ONCE: usize = 32;

impl Documents {
    pub async fn list(&self, user: UserId, room: RoomId) -> Result<DocumentList, RequestError> {
        let can_edit = self.access.edit_denial(user, room).await?.is_none();
        let entries = catalog::entries(&self.host, room).await?;
        let reads: Vec<_> = entries.iter().map(|entry| rows::get::<DocumentLog>(&self.host, DocumentLog::key_of(entry.id))).collect();
        let logs = in_batches(READS_AT_ONCE, reads).await?;
        let describe = |(entry, log): (DocumentEntry, Option<DocumentLog>)| catalog::info(room, entry, log.map_or(0, |log| log.updated_at));
        let mut documents: Vec<_> = entries.into_iter().zip(logs).map(describe).collect();
        documents.sort_by_key(|document| Reverse(document.updated_at));
        Ok(DocumentList { documents, can_edit })
    }

    /// The catalog entry is written first and removed last, so that no content exists that deletion cannot find.
    pub async fn create(&self, user: UserId, room: RoomId, fields: DocumentFields) -> Result<DocumentInfo, RequestError> {
        self.access.check(user, room, Action::EditDocument).await?;
        let id = DocumentId(Uuid::now_v7());
        let now = now_ms();
        let text = normalize(&fields.text.unwrap_or_default());
        let title = catalog::validate_title(&fields.title.unwrap_or_default())?;
        let entry = DocumentEntry { id, title, titled_by: user, created_by: user, created_at: now };
        let editors = if text.is_empty() { Vec::new() } else { vec![user] };
        let (snapshot, _) = blocking(move || {
            let mut replica = Replica::default();
            let (update, authors) = replica.replacement(vec![(user, text)]);
            replica.apply(&update, &authors)?;
            snapshot_of(id, &replica)
        })
        .await?;
        let mut usage = self.usage(id, user);
        usage.require_space(user, snapshot.state.len()).await?;
        catalog::quota().claim(&self.host, user, id.0).await?;
        let add = |entries: &mut Vec<DocumentEntry>| {
            entries.retain(|other| other.id != id);
            entries.push(entry.clone());
        };
        if let Err(error) = catalog::update(&self.host, room, add).await {
            catalog::quota().release(&self.host, user, id.0).await?;
            return Err(error);
        }
        // With `edited_since` at 0, the first edit saves the initial text as a version.
        write(&self.host, &DocumentLog { id, updated_at: now, editors, ..DocumentLog::default() }, Expect::Absent).await?;
        write(&self.host, &snapshot, Expect::Absent).await?;
        usage.charge_state(snapshot.state.len()).await;
        catalog::announce(&self.host, room);
        Ok(catalog::info(room, entry, now))
    }

    pub async fn update(&self, user: UserId, room: RoomId, id: DocumentId, fields: DocumentFields) -> Result<(), RequestError> {
        self.entry(user, room, id, Action::EditDocument).await?;
        let title = fields.title.as_deref().map(catalog::validate_title).transpose()?;
        if let Some(text) = fields.text {
            self.command(user, room, id, Command::Replace(normalize(&text))).await?;
        }
        let Some(title) = title else { return Ok(()) };
        catalog::update(&self.host, room, |entries| {
            if let Some(entry) = entries.iter_mut().find(|entry| entry.id == id && entry.title != title) {
                (entry.title, entry.titled_by) = (title.clone(), user);
            }
        })
        .await?;
        catalog::announce(&self.host, room);
        Ok(())
    }

    pub async fn delete(&self, user: UserId, room: RoomId, id: DocumentId) -> Result<(), RequestError> {
        self.host.permit(user, room, Action::Read).await?;
        let creator = catalog::entry(&self.host, room, id).await?.created_by;
        self.access.check(user, room, Action::DeleteDocument { own: creator == user }).await?;
        match self.command(user, room, id, Command::Delete).await {
            // The document cannot be loaded, for example because an earlier deletion was interrupted.
            Err(error) if matches!(error.code, ErrorCode::NotFound | ErrorCode::Internal) => self.usage(id, creator).purge().await?,
            other => other?,
        }
        catalog::quota().release(&self.host, creator, id.0).await?;
        catalog::update(&self.host, room, |entries| entries.retain(|entry| entry.id != id)).await?;
        catalog::announce(&self.host, room);
        Ok(())
    }

    /// The title and the current text.
    pub async fn text(&self, user: UserId, room: RoomId, id: DocumentId) -> Result<(String, DocumentText), RequestError> {
        let title = self.entry(user, room, id, Action::Read).await?.title;
        let stored = Stored::read(&self.host, id).await?;
        blocking(move || Ok((title, DocumentText { revision: stored.log.revision, text: stored.replica()?.text() }))).await
    }

    pub async fn state(&self, user: UserId, room: RoomId, id: DocumentId) -> Result<DocumentState, RequestError> {
        self.entry(user, room, id, Action::Read).await?;
        let stored = Stored::read(&self.host, id).await?;
        blocking(move || Ok(DocumentState { updates: stored.updates()?.iter().map(to_base64).collect() })).await
    }

    pub async fn versions(&self, user: UserId, room: RoomId, id: DocumentId) -> Result<DocumentVersions, RequestError> {
        self.entry(user, room, id, Action::Read).await?;
        Ok(DocumentVersions { versions: versions::list(&self.host, id).await? })
    }

    pub async fn version(&self, user: UserId, room: RoomId, id: DocumentId, revision: u64) -> Result<DocumentText, RequestError> {
        self.entry(user, room, id, Action::Read).await?;
        let runs = versions::read(&self.host, id, revision).await?;
        Ok(DocumentText { revision, text: runs.into_iter().map(|(_, text)| text).collect() })
    }

    pub async fn save_version(&self, user: UserId, room: RoomId, id: DocumentId) -> Result<DocumentVersions, RequestError> {
        self.access.check(user, room, Action::EditDocument).await?;
        self.command(user, room, id, Command::SaveVersion).await?;
        Ok(DocumentVersions { versions: versions::list(&self.host, id).await? })
    }

    pub async fn restore(&self, user: UserId, room: RoomId, id: DocumentId, revision: u64) -> Result<(), RequestError> {
        self.access.check(user, room, Action::EditDocument).await?;
        self.command(user, room, id, Command::Restore(revision)).await
    }

    async fn entry(&self, user: UserId, room: RoomId, id: DocumentId, action: Action) -> Result<DocumentEntry, RequestError> {
        self.access.check(user, room, action).await?;
        catalog::entry(&self.host, room, id).await
    }
}

/// Converts Windows line endings.
fn normalize(text: &str) -> String {
    text.replace("\r\n", "\n")
}
