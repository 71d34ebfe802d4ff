//! All writes to the synced directory. They follow no symbolic link and overwrite none of the user's files.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use features::files::path::STATE_DIRECTORY;
use features::now_ms;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tempfile::NamedTempFile;

use super::ignore::is_desktop_file;

const DAY_MS: u64 = 86_400_000;
const TRASH_DAYS: u64 = 30;

/// Methods take and return paths relative to the directory.
#[derive(Clone)]
pub struct Directory {
    pub root: PathBuf,
    lock: Arc<File>,
}

fn own(name: &str) -> PathBuf {
    Path::new(STATE_DIRECTORY).join(name)
}

impl Directory {
    /// A missing parent is an error, since it is often a disk that is not mounted.
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        Self::lock(path).with_context(|| format!("cannot sync {}", path.display()))
    }

    fn lock(path: &Path) -> anyhow::Result<Self> {
        if !path.exists() {
            fs::create_dir(path)?;
        }
        let root = path.canonicalize()?;
        ensure_directory(&root.join(STATE_DIRECTORY), 0o700)?;
        let lock_path = root.join(own("lock"));
        let lock = File::create_new(&lock_path).or_else(|_| File::options().write(true).open(&lock_path))?;
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => bail!("another `hubbub files sync` is running there"),
            locked => locked?,
        }
        let temporary = root.join(own("tmp"));
        if temporary.exists() {
            fs::remove_dir_all(&temporary)?;
        }
        ensure_directory(&temporary, 0o700)?;
        let directory = Self { root, lock: Arc::new(lock) };
        directory.write(".gitignore", b"*\n")?;
        Ok(directory)
    }

    /// Fails if the path no longer leads to the directory that was opened.
    pub(crate) fn check_present(&self) -> anyhow::Result<()> {
        let both = self.lock.metadata().ok().zip(fs::metadata(self.root.join(own("lock"))).ok());
        let is_same = both.is_some_and(|(held, found)| (held.dev(), held.ino()) == (found.dev(), found.ino()));
        ensure!(is_same, "{} was moved, deleted or unmounted; syncing stopped", self.root.display());
        Ok(())
    }

    pub fn read_json<T: DeserializeOwned>(&self, name: &str) -> anyhow::Result<Option<T>> {
        read_json(&self.root.join(own(name)))
    }

    pub fn remove(&self, name: &str) -> anyhow::Result<()> {
        fs::remove_file(self.root.join(own(name))).with_context(|| format!("cannot remove {}", own(name).display()))
    }

    pub fn write_json(&self, name: &str, value: &impl Serialize) -> anyhow::Result<()> {
        self.write(name, &serde_json::to_vec(value)?).with_context(|| format!("cannot write {}", own(name).display()))
    }

    /// Atomic, and readable by the owner only.
    fn write(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        self.check_present()?;
        let mut file = NamedTempFile::new_in(self.root.join(own("tmp")))?;
        file.write_all(content)?;
        file.as_file().sync_all()?;
        file.persist(self.root.join(own(name)))?;
        Ok(())
    }

    /// An empty file that replaces any earlier partial download.
    pub(crate) fn start_download(&self) -> io::Result<(PathBuf, File)> {
        let path = own("tmp/download");
        let _ = fs::remove_file(self.root.join(&path));
        File::create_new(self.root.join(&path)).map(|file| (path, file))
    }

    /// Creates the parents of `to`, and fails if `to` is anything but an empty directory. The move is durable on success.
    pub fn rename(&self, from: &Path, to: &Path) -> anyhow::Result<()> {
        let parent = self.create_parents(to)?;
        let from = self.root.join(from);
        let to = self.root.join(to);
        let _ = fs::remove_dir(&to);
        if renameat_with(CWD, &from, CWD, &to, RenameFlags::NOREPLACE).is_err() {
            ensure!(!to.is_dir(), "the name is taken locally by a directory, which may hold ignored files; move or delete it");
            // Some file systems do not support the flag.
            ensure!(to.symlink_metadata().is_err(), "the name is taken locally, perhaps by one that differs only in case");
            fs::rename(&from, &to)?;
        }
        match File::open(parent)?.sync_all() {
            Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => Ok(()),
            synced => Ok(synced?),
        }
    }

    /// Returns the absolute path of the direct parent.
    fn create_parents(&self, path: &Path) -> anyhow::Result<PathBuf> {
        self.check_present()?;
        let mut parent = self.root.clone();
        for name in path.parent().into_iter().flatten() {
            parent.push(name);
            ensure_directory(&parent, 0o777)?;
        }
        Ok(parent)
    }

    /// Removes a directory tree that holds only files such as `.DS_Store`, which go to the trash. Leaves anything else alone.
    pub(crate) fn clear_abandoned(&self, path: &Path, started_ms: u64) -> anyhow::Result<()> {
        self.create_parents(path)?;
        let mut pending = vec![path.to_owned()];
        let mut directories = Vec::new();
        let mut files = Vec::new();
        while let Some(path) = pending.pop() {
            if self.root.join(&path).symlink_metadata().is_ok_and(|metadata| metadata.is_dir()) {
                for entry in fs::read_dir(self.root.join(&path))? {
                    pending.push(path.join(entry?.file_name()));
                }
                directories.push(path);
            } else if path.file_name().is_some_and(|name| is_desktop_file(&name.to_string_lossy())) {
                files.push(path);
            } else {
                return Ok(());
            }
        }
        files.iter().try_for_each(|file| self.trash(file, started_ms).map(drop))?;
        Ok(directories.iter().rev().try_for_each(|directory| fs::remove_dir(self.root.join(directory)))?)
    }

    pub(crate) fn remove_empty_parents(&self, path: &Path) {
        for parent in path.ancestors().skip(1) {
            if parent.as_os_str().is_empty() || fs::remove_dir(self.root.join(parent)).is_err() {
                break;
            }
        }
    }

    /// Moves the file into the trash directory of the pass that started at `started_ms`, and returns its new path.
    pub(crate) fn trash(&self, path: &Path, started_ms: u64) -> anyhow::Result<PathBuf> {
        self.create_parents(path)?;
        let trashed = own(&format!("trash/{started_ms}")).join(path);
        self.rename(path, &trashed)?;
        Ok(trashed)
    }

    /// Keeps one copy a day of a file whose earlier versions are in the room. After a failure, the copy stays where it is.
    pub(crate) fn thin_trash(&self, trashed: &Path, path: &Path) {
        let daily = own(&format!("trash/{}", now_ms() / DAY_MS * DAY_MS)).join(path);
        if self.create_parents(&daily).is_ok() && fs::rename(self.root.join(trashed), self.root.join(daily)).is_ok() {
            self.remove_empty_parents(trashed);
        }
    }

    pub(crate) fn expire_trash(&self) -> anyhow::Result<()> {
        let trash = self.root.join(own("trash"));
        ensure_directory(&trash, 0o700)?;
        for entry in fs::read_dir(trash)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().parse::<u64>().is_ok_and(|at| at / DAY_MS + TRASH_DAYS < now_ms() / DAY_MS) {
                fs::remove_dir_all(entry.path())?;
            }
        }
        Ok(())
    }
}

/// `None` if the file does not exist.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.with_context(|| format!("cannot read {}", path.display()))?,
    };
    serde_json::from_slice(&bytes).with_context(|| format!("{} is damaged; delete it and sync again, which loses no files", path.display()))
}

fn ensure_directory(path: &Path, mode: u32) -> anyhow::Result<()> {
    match path.symlink_metadata() {
        Ok(metadata) if metadata.is_dir() => Ok(()),
        Ok(_) => bail!("{} is not a directory", path.display()),
        Err(_) => Ok(DirBuilder::new().mode(mode).create(path)?),
    }
}
