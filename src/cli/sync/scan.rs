//! Lists and hashes the local files. Whatever cannot be read is skipped, and never mistaken for a deletion.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry, File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use aws_lc_rs::digest::{Context, SHA256};
use data_encoding::HEXLOWER;
use features::files::path::normalize;
use features::now_ms;
use serde::{Deserialize, Serialize};

use super::ignore::Ignore;

/// The timestamp resolution of FAT, the coarsest in use.
const RESOLUTION_S: i64 = 2;
const BLOCK_BYTES: usize = 256 << 10;

/// A file changed while it was being synced, so a later pass must look at it again.
#[derive(Debug, thiserror::Error)]
#[error("the file is still changing")]
pub struct Changed;

/// The metadata that reveals a change of content. Times are seconds and nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    pub size: u64,
    inode: u64,
    modified: (i64, i64),
    changed: (i64, i64),
}

impl Stamp {
    pub fn of(metadata: &Metadata) -> Self {
        let modified = (metadata.mtime(), metadata.mtime_nsec());
        let changed = (metadata.ctime(), metadata.ctime_nsec());
        Self { size: metadata.len(), inode: metadata.ino(), modified, changed }
    }

    /// Whether any later write must result in a different stamp.
    pub fn is_settled(&self) -> bool {
        let now_s = (now_ms() / 1000) as i64;
        self.changed.0 < now_s - RESOLUTION_S && !(now_s - RESOLUTION_S..=now_s + RESOLUTION_S).contains(&self.modified.0)
    }

    pub(crate) fn was_written_within(&self, ms: u64) -> bool {
        self.modified.0.saturating_mul(1000).saturating_add(self.modified.1 / 1_000_000).abs_diff(now_ms() as i64) < ms
    }

    pub fn verify(&self, path: &Path) -> Result<(), Changed> {
        if path.symlink_metadata().is_ok_and(|metadata| Self::of(&metadata) == *self) { Ok(()) } else { Err(Changed) }
    }
}

#[derive(PartialEq, Eq)]
pub struct LocalFile {
    /// Relative, and spelled as on disk.
    pub location: PathBuf,
    pub stamp: Stamp,
}

/// Keys are normalised paths.
#[derive(Default, PartialEq, Eq)]
pub struct Scan {
    pub files: BTreeMap<String, LocalFile>,
    directories: BTreeMap<String, PathBuf>,
    /// Links, special files and mount points.
    pub skipped: BTreeMap<String, &'static str>,
    pub failures: BTreeMap<String, String>,
}

impl Scan {
    pub fn read(root: &Path, ignore: &Ignore) -> io::Result<Self> {
        let mut scan = Self::default();
        scan.read_directory(root, ignore, Path::new(""))?;
        Ok(scan)
    }

    fn read_directory(&mut self, root: &Path, ignore: &Ignore, directory: &Path) -> io::Result<()> {
        for entry in fs::read_dir(root.join(directory))? {
            let entry = entry?;
            let location = directory.join(entry.file_name());
            let text = location.to_string_lossy().into_owned();
            let kind = entry.file_type()?;
            // A link may stand in for a synced directory, whose files must not look deleted.
            let is_ignored = ignore.excludes_entry(&text, kind.is_dir()) && (!kind.is_symlink() || ignore.excludes_entry(&text, true));
            if !is_ignored && let Err(error) = self.add(root, ignore, location, &entry) {
                self.failures.insert(normalize(&text).unwrap_or(text), error.to_string());
            }
        }
        Ok(())
    }

    fn add(&mut self, root: &Path, ignore: &Ignore, location: PathBuf, entry: &DirEntry) -> anyhow::Result<()> {
        let path = normalize(location.to_str().ok_or_else(|| anyhow::anyhow!("the name is not valid UTF-8; rename it"))?)?;
        let is_taken = self.files.contains_key(&path) || self.directories.contains_key(&path);
        anyhow::ensure!(!is_taken, "two local names differ only in Unicode normalisation; rename one");
        let metadata = entry.metadata()?;
        if metadata.is_file() {
            self.files.insert(path, LocalFile { location, stamp: Stamp::of(&metadata) });
        } else if !metadata.is_dir() {
            self.skipped.insert(path, if metadata.is_symlink() { "a symbolic link" } else { "a special file" });
        } else if metadata.dev() != root.metadata()?.dev() {
            self.skipped.insert(path, "another file system");
        } else {
            self.read_directory(root, ignore, &location)?;
            self.directories.insert(path, location);
        }
        Ok(())
    }

    /// Whether the local state of the path is known.
    pub fn covers(&self, path: &str) -> bool {
        !parents(path).chain([path]).any(|path| self.skipped.contains_key(path) || self.failures.contains_key(path))
    }

    /// Where the path is or belongs. Existing names keep their Unicode normalisation.
    pub fn locate(&self, path: &str) -> PathBuf {
        if let Some(file) = self.files.get(path) {
            return file.location.clone();
        }
        let below_existing = parents(path).find_map(|parent| Some(self.directories.get(parent)?.join(&path[parent.len() + 1..])));
        below_existing.unwrap_or_else(|| PathBuf::from(path))
    }
}

/// Nearest first.
pub fn parents(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(move |(index, _)| &path[..index])
}

pub async fn hash(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut digest = Context::new(&SHA256);
    let mut block = vec![0; BLOCK_BYTES];
    loop {
        match file.read(&mut block)? {
            0 => return Ok(HEXLOWER.encode(digest.finish().as_ref())),
            length => digest.update(&block[..length]),
        }
        // Lets Ctrl-C interrupt a large file.
        tokio::task::yield_now().await;
    }
}
