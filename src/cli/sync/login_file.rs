//! Keeps a synced directory's sign-in in the user's state directory, so that a copy of the synced directory grants no access.

use std::fs::DirBuilder;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use anyhow::Context;
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use super::api::Login;
use super::directory::{Directory, read_json};

/// Where releases up to 0.6.0 kept the sign-in, inside the synced directory.
const EARLIER_FILE: &str = "login.json";

#[derive(Clone)]
pub struct LoginFile {
    parent: PathBuf,
    path: PathBuf,
}

impl LoginFile {
    /// The file is named after the directory's path. An ID inside the directory would let a local copy share the refresh token, whose
    /// reuse ends the sign-in.
    pub fn open(directory: &Directory) -> anyhow::Result<Self> {
        let parent = state_home().context("cannot save a sign-in without a home directory; set XDG_STATE_HOME")?.join("hubbub/sync");
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&parent);
        created.with_context(|| format!("cannot create {}; set XDG_STATE_HOME to a writable directory", parent.display()))?;
        let name = HEXLOWER.encode(&Sha256::digest(directory.root.as_os_str().as_bytes()));
        let file = Self { path: parent.join(format!("{name}.json")), parent };
        if let Some(login) = directory.read_json::<Login>(EARLIER_FILE)? {
            file.write(&login)?;
            directory.remove(EARLIER_FILE)?;
        }
        Ok(file)
    }

    pub fn read(&self) -> anyhow::Result<Option<Login>> {
        read_json(&self.path)
    }

    /// Atomic, and readable by the owner only.
    pub fn write(&self, login: &Login) -> anyhow::Result<()> {
        let write = || -> anyhow::Result<()> {
            let mut file = NamedTempFile::new_in(&self.parent)?;
            file.write_all(&serde_json::to_vec(login)?)?;
            file.as_file().sync_all()?;
            file.persist(&self.path)?;
            Ok(())
        };
        write().with_context(|| format!("cannot write {}", self.path.display()))
    }
}

/// As in the XDG Base Directory Specification, which ignores relative paths.
fn state_home() -> Option<PathBuf> {
    let configured = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    configured.or_else(|| Some(std::env::home_dir()?.join(".local/state")))
}
