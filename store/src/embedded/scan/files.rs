//! Searches every file in a store's directory, including obsolete and half-written ones, while the store may be replacing them.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use schema::record::Key;

use super::cannot_read;
use super::formats::{self, Visitor};
use super::words::Words;
use crate::Error;
use crate::embedded::open::unusable;
use crate::embedded::{disk, layout, log};
use crate::encryption::{Keys, block_context, row_context};

const PASSES_MAX: usize = 20;

/// One counter per word.
pub struct Counts {
    pub plain: Vec<u64>,
    pub decrypted: Vec<u64>,
}

pub fn scan(words: &Words, store: &Path, keys: Option<&Keys>) -> Result<Counts, Error> {
    let mut scanned: HashMap<PathBuf, (u64, Counts)> = HashMap::new();
    for _ in 0..PASSES_MAX {
        let mut is_complete = true;
        for path in list(store).map_err(|error| cannot_read(store, &error))? {
            match scan_file(words, &path, keys, scanned.get(&path).map(|(length, _)| *length)) {
                Ok(Some(found)) => drop(scanned.insert(path, found)),
                Ok(None) => {}
                // The file's content may have moved to a file that this pass missed or read too early.
                Err(error) if error.kind() == ErrorKind::NotFound => is_complete = false,
                Err(error) => return Err(cannot_read(&path, &error)),
            }
        }
        if is_complete {
            let sum = |of: fn(&Counts) -> &[u64]| -> Vec<u64> {
                (0..words.len()).map(|index| scanned.values().map(|(_, counts)| of(counts)[index]).sum()).collect()
            };
            return Ok(Counts { plain: sum(|counts| &counts.plain), decrypted: sum(|counts| &counts.decrypted) });
        }
    }
    Err(unusable(format!("the files in {} change too fast to be scanned; retry under less load, or stop the node", store.display())))
}

/// The files at or below `path`. A directory's own files are listed before its subdirectories are read, because data moves from
/// fjall's logs to the tables below them. The journal log comes first for the same reason.
pub fn list(path: &Path) -> io::Result<Vec<PathBuf>> {
    if path.is_file() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    let (mut directories, mut files): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| entry.is_dir());
    directories.sort_by_key(|directory| !directory.ends_with(log::FOLDER));
    for directory in directories {
        files.extend(list(&directory)?);
    }
    Ok(files)
}

/// Returns the file's length and matches, or `None` if there is nothing new to read.
fn scan_file(words: &Words, path: &Path, keys: Option<&Keys>, known_length: Option<u64>) -> io::Result<Option<(u64, Counts)>> {
    let metadata = std::fs::metadata(path)?;
    let is_table = path.parent().is_some_and(|parent| parent.ends_with("tables"));
    let is_log = path.extension().is_some_and(|extension| extension == "jnl" || extension == "cut");
    let is_journal_log = path.extension().is_some_and(|extension| extension == log::EXTENSION);
    // Tables only grow. Nothing is ever written to the ballast.
    if !metadata.is_file() || path.ends_with(disk::BALLAST) || (is_table && known_length == Some(metadata.len())) {
        return Ok(None);
    }
    let mut file = File::open(path)?;
    let mut counter = Counter { words, keys, counts: Counts { plain: words.zeros(), decrypted: words.zeros() } };
    if is_table || is_log || is_journal_log {
        // None of these grows much beyond 64 MB.
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        match (is_table, is_log) {
            (true, _) => formats::read_table(&bytes, &mut counter),
            (_, true) => formats::read_log(&bytes, &mut counter),
            _ => formats::read_journal_log(&bytes, &mut counter),
        }
    } else {
        words.count_in_file(&file, &mut counter.counts.plain)?;
    }
    Ok(Some((metadata.len(), counter.counts)))
}

struct Counter<'a> {
    words: &'a Words,
    keys: Option<&'a Keys>,
    counts: Counts,
}

impl Visitor for Counter<'_> {
    fn row(&mut self, key: &[u8], value: &[u8]) {
        if key.starts_with(layout::PADDING_PREFIX) {
            return;
        }
        self.raw(key);
        self.raw(value);
        if let Some(plain) = self.keys.and_then(|keys| decrypt_record(keys, key, value).or_else(|| decrypt_block(keys, key, value))) {
            self.words.count(&plain, &mut self.counts.decrypted);
        }
    }

    fn raw(&mut self, bytes: &[u8]) {
        self.words.count(bytes, &mut self.counts.plain);
    }
}

fn decrypt_record(keys: &Keys, key: &[u8], value: &[u8]) -> Option<Bytes> {
    let partition = layout::partition_of(key).ok()?;
    let sort = Bytes::copy_from_slice(&key[layout::partition_prefix(&partition).len()..]);
    keys.decrypt(&row_context(&Key { sort, ..partition }), &layout::decode_cell(key, value).ok()?.value?)
}

fn decrypt_block(keys: &Keys, key: &[u8], value: &[u8]) -> Option<Bytes> {
    let (_, _, block) = layout::decode_block(key, value).ok()?;
    keys.decrypt(&block_context(layout::slot_of(key)?), block)
}
