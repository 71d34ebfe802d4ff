//! Compares the file storage with the files' records.

use std::collections::{BTreeMap, HashSet};
use std::io;

use futures_util::future::try_join_all;
use media::storage::{PartName, Storage};
use schema::FileId;
use schema::record::{FileRecord, FileState, Key, Table};
use serde::{Deserialize, Serialize};
use store::records::decode;
use store::{Range, Records, RecordsExt};
use uuid::Uuid;

use super::is_archive;
use super::rows::all_parts;

const PAGE: usize = 64;
const PARALLEL_PARTS: usize = 8;

/// The files whose content is missing or damaged, each with a description.
pub type Defects = BTreeMap<Uuid, String>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StorageCheck {
    pub files: u64,
    pub bytes: u64,
    pub missing: Defects,
}

/// Reads and verifies every file. The storage becomes the installation's if none has a defect, or with `allow_missing`.
pub async fn check_storage(
    records: &dyn Records,
    storage: &Storage,
    allow_missing: bool,
    mut progress: impl FnMut(u64),
) -> anyhow::Result<StorageCheck> {
    storage.probe().await?;
    let mut pages = RecordPages::new(records);
    let mut check = StorageCheck::default();
    while let Some(page) = pages.next().await? {
        let parts: Vec<_> = page.iter().flat_map(lasting_parts).collect();
        check.files += parts.chunk_by(|one, next| one.0.file == next.0.file).count() as u64;
        for batch in parts.chunks(PARALLEL_PARTS) {
            let checks: Vec<_> = batch.iter().map(|(name, length)| check_part(records, storage, *name, *length)).collect();
            check.missing.extend(try_join_all(checks).await?.into_iter().flatten());
            check.bytes += batch.iter().map(|(_, length)| u64::from(*length)).sum::<u64>();
            progress(check.bytes);
        }
    }
    if allow_missing || check.missing.is_empty() {
        super::health::accept(records, storage).await?;
        super::claims::renew(records, storage).await?;
    }
    Ok(check)
}

/// The finished files of which the storage lacks a part. Unlike [`check_storage`], it reads no content and writes nothing.
pub async fn absent_files(records: &dyn Records, storage: Option<&Storage>) -> anyhow::Result<Vec<Uuid>> {
    let mut stored = HashSet::new();
    if let Some(storage) = storage {
        stored.extend(storage.parts().await?.into_iter().map(|name| (name.file, name.part)));
    }
    let lacks_part = |file: &FileRecord| lasting_parts(file).iter().any(|(name, _)| !stored.contains(&(name.file, name.part)));
    let mut pages = RecordPages::new(records);
    let mut absent = Vec::new();
    while let Some(page) = pages.next().await? {
        absent.extend(page.iter().filter(|file| file.state == FileState::Ready && lacks_part(file)).map(|file| file.id.0));
    }
    Ok(absent)
}

async fn check_part(records: &dyn Records, storage: &Storage, name: PartName, length: u32) -> anyhow::Result<Option<(Uuid, String)>> {
    let Err(error) = storage.fetch_part(name, Some(length)).await else { return Ok(None) };
    Ok(confirm_defect(records, name, defect(error)?).await?.map(|description| (name.file, description)))
}

/// The parts that a backup must hold for a file, with their lengths.
pub fn lasting_parts(file: &FileRecord) -> Vec<(PartName, u32)> {
    if file.state == FileState::Removing || is_archive(file.id.0) {
        return Vec::new();
    }
    all_parts(file).map(|(part, length)| (PartName { file: file.id.0, part }, length)).collect()
}

/// Names the defect that a failed read shows. Any other error is returned.
pub fn defect(error: io::Error) -> io::Result<&'static str> {
    match error.kind() {
        io::ErrorKind::NotFound => Ok("missing"),
        io::ErrorKind::InvalidData => Ok("damaged"),
        _ => Err(error),
    }
}

/// Describes the defect and where the file is used. `None` if the part has been deleted or replaced meanwhile, or its upload is
/// unfinished.
pub async fn confirm_defect(records: &dyn Records, name: PartName, defect: &str) -> Result<Option<String>, store::Error> {
    let file = records.fetch::<FileRecord>(FileRecord::key_of(FileId(name.file))).await?.map(|(file, _)| file);
    let file = file.filter(|file| file.state == FileState::Ready && all_parts(file).any(|(part, _)| part == name.part));
    Ok(file.map(|file| match (file.room, file.messages.first()) {
        (Some(room), Some(seq)) => format!("{defect} (room {room}, message {seq})"),
        (Some(room), None) => format!("{defect} (room {room})"),
        (None, _) => format!("{defect} (picture or emoji from user {})", file.owner),
    }))
}

/// Reads all file records, in the store's order.
pub(super) struct RecordPages<'a> {
    records: &'a dyn Records,
    after: Key,
}

impl<'a> RecordPages<'a> {
    pub fn new(records: &'a dyn Records) -> Self {
        Self { records, after: Key::new(Table::Files, &[], &[]) }
    }

    pub async fn next(&mut self) -> Result<Option<Vec<FileRecord>>, store::Error> {
        let keys = self.records.partitions(self.after.clone(), PAGE).await?;
        let Some(last) = keys.last() else { return Ok(None) };
        self.after = last.clone();
        let rows = self.records.scan_all(keys.into_iter().map(Range::one).collect()).await?;
        rows.iter().flatten().map(decode).collect::<Result<_, _>>().map(Some)
    }
}
