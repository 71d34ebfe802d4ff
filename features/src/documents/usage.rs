//! Counts a document towards the storage quota: its current state against its creator, and each version against that version's editors.
//!
//! A row is charged after it is written and released before it is deleted, so a crash can only make a user's usage too low.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use schema::error::RequestError;
use schema::record::DocumentLog;
use schema::rest::DocumentVersion;
use schema::{DocumentId, ErrorCode, FileId, UserId};
use tokio::time::Instant;

use super::{storage, versions};
use crate::Host;
use crate::platform::storage_quota::{self, ITEMS_MAX, Total};

/// A user who had space is checked again after this long, or after the document next charges them.
const RECHECK_AFTER: Duration = Duration::from_secs(60);
const RECHECK_REFUSED_AFTER: Duration = Duration::from_secs(3);
/// A version's item has the document's id, with the revision in place of the timestamp. All items of a document thus share a shard.
const REVISION_BYTES: usize = 6;

pub struct Usage {
    host: Host,
    /// 0 means unlimited.
    user_bytes_max: u64,
    id: DocumentId,
    creator: UserId,
    /// Each user's last check, and when it expires. It saves a read for every keystroke.
    checked: HashMap<UserId, (Instant, Result<(), RequestError>)>,
}

impl Usage {
    pub fn new(host: Host, user_bytes_max: u64, id: DocumentId, creator: UserId) -> Self {
        Self { host, user_bytes_max, id, creator, checked: HashMap::new() }
    }

    /// Errors: `QuotaExceeded`, unless the user has space for `bytes` more.
    pub(crate) async fn require_space(&self, user: UserId, bytes: usize) -> Result<(), RequestError> {
        let Total { items, bytes: used } = storage_quota::total(&self.host, user).await?;
        let reason = if items >= ITEMS_MAX {
            format!("you have reached the limit of {ITEMS_MAX} files, documents and versions")
        } else if self.user_bytes_max > 0 && used + bytes as u64 > self.user_bytes_max {
            format!("you use {used} of {} bytes", self.user_bytes_max)
        } else {
            return Ok(());
        };
        Err(RequestError::new(ErrorCode::QuotaExceeded, format!("{reason}; delete documents or files to free space")))
    }

    /// A change is allowed while any space is left, because its stored size is known only later.
    pub(crate) async fn admit_change(&mut self, user: UserId) -> Result<(), RequestError> {
        let now = Instant::now();
        if let Some((_, outcome)) = self.checked.get(&user).filter(|(expiry, _)| *expiry > now) {
            return outcome.clone();
        }
        let outcome = self.require_space(user, 1).await;
        let lifetime = if outcome.is_ok() { RECHECK_AFTER } else { RECHECK_REFUSED_AFTER };
        self.checked.retain(|_, (expiry, _)| *expiry > now);
        self.checked.insert(user, (now + lifetime, outcome.clone()));
        outcome
    }

    pub(crate) async fn charge_state(&mut self, bytes: usize) {
        self.charge(&[self.creator], FileId(self.id.0), bytes).await;
    }

    pub(crate) async fn charge_version(&mut self, version: &DocumentVersion, bytes: usize) {
        self.charge(&self.payers(version), self.item_of(version), bytes).await;
    }

    pub(crate) async fn release_version(&self, version: &DocumentVersion) -> Result<(), RequestError> {
        for user in self.payers(version) {
            storage_quota::set(&self.host, user, self.item_of(version), None).await?;
        }
        Ok(())
    }

    /// Deletes the document's rows and releases their bytes.
    pub async fn purge(&self) -> Result<(), RequestError> {
        // From here on, a concurrent `charge` undoes itself.
        self.host.records().delete(DocumentLog::key_of(self.id)).await?;
        let versions = versions::list(&self.host, self.id).await?;
        let payers: BTreeSet<UserId> = versions.into_iter().flat_map(|version| version.editors).chain([self.creator]).collect();
        for user in payers {
            self.release_all(user).await?;
        }
        Ok(storage::purge(&self.host, self.id).await?)
    }

    /// The change is already durable, so a failure here must not fail it.
    async fn charge(&mut self, payers: &[UserId], item: FileId, bytes: usize) {
        self.checked.retain(|user, _| !payers.contains(user));
        if let Err(error) = self.try_charge(payers, item, bytes).await {
            tracing::debug!(document = %self.id, code = error.code.text(), "storage usage was not updated");
        }
    }

    async fn try_charge(&self, payers: &[UserId], item: FileId, bytes: usize) -> Result<(), RequestError> {
        for user in payers {
            if !self.host.is_erased(*user).await? {
                storage_quota::set(&self.host, *user, item, Some(bytes.div_ceil(payers.len()) as u64)).await?;
            }
        }
        if self.host.records().get(DocumentLog::key_of(self.id)).await?.is_none() {
            for user in payers {
                self.release_all(*user).await?;
            }
        }
        Ok(())
    }

    async fn release_all(&self, user: UserId) -> Result<(), store::Error> {
        let id = FileId(self.id.0);
        let is_ours = move |item: FileId| item.as_bytes()[REVISION_BYTES..] == id.as_bytes()[REVISION_BYTES..];
        storage_quota::remove_where(&self.host, user, id, is_ours).await
    }

    fn payers(&self, version: &DocumentVersion) -> Vec<UserId> {
        if version.editors.is_empty() { vec![self.creator] } else { version.editors.clone() }
    }

    fn item_of(&self, version: &DocumentVersion) -> FileId {
        let mut bytes = self.id.0.into_bytes();
        bytes[..REVISION_BYTES].copy_from_slice(&version.revision.to_be_bytes()[8 - REVISION_BYTES..]);
        FileId::from_bytes(bytes)
    }
}
