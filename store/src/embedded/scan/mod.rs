//! Counts where words are stored: in the current data, through a backup, and in the store's own files, where deleted data
//! stays until a scrub. It only reads, and may run beside the process that owns the store.

mod files;
mod formats;
mod lz4;
mod words;

use std::collections::BTreeMap;
use std::path::Path;

use schema::record::Keyring;
use schema::wire::from_msgpack;

use super::backup::{PARTS, Part};
use super::layout;
use super::open::unusable;
use crate::Error;
use crate::encryption::keyring::{self, MasterKey};
use words::Words;

/// Where one word occurs. Only [`FileMatches::decrypted`] looks into encrypted values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Matches {
    /// Occurrences in the backup's rows, including the keys of deleted rows.
    pub records: u64,
    /// Occurrences in the backup's journal blocks.
    pub journal: u64,
    /// Occurrences in the backup's uploaded files.
    pub files: u64,
    /// Live rows with the word in their key or value, by `Table::name`.
    pub tables: BTreeMap<&'static str, u64>,
    /// Deleted stamped rows with the word in their key, by `Table::name`. A scrub keeps these keys.
    pub deleted_keys: BTreeMap<&'static str, u64>,
    /// `None` if no store directory was given.
    pub store_files: Option<FileMatches>,
    pub is_encrypted: bool,
}

/// Occurrences in the store's files, in live and deleted data. One row can have several copies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileMatches {
    /// Readable without a key.
    pub plain: u64,
    /// Inside encrypted values. `None` unless the store is encrypted and the master key opens it.
    pub decrypted: Option<u64>,
}

/// Returns each word's matches, ignoring ASCII case. `backup` is a fresh backup, and `store` an embedded store's directory. Blocks.
pub fn scan_words(words: &[String], backup: &Path, store: Option<&Path>, master: Option<&MasterKey>) -> Result<Vec<Matches>, Error> {
    let words = Words::new(words)?;
    let mut matches = vec![Matches::default(); words.len()];
    let keyring = scan_rows(&words, backup, &mut matches)?;
    let keys = keyring.as_ref().zip(master).and_then(|(keyring, master)| keyring::unlock(keyring, master).ok());
    let count = |part: &str| {
        let path = backup.join(part);
        words.count_below(&path).map_err(|error| cannot_read(&path, &error))
    };
    let journal = count(PARTS[0])?;
    let records = count(PARTS[1])?;
    let uploads = count("files")?;
    let in_store = store.map(|store| files::scan(&words, store, keys.as_ref())).transpose()?;
    for (index, found) in matches.iter_mut().enumerate() {
        (found.records, found.journal, found.files) = (records[index], journal[index], uploads[index]);
        found.is_encrypted = keyring.is_some();
        found.store_files = in_store
            .as_ref()
            .map(|counts| FileMatches { plain: counts.plain[index], decrypted: keys.is_some().then_some(counts.decrypted[index]) });
    }
    Ok(matches)
}

/// Attributes matching rows to their tables. Returns the keyring of an encrypted store.
fn scan_rows(words: &Words, backup: &Path, matches: &mut [Matches]) -> Result<Option<Keyring>, Error> {
    let path = backup.join(PARTS[1]);
    let keyring_key = layout::record_key(&Keyring::key_of());
    let mut keyring = None;
    let mut part = Part::open(&path)?;
    let mut counts = words.zeros();
    while let Some((key, value)) = part.read_row(&path)? {
        let value = layout::decode_cell(&key, &value)?.value;
        counts.fill(0);
        words.count(&key, &mut counts);
        words.count(value.as_deref().unwrap_or_default(), &mut counts);
        for (found, _) in matches.iter_mut().zip(&counts).filter(|(_, count)| **count > 0) {
            let tables = if value.is_some() { &mut found.tables } else { &mut found.deleted_keys };
            *tables.entry(layout::partition_of(&key)?.table.name()).or_default() += 1;
        }
        if let Some(value) = value.filter(|_| key == keyring_key) {
            keyring = Some(from_msgpack(&value).map_err(|error| Error::Corrupt(format!("cannot read the keyring: {error}")))?);
        }
    }
    Ok(keyring)
}

fn cannot_read(path: &Path, error: &std::io::Error) -> Error {
    unusable(format!("cannot read {}: {error}", path.display()))
}
