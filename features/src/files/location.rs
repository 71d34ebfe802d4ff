//! Removes location data from a complete upload by replacing the parts that hold it. One part is in memory at a time.

use futures_util::TryStreamExt;
use media::location::{self, Findings, Patches, ScanError};
use media::picture::Header;
use schema::ErrorCode;
use schema::error::RequestError;
use schema::record::{FileRecord, FileState};
use tokio::runtime::Handle;

use super::rows::Part;
use super::{Files, storage_error};

/// Files share this many locks, which also limits how many are processed at once.
pub(super) const LOCKS: usize = 16;

impl Files {
    /// Returns the current record, and the header if the file is an image.
    pub(super) async fn remove_location(&self, file: &FileRecord) -> Result<(FileRecord, Option<Header>), RequestError> {
        let files = self.clone();
        let id = file.id;
        let lock = self.0.location_locks[id.0.as_u128() as usize % LOCKS].clone().lock_owned().await;
        // Rewriting a long video can outlast a proxy's timeout. The task continues, and the client's retry waits for its lock.
        let task = tokio::spawn(async move {
            let _lock = lock;
            let file = files.record(id).await?.ok_or(ErrorCode::NotFound)?;
            if file.state != FileState::Uploading {
                return Ok((file, None));
            }
            let Findings { patches, image } = files.find_location(&file).await?;
            Ok((files.patch(file, &patches).await?, image))
        });
        task.await.map_err(|_| ErrorCode::Unavailable)?
    }

    pub(super) async fn find_location(&self, file: &FileRecord) -> Result<Findings, RequestError> {
        let storage = self.storage()?.clone();
        let runtime = Handle::current();
        let id = file.id;
        let parts = file.parts.clone();
        let size = file.size();
        let mut read =
            move |range| runtime.block_on(storage.read(id.0, &parts, range).try_collect::<Vec<_>>()).map(|blocks| blocks.concat());
        let scanned = tokio::task::spawn_blocking(move || location::scan(size, &mut read)).await.map_err(|_| ErrorCode::Unavailable)?;
        scanned.map_err(|error| match error {
            ScanError::Read(error) => storage_error(id, error),
            ScanError::TooComplex => RequestError::new(ErrorCode::TooLong, error.to_string()),
        })
    }

    /// Replaces all affected parts in one write, because a second scan could miss the rest of a half-erased structure.
    async fn patch(&self, file: FileRecord, patches: &Patches) -> Result<FileRecord, RequestError> {
        let mut parts = Vec::new();
        let written = self.write_patched(&file, patches, &mut parts).await;
        if parts == file.parts {
            return Ok(file);
        }
        let is_complete = written.is_ok();
        let replace = |current: &mut FileRecord| {
            if is_complete && current.state == FileState::Uploading && current.parts == file.parts {
                current.parts.clone_from(&parts);
            }
        };
        written.and(self.commit(file.id, &[&file.parts[..], &parts].concat(), replace).await)
    }

    pub(super) async fn write_patched(&self, file: &FileRecord, patches: &Patches, parts: &mut Vec<Part>) -> Result<(), RequestError> {
        let mut start = 0;
        for &part in &file.parts {
            let end = start + u64::from(part.1);
            if patches.touch(start..end)
                && let mut content = self.read_to_vec(file, start..end).await?
                && patches.apply(start, &mut content)
            {
                parts.extend(self.write_parts(file.id, content).await?);
            } else {
                parts.push(part);
            }
            start = end;
        }
        Ok(())
    }
}
