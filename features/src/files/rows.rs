//! Reads and conditionally updates file records, and stores the parts that they name.

use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use media::storage::PartName;
use schema::error::RequestError;
use schema::record::{FileRecord, FileState, Record};
use schema::{ErrorCode, FileId};
use store::RecordsExt;

use super::{ByteStream, Files, storage_error, telemetry};
use crate::platform::batches::in_batches;

pub(super) const PART_BYTES: usize = 4 << 20;

/// The id and length of a part.
pub(super) type Part = (u64, u32);

impl Files {
    pub(super) async fn record(&self, id: FileId) -> Result<Option<FileRecord>, RequestError> {
        Ok(self.0.host.records().fetch::<FileRecord>(FileRecord::key_of(id)).await?.map(|(file, _)| file))
    }

    pub(super) async fn ready(&self, id: FileId) -> Result<Option<FileRecord>, RequestError> {
        Ok(self.record(id).await?.filter(|file| file.state == FileState::Ready))
    }

    /// The files among `ids` that are ready, in the same order.
    pub(super) async fn all_ready(&self, ids: &[FileId]) -> Result<Vec<FileRecord>, RequestError> {
        let reads: Vec<_> = ids.iter().map(|id| self.ready(*id)).collect();
        Ok(in_batches(16, reads).await?.into_iter().flatten().collect())
    }

    /// Changes a row, which starts as `empty`, and returns it as it was before and after. `change` runs again after a conflict.
    pub(super) async fn modify<R: Record + Clone + PartialEq>(
        &self,
        empty: R,
        change: impl Fn(&mut R) + Send,
    ) -> Result<(R, R), RequestError> {
        Ok(crate::platform::rows::edit(&self.0.host, empty, change).await?)
    }

    /// Returns the changed record, or `None` if the file is gone or being removed.
    pub(super) async fn update(&self, id: FileId, change: impl Fn(&mut FileRecord) + Send) -> Result<Option<FileRecord>, RequestError> {
        let missing = FileRecord { id, state: FileState::Removing, ..FileRecord::default() };
        let unless_removed = move |file: &mut FileRecord| {
            if file.state != FileState::Removing {
                change(file);
            }
        };
        let (_, file) = self.modify(missing, unless_removed).await?;
        Ok(Some(file).filter(|file| file.state != FileState::Removing))
    }

    /// Updates the record, then deletes those of `parts` that it does not name: the replaced ones, or the new ones after a lost race.
    pub(super) async fn commit(
        &self,
        id: FileId,
        parts: &[Part],
        change: impl Fn(&mut FileRecord) + Send,
    ) -> Result<FileRecord, RequestError> {
        let storage = self.storage()?;
        let Some(file) = self.update(id, change).await? else {
            self.storage_for_deletion().await?.delete_file(id.0).await.map_err(|error| storage_error(id, error))?;
            return Err(ErrorCode::NotFound.into());
        };
        let used = part_ids(&file);
        for &(part, _) in parts {
            if !used.contains(&part) {
                storage.delete_part(PartName { file: id.0, part }).await.map_err(|error| storage_error(id, error))?;
            }
        }
        Ok(file)
    }

    pub(super) async fn write_parts(&self, id: FileId, content: Vec<u8>) -> Result<Vec<Part>, RequestError> {
        let mut rest = Bytes::from(content);
        let mut parts = Vec::new();
        while !rest.is_empty() {
            let part = rand::random::<u64>();
            let length = rest.len().min(PART_BYTES);
            let name = PartName { file: id.0, part };
            let started = Instant::now();
            let written = self.storage()?.put(name, rest.split_to(length)).await;
            self.record_write(length, written.as_ref().err());
            written.map_err(|error| storage_error(id, error))?;
            telemetry::write_seconds().record(started.elapsed());
            telemetry::bytes("in").increment(length as u64);
            parts.push((part, length as u32));
        }
        Ok(parts)
    }

    pub(super) async fn read_to_vec(&self, file: &FileRecord, range: Range<u64>) -> Result<Vec<u8>, RequestError> {
        let mut content = Vec::with_capacity((range.end - range.start) as usize);
        let mut blocks = self.storage()?.read(file.id.0, &file.parts, range);
        while let Some(block) = blocks.try_next().await.map_err(|error| storage_error(file.id, error))? {
            content.extend_from_slice(&block);
        }
        Ok(content)
    }

    pub fn read(&self, file: &FileRecord) -> ByteStream {
        match self.storage() {
            Ok(storage) => storage.read(file.id.0, &file.parts, 0..file.size()),
            Err(error) => stream::iter([Err(std::io::Error::other(error))]).boxed(),
        }
    }
}

pub(super) fn part_ids(file: &FileRecord) -> Vec<u64> {
    all_parts(file).map(|(part, _)| part).collect()
}

/// The parts of the file and of its renditions.
pub(super) fn all_parts(file: &FileRecord) -> impl Iterator<Item = Part> {
    let derived = file.preview.iter().chain(&file.web).flat_map(|rendition| &rendition.parts);
    file.parts.iter().chain(derived).copied()
}
