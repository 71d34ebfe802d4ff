//! Checks fjall's log files before fjall opens them. fjall drops everything after the first unreadable entry, as if a crash had torn it,
//! yet rejects some torn tails that a power cut really leaves. This check tells the two apart by the group numbers in the log. A torn tail
//! above the mark was never acknowledged and is truncated. Anything else is corruption, and is reported before any byte changes.
//!
//! This module depends on the log format of the pinned fjall version (`fjall::journal::entry`).

use std::fs::{File, OpenOptions};
use std::io::{BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::Xxh3;

use super::layout;
use super::open::unusable;
use super::repair::ADVICE;
use crate::Error;

const MAGIC: [u8; 4] = [b'F', b'J', b'L', 3];

/// A summary of a log file up to the end of its last complete batch.
#[derive(Debug, Default, PartialEq, Eq)]
struct Scan {
    end: u64,
    first_group: Option<u64>,
    last_group: Option<u64>,
    /// Whether anything other than preallocated zeros follows `end`.
    is_torn: bool,
}

/// The unreadable end of the newest log file.
pub(crate) struct TornTail {
    file: PathBuf,
    start: u64,
    /// The last group before it, if the log has one.
    last_group: Option<u64>,
}

impl TornTail {
    /// Whether the mark proves that the tail holds no acknowledged write.
    pub fn is_harmless(&self, marked: u64) -> bool {
        marked > 0 && self.last_group.is_some_and(|group| group >= marked)
    }

    pub fn describe(&self) -> String {
        format!("the log file {} is damaged: unreadable from byte {}", self.file.display(), self.start)
    }

    /// Truncates the file. It first saves a copy, unless the tail is harmless.
    pub fn cut(self, marked: u64) -> Result<(), Error> {
        if !self.is_harmless(marked) {
            let copy = self.file.with_extension("cut");
            let copied = std::fs::copy(&self.file, &copy).and_then(|_| File::open(&copy)?.sync_all());
            copied.map_err(|error| unusable(format!("cannot write {}: {error}", copy.display())))?;
        }
        tracing::warn!(file = %self.file.display(), end = self.start, "discarded an incomplete write at the end of the log");
        let file = OpenOptions::new().write(true).open(&self.file);
        let cut = file.and_then(|file| file.set_len(self.start).and_then(|()| file.sync_all()));
        cut.map_err(|error| unusable(format!("cannot write {}: {error}", self.file.display())))
    }
}

/// `marked` is the last acknowledged group. If the log has no group, the caller must compare it with the tables after opening them.
pub fn check(database: &Path, marked: u64) -> Result<(), Error> {
    let Some(tail) = find_torn_tail(database)? else { return Ok(()) };
    if tail.last_group.is_some_and(|group| group < marked) {
        return Err(Error::Corrupt(format!("{}, and {marked} writes were acknowledged; {ADVICE}", tail.describe())));
    }
    tail.cut(marked)
}

/// Changes nothing. Any other damage is an error. On the first start there are no log files.
pub(crate) fn find_torn_tail(database: &Path) -> Result<Option<TornTail>, Error> {
    let mut files = log_files(database)?;
    let Some((_, active)) = files.pop() else { return Ok(None) };
    let mut last_group = None;
    let mut check_sequence = |path: &Path, scan: &Scan| {
        let expected = last_group.map(|group| group + 1);
        let is_next = scan.first_group.is_none() || expected.is_none() || scan.first_group == expected;
        last_group = scan.last_group.or(last_group);
        if is_next { Ok(()) } else { Err(damaged(path, format!("write {} is missing", expected.unwrap_or_default()))) }
    };
    for (_, path) in &files {
        let scan = scan_file(path)?;
        if scan.is_torn {
            return Err(damaged(path, format!("unreadable from byte {}", scan.end)));
        }
        check_sequence(path, &scan)?;
    }
    let scan = scan_file(&active)?;
    check_sequence(&active, &scan)?;
    Ok(scan.is_torn.then_some(TornTail { file: active, start: scan.end, last_group }))
}

fn damaged(path: &Path, reason: String) -> Error {
    Error::Corrupt(format!("the log file {} is damaged: {reason}; restore the last backup", path.display()))
}

/// Deletes the copies that [`check`] saves. The caller must have opened the store, which proves that they hold no lost write.
pub(crate) fn remove_saved_copies(database: &Path) -> Result<(), Error> {
    numbered_files(database, ".cut")?.into_iter().try_for_each(|(_, path)| {
        std::fs::remove_file(&path).map_err(|error| unusable(format!("cannot remove {}: {error}", path.display())))
    })
}

/// Oldest first.
pub fn log_files(database: &Path) -> Result<Vec<(u64, PathBuf)>, Error> {
    numbered_files(database, ".jnl")
}

pub(crate) fn numbered_files(database: &Path, suffix: &str) -> Result<Vec<(u64, PathBuf)>, Error> {
    let entries = match std::fs::read_dir(database) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.and_then(Iterator::collect::<Result<Vec<_>, _>>),
    };
    let entries = entries.map_err(|error| unusable(format!("cannot read {}: {error}", database.display())))?;
    let numbered = |path: PathBuf| Some((path.file_name()?.to_str()?.strip_suffix(suffix)?.parse().ok()?, path));
    let mut files: Vec<(u64, PathBuf)> = entries.into_iter().filter_map(|entry| numbered(entry.path())).collect();
    files.sort_unstable();
    Ok(files)
}

fn scan_file(path: &Path) -> Result<Scan, Error> {
    let unreadable = |error: std::io::Error| unusable(format!("cannot read {}: {error}", path.display()));
    let file = File::open(path).map_err(unreadable)?;
    let length = file.metadata().map_err(unreadable)?.len();
    let mut log = Log { bytes: BufReader::with_capacity(1 << 20, file), at: 0, length };
    let mut scan = Scan::default();
    loop {
        match log.batch(&mut scan).map_err(unreadable)? {
            Parsed::Batch => scan.end = log.at,
            Parsed::End => return Ok(scan),
            Parsed::Torn => {
                scan.is_torn = true;
                return Ok(scan);
            }
        }
    }
}

enum Parsed {
    Batch,
    /// Only zeros, or nothing, are left.
    End,
    Torn,
}

struct Log {
    bytes: BufReader<File>,
    at: u64,
    length: u64,
}

impl Log {
    fn batch(&mut self, scan: &mut Scan) -> std::io::Result<Parsed> {
        let mut tag = [0];
        let mut start = [0; 12];
        if !self.fill(&mut tag)? {
            return Ok(Parsed::End);
        }
        if tag == [0] {
            return self.only_zeros_left();
        }
        if tag != [1] || !self.fill(&mut start)? {
            return Ok(Parsed::Torn);
        }
        let items = u32::from_le_bytes(start[..4].try_into().expect("four bytes"));
        let mut hash = Xxh3::new();
        let mut group = None;
        for _ in 0..items {
            match self.item(&mut hash)? {
                Some(found) => group = found.or(group),
                None => return Ok(Parsed::Torn),
            }
        }
        let mut end = [0; 13];
        let is_complete = self.fill(&mut end)? && end[0] == 3 && end[1..9] == hash.digest().to_le_bytes() && end[9..] == MAGIC;
        if !is_complete {
            return Ok(Parsed::Torn);
        }
        scan.first_group = scan.first_group.or(group);
        scan.last_group = group.or(scan.last_group);
        Ok(Parsed::Batch)
    }

    /// Returns `None` for a torn item, and `Some(Some(group))` for the group counter's row.
    fn item(&mut self, hash: &mut Xxh3) -> std::io::Result<Option<Option<u64>>> {
        const HEAD: usize = 3 + 8 + 2 + 4 + 4;
        let mut head = [0; HEAD];
        if !self.fill(&mut head[..1])? {
            return Ok(None);
        }
        if head[0] == 4 {
            return Ok(self.fill(&mut head[1..9])?.then(|| {
                hash.update(&head[..9]);
                None
            }));
        }
        if head[0] != 2 || !self.fill(&mut head[1..])? {
            return Ok(None);
        }
        let key_length = usize::from(u16::from_le_bytes([head[11], head[12]]));
        let value_length = u32::from_le_bytes(head[17..21].try_into().expect("four bytes")) as usize;
        if (key_length + value_length) as u64 > self.length - self.at {
            return Ok(None);
        }
        let mut row = vec![0; key_length + value_length];
        if !self.fill(&mut row)? {
            return Ok(None);
        }
        hash.update(&head);
        hash.update(&row);
        let (key, value) = row.split_at(key_length);
        let is_group = key == layout::counter_key("group") && head[1..3] == [0, 0];
        Ok(Some(if is_group { layout::decode_number(key, value).ok() } else { None }))
    }

    fn only_zeros_left(&mut self) -> std::io::Result<Parsed> {
        let mut page = [0; 4096];
        loop {
            match self.bytes.read(&mut page)? {
                0 => return Ok(Parsed::End),
                read if page[..read] != [0; 4096][..read] => return Ok(Parsed::Torn),
                _ => {}
            }
        }
    }

    /// Returns `false` if the file ends before the buffer is full.
    fn fill(&mut self, buffer: &mut [u8]) -> std::io::Result<bool> {
        if buffer.len() as u64 > self.length - self.at {
            return Ok(false);
        }
        self.bytes.read_exact(buffer)?;
        self.at += buffer.len() as u64;
        Ok(true)
    }
}
