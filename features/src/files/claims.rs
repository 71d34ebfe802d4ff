//! Keeps a restored copy from deleting the files of an installation that still runs on the same storage.
//!
//! A restore cannot tell whether the original has survived, so it leaves a claim, which the original's next probe contests.

use std::time::Duration;

use anyhow::{Context, ensure};
use media::storage::{Claim, Storage};
use schema::ErrorCode;
use schema::error::RequestError;
use schema::record::Installation;
use store::{Records, RecordsExt};
use uuid::Uuid;

use super::Files;
use super::health::{PROBE_EVERY, storage_failure};
use crate::now_ms;

/// How long a running installation has to contest a claim.
const CONTEST_MS: u64 = PROBE_EVERY.as_millis() as u64 * 3 / 2;

impl Files {
    /// Errors: `Unavailable` while the storage is not the installation's, or another one may be using it.
    pub(super) async fn storage_for_deletion(&self) -> Result<&Storage, RequestError> {
        let storage = self.own_storage().await?;
        if let Some(claim) = own_claim(self.0.host.records(), storage).await.map_err(storage_failure)? {
            require_uncontested(&claim).map_err(storage_failure)?;
            if now_ms() < claim.written_at + CONTEST_MS {
                return Err(RequestError::new(
                    ErrorCode::Unavailable,
                    "deletions wait for up to a minute after a restore into used file storage",
                ));
            }
        }
        Ok(storage)
    }
}

/// Contests the claims of later restores, and fails if this installation's own claim is contested.
pub(super) async fn review(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    let Some((own, claims)) = read(records, storage).await? else { return Ok(()) };
    claims.iter().filter(|claim| claim.installation == own).try_for_each(require_uncontested)?;
    // Installation IDs are ordered by time.
    for claim in claims.iter().filter(|claim| claim.installation > own && !claim.is_contested) {
        storage.contest(claim, own).await.context("cannot write to the file storage")?;
        tracing::warn!(copy = %claim.installation, "a backup was restored into this installation's file storage");
    }
    Ok(())
}

/// For a command that replaces every object. Gives a running installation the time to contest the latest restore, and fails if one does.
pub async fn require_unshared(storage: &Storage) -> anyhow::Result<()> {
    for second in 0..=CONTEST_MS / 1000 {
        let Some(claim) = storage.claims().await?.into_iter().max_by_key(|claim| claim.installation) else { break };
        ensure!(
            !claim.is_contested,
            "another installation uses this storage; stop it for good and delete the object {}, or restore into an empty directory or bucket",
            claim.object()
        );
        if second == 0 {
            tracing::warn!("checking for up to a minute that no other installation uses the file storage");
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

/// Repeats a contested claim. It stands if the other installation has left the storage.
pub(super) async fn renew(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    if let Some(claim) = own_claim(records, storage).await?.filter(|claim| claim.is_contested) {
        storage.claim(claim.installation).await.context("cannot write to the file storage")?;
    }
    Ok(())
}

fn require_uncontested(claim: &Claim) -> anyhow::Result<()> {
    ensure!(
        !claim.is_contested,
        "deletions wait, because another installation uses this storage; once it no longer does, run `hubbub store check-files` or \
         delete the object {}",
        claim.object()
    );
    Ok(())
}

async fn own_claim(records: &dyn Records, storage: &Storage) -> anyhow::Result<Option<Claim>> {
    Ok(read(records, storage).await?.and_then(|(own, claims)| claims.into_iter().find(|claim| claim.installation == own)))
}

/// Returns this installation's ID with all claims, if there are any.
async fn read(records: &dyn Records, storage: &Storage) -> anyhow::Result<Option<(Uuid, Vec<Claim>)>> {
    let claims = storage.claims().await.context("cannot use the file storage")?;
    if claims.is_empty() {
        return Ok(None);
    }
    Ok(records.fetch::<Installation>(Installation::key_of()).await?.map(|(installation, _)| (installation.id.0, claims)))
}
