//! Encrypts the files that an encrypted store's storage holds in the clear.

use std::collections::BTreeSet;
use std::io;

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use media::storage::{PartName, Storage};
use schema::FileId;
use schema::record::{FileRecord, FileState};
use serde::{Deserialize, Serialize};
use store::{Records, RecordsExt};
use uuid::Uuid;

use super::check::{Defects, RecordPages};
use super::health::is_known_storage;

const PARALLEL_FILES: usize = 8;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct EncryptionReport {
    pub encrypted: u64,
    /// The files that are still unencrypted, each with the reason.
    pub failed: Defects,
}

/// Fails if the storage is marked as another installation's and has unencrypted files that `records` do not name. Encrypting them would
/// destroy them for their owner.
pub async fn require_own_plaintext(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    if storage.marker().await?.is_none() || is_known_storage(records, storage).await? == Some(true) {
        return Ok(());
    }
    let mut unknown = storage.plain_files().await?;
    let mut pages = RecordPages::new(records);
    while !unknown.is_empty()
        && let Some(page) = pages.next().await?
    {
        for file in page {
            unknown.remove(&file.id.0);
        }
    }
    ensure!(
        unknown.is_empty(),
        "the configured storage belongs to another installation, and has unencrypted files that this store does not know: {} in all; \
         correct [files], or delete the object hubbub-storage if no other installation uses it",
        unknown.len()
    );
    Ok(())
}

/// Encrypts every unencrypted object with the storage's key. It can be interrupted and repeated.
///
/// `live` are the records of a store whose nodes may delete files meanwhile. `progress` gets the bytes done so far.
pub async fn encrypt_files(
    storage: &Storage,
    live: Option<&dyn Records>,
    mut progress: impl FnMut(u64),
) -> anyhow::Result<EncryptionReport> {
    let files: Vec<(Uuid, BTreeSet<u64>)> = storage.plain_files().await.context("cannot list the files")?.into_iter().collect();
    let mut report = EncryptionReport::default();
    let mut total = 0;
    for batch in files.chunks(PARALLEL_FILES) {
        let work: Vec<_> = batch.iter().map(|(file, parts)| encrypt_file(storage, live, *file, parts)).collect();
        for (file, bytes, defect) in try_join_all(work).await.context("cannot encrypt the files")? {
            total += bytes;
            report.encrypted += u64::from(defect.is_none());
            report.failed.extend(defect.map(|defect| (file, defect)));
        }
        progress(total);
    }
    Ok(report)
}

/// Returns the file, the bytes that were encrypted, and why a part was not.
async fn encrypt_file(
    storage: &Storage,
    live: Option<&dyn Records>,
    file: Uuid,
    parts: &BTreeSet<u64>,
) -> anyhow::Result<(Uuid, u64, Option<String>)> {
    let before = state(live, file).await?;
    let mut bytes = 0;
    let mut defect = None;
    for &part in parts {
        match storage.encrypt_part(PartName { file, part }).await {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => defect = Some(error.to_string()),
            size => bytes += size?,
        }
    }
    // A removal may have deleted the objects just before their encrypted copies were written.
    if before.is_some() && matches!(state(live, file).await?, None | Some(FileState::Removing)) {
        storage.delete_file(file).await?;
        defect = None;
    }
    Ok((file, bytes, defect))
}

async fn state(records: Option<&dyn Records>, file: Uuid) -> Result<Option<FileState>, store::Error> {
    let Some(records) = records else { return Ok(None) };
    Ok(records.fetch::<FileRecord>(FileRecord::key_of(FileId(file))).await?.map(|(record, _)| record.state))
}
