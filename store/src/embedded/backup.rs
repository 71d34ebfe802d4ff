//! Online backup from a snapshot, verifying every row's checksum. The manifest is written last, so an unfinished backup cannot be restored.
//!
//! The blocks in the journal log are written as rows, so a backup has no log and a restored store starts with an empty one.

use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use fjall::{Keyspace, KvPair, OwnedWriteBatch, Readable};
use schema::record::{Key, Record};

use super::disk::Space;
use super::journals::{Journals, Moment};
use super::layout;
use super::open::{FORMAT_COUNTER, LOG_FORMAT, Tables, create_folder, storage_error, unusable};
use crate::Error;
use crate::clock::now_ms;

/// All formats have the same layout. Each feature level has its own, so that a release refuses a backup whose rows it would misread.
const FORMAT: u64 = 1 + schema::level::FeatureLevel::CURRENT.0 as u64;
const MANIFEST: &str = "manifest";
pub const PARTS: [&str; 2] = ["journal", "records"];
/// Bytes written between checks of the target's free space.
const SPACE_CHECK_BYTES: u64 = 16 << 20;
/// In place of a key length, marks the end of the file. The row count and a checksum of all preceding bytes follow.
const END_MARKER: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BackupSummary {
    pub rows: u64,
    pub bytes: u64,
}

/// `to` must be absent or empty.
pub fn backup(tables: &Tables, journals: &Journals, to: &Path, space: &Space) -> Result<BackupSummary, Error> {
    write_or_clean_up(to, || {
        let moment = journals.moment()?;
        let reading = |error| storage_error("reading for the backup", error);
        let rows_of = |keyspace: &Keyspace| moment.snapshot.iter(keyspace).map(move |row| row.into_inner().map_err(reading));
        // Restored data has no journal log, so it has the last format without one.
        let format_key = layout::counter_key(FORMAT_COUNTER);
        let format_row = (format_key.clone(), layout::encode_number(&format_key, LOG_FORMAT - 1));
        let is_replaced = |key: &[u8]| key == format_key.as_slice() || Moment::supersedes(key);
        let stored = rows_of(&tables.journal).filter(|row| !row.as_ref().is_ok_and(|(key, _)| is_replaced(key)));
        let added = moment.journal_rows().chain([Ok(format_row)]).map(|row| row.map(|(key, value)| (key.into(), value.into())));
        let journal = write_part(stored.chain(added), &tables.journal, &to.join(PARTS[0]), space)?;
        let records = write_part(rows_of(&tables.records), &tables.records, &to.join(PARTS[1]), space)?;
        write_manifest(to, [&journal, &records]).map(Some)
    })?
    .ok_or_else(|| unusable("the backup was cancelled".into()))
}

/// Runs `write` in the empty directory `to`, and removes its files if it fails or returns `None`.
pub(crate) fn write_or_clean_up(
    to: &Path,
    write: impl FnOnce() -> Result<Option<BackupSummary>, Error>,
) -> Result<Option<BackupSummary>, Error> {
    // Missing parents are not created, because a mistyped path would put the backup where the operator does not expect it.
    if let Some(parent) = to.parent().filter(|parent| !parent.as_os_str().is_empty() && !parent.is_dir()) {
        return Err(unusable(format!("{} is not a directory; create it or correct the path", parent.display())));
    }
    require_empty_folder(to)?;
    let written = write();
    if !matches!(written, Ok(Some(_))) {
        for name in PARTS.iter().chain([&MANIFEST]) {
            // The file may not exist yet.
            let _ = std::fs::remove_file(to.join(name));
        }
    }
    written
}

/// The manifest marks the backup as complete.
pub(crate) fn write_manifest(to: &Path, parts: [&Part<BufWriter<File>>; 2]) -> Result<BackupSummary, Error> {
    let sum = |of: fn(&Part<BufWriter<File>>) -> u64| parts.into_iter().map(of).sum();
    let summary = BackupSummary { rows: sum(|part| part.count), bytes: sum(|part| part.bytes) };
    let manifest = format!("hubbub backup\nformat {FORMAT}\ncreated_at {}\nrows {}\nbytes {}\n", now_ms(), summary.rows, summary.bytes);
    write_atomically(&to.join(MANIFEST), manifest.as_bytes())?;
    Ok(summary)
}

fn write_part(
    rows: impl Iterator<Item = Result<KvPair, Error>>,
    keyspace: &Keyspace,
    path: &Path,
    space: &Space,
) -> Result<Part<BufWriter<File>>, Error> {
    let mut part = Part::create(path)?;
    let mut checked_at = 0;
    for row in rows {
        let (key, value) = row?;
        check_row(keyspace, &key, &value)?;
        if space.is_closing.load(Ordering::Relaxed) {
            return Err(unusable("the store was closed before the backup finished".into()));
        }
        if part.count == 0 || part.bytes - checked_at > SPACE_CHECK_BYTES {
            checked_at = part.bytes;
            check_space(path, space)?;
        }
        part.write_row(&key, &value).map_err(|error| cannot_write(path, &error))?;
    }
    part.write_end().map_err(|error| cannot_write(path, &error))?;
    Ok(part)
}

pub(crate) fn check_row(keyspace: &Keyspace, key: &[u8], value: &[u8]) -> Result<(), Error> {
    check_bytes(&**keyspace.name() == PARTS[1], key, value)
}

pub fn check_bytes(is_record: bool, key: &[u8], value: &[u8]) -> Result<(), Error> {
    match key.first() {
        _ if is_record => layout::decode_cell(key, value).map(drop),
        Some(3) => layout::decode_block(key, value).map(drop),
        Some(1) => layout::decode_head(layout::slot_of(key).unwrap_or_default(), key, value).map(drop),
        _ => layout::decode_number(key, value).map(drop),
    }
}

pub fn check_space(path: &Path, space: &Space) -> Result<(), Error> {
    let folder = path.parent().unwrap_or(path);
    let free = (space.probe_free)(folder).map_err(|error| cannot_write(path, &error))?;
    if free < space.reserve_bytes {
        return Err(Error::ReadOnly(format!(
            "the disk holding {} is nearly full; back up to a directory on another disk",
            folder.display()
        )));
    }
    Ok(())
}

/// A file of rows, each `key length ‖ value length ‖ key ‖ value`, followed by the end marker.
pub struct Part<F> {
    file: F,
    crc: u32,
    count: u64,
    pub bytes: u64,
}

impl Part<BufWriter<File>> {
    pub fn create(path: &Path) -> Result<Self, Error> {
        let file = File::create_new(path).map_err(|error| cannot_write(path, &error))?;
        Ok(Self { file: BufWriter::with_capacity(1 << 20, file), crc: 0, count: 0, bytes: 0 })
    }

    pub(crate) fn write_row(&mut self, key: &[u8], value: &[u8]) -> std::io::Result<()> {
        self.put(&(key.len() as u32).to_be_bytes())?;
        self.put(&(value.len() as u32).to_be_bytes())?;
        self.put(key)?;
        self.put(value)?;
        self.count += 1;
        Ok(())
    }

    pub(crate) fn write_end(&mut self) -> std::io::Result<()> {
        self.put(&END_MARKER.to_be_bytes())?;
        self.put(&self.count.to_be_bytes())?;
        let crc = self.crc.to_be_bytes();
        self.put(&crc)?;
        self.file.flush()?;
        self.file.get_ref().sync_all()
    }

    fn put(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.crc = crc32c::crc32c_append(self.crc, bytes);
        self.bytes += bytes.len() as u64;
        self.file.write_all(bytes)
    }
}

type KeyValue = (Vec<u8>, Vec<u8>);

impl Part<BufReader<File>> {
    pub fn open(path: &Path) -> Result<Self, Error> {
        let file = File::open(path).map_err(|error| unusable(format!("cannot read {}: {error}", path.display())))?;
        Ok(Self { file: BufReader::with_capacity(1 << 20, file), crc: 0, count: 0, bytes: 0 })
    }

    /// Returns `None` at the end of the file, after verifying its row count and checksum.
    pub(crate) fn read_row(&mut self, path: &Path) -> Result<Option<KeyValue>, Error> {
        let key_length = u32::from_be_bytes(self.take(path, 4)?.try_into().expect("four bytes"));
        if key_length == END_MARKER {
            let count = u64::from_be_bytes(self.take(path, 8)?.try_into().expect("eight bytes"));
            let crc = self.crc.to_be_bytes();
            let is_intact = count == self.count && self.take(path, 4)? == crc;
            return if is_intact { Ok(None) } else { Err(damaged(path)) };
        }
        let value_length = u32::from_be_bytes(self.take(path, 4)?.try_into().expect("four bytes"));
        let key = self.take(path, key_length)?;
        let value = self.take(path, value_length)?;
        self.count += 1;
        Ok(Some((key, value)))
    }

    fn take(&mut self, path: &Path, length: u32) -> Result<Vec<u8>, Error> {
        // The buffer grows as it is read, so a corrupt length cannot allocate more than the file's size.
        let mut bytes = Vec::new();
        let read = (&mut self.file).take(u64::from(length)).read_to_end(&mut bytes);
        if read.is_err() || bytes.len() != length as usize {
            return Err(damaged(path));
        }
        self.crc = crc32c::crc32c_append(self.crc, &bytes);
        Ok(bytes)
    }
}

/// Replaces a row that is never encrypted.
pub fn rewrite<R: Record>(
    tables: &Tables,
    batch: &mut OwnedWriteBatch,
    key: &Key,
    change: impl FnOnce(Option<R>) -> R,
) -> Result<(), Error> {
    let key = layout::record_key(key);
    let before = tables.records.get(&key).map_err(|error| storage_error("reading the installation", error))?;
    let before = before.map(|value| layout::decode_cell(&key, &value)).transpose()?;
    let version = before.as_ref().map_or(0, |cell| cell.stamp);
    let previous = before.and_then(|cell| cell.value).map(|value| R::decode_row(&value)).transpose();
    let previous = previous.map_err(|error| unusable(format!("cannot read the installation record: {error}")))?;
    let value = layout::encode_cell(&key, version + 1, Some(&change(previous).encode_row()));
    batch.insert(&tables.records, key, value);
    Ok(())
}

/// Returns the time of the backup.
pub fn check_manifest(from: &Path) -> Result<u64, Error> {
    let text = std::fs::read_to_string(from.join(MANIFEST));
    let text = text.map_err(|_| unusable(format!("{} is not a complete backup: \"{MANIFEST}\" is missing", from.display())))?;
    let number = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok());
    match number("format ") {
        Some(1..=FORMAT) => Ok(number("created_at ").unwrap_or_else(now_ms)),
        Some(newer) => Err(unusable(format!("the backup in {} has format {newer}, this version reads {FORMAT}", from.display()))),
        None => Err(unusable(format!("{} is not a Hubbub backup", from.display()))),
    }
}

fn require_empty_folder(folder: &Path) -> Result<(), Error> {
    create_folder(folder)?;
    let mut entries = std::fs::read_dir(folder).map_err(|error| unusable(format!("cannot read {}: {error}", folder.display())))?;
    if entries.next().is_some() {
        return Err(unusable(format!("{} is not empty; back up into a new directory", folder.display())));
    }
    Ok(())
}

/// The file appears completely or not at all, and after everything else in its directory.
fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let folder = path.parent().map_or_else(PathBuf::new, Path::to_owned);
    let temporary = path.with_extension("new");
    let written = File::create(&temporary)
        .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
        .and_then(|()| std::fs::rename(&temporary, path))
        .and_then(|()| File::open(&folder)?.sync_all());
    written.map_err(|error| cannot_write(path, &error))
}

pub(crate) fn cannot_write(path: &Path, error: &std::io::Error) -> Error {
    unusable(format!("cannot write {}: {error}", path.display()))
}

fn damaged(path: &Path) -> Error {
    Error::Corrupt(format!("the backup file {} is damaged or truncated; use another backup", path.display()))
}
