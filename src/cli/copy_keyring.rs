//! Keeps the keyring of an encrypting copy in the source's data directory until the copy is complete.
//!
//! A file that is encrypted in place opens only with that keyring. Without it, deleting an incomplete destination, or changing the source
//! so that the copy must start again, would lose the file.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, ensure};
use bytes::Bytes;
use hubbub_config::Config;
use schema::record::Keyring;
use store::encryption::Keys;
use store::{Expect, Records, retry_unknown};
use tempfile::NamedTempFile;

use crate::storage::backend;

pub(crate) struct SavedKeyring {
    file: PathBuf,
}

impl SavedKeyring {
    pub fn new(data_dir: &Path) -> Self {
        Self { file: data_dir.join("copy-keyring") }
    }

    /// Returns the destination's keys. A destination without a keyring gets the saved one, or else a new one.
    pub async fn unlock(&self, destination: &dyn Records, config: &Config) -> anyhow::Result<Option<Arc<Keys>>> {
        let Some(saved) = self.read()? else { return backend::unlock(destination, config).await.context("cannot use the destination") };
        retry_unknown(|| destination.put(Keyring::key_of(), saved.clone(), Expect::Absent)).await?;
        let keys = backend::unlock(destination, config).await;
        keys.with_context(|| format!("cannot continue with the keyring of an unfinished copy, {}", self.file.display()))
    }

    /// It must precede the encryption of any file.
    pub async fn save(&self, destination: &dyn Records) -> anyhow::Result<()> {
        let row = retry_unknown(|| destination.get(Keyring::key_of())).await?.context("the destination has no keyring")?;
        let Some(saved) = self.read()? else {
            return self.write(&row.value).with_context(|| format!("cannot write {}", self.file.display()));
        };
        ensure!(saved == row.value, "a copy to another destination has begun to encrypt the files; finish it, or copy into a new store");
        Ok(())
    }

    pub fn remove(&self) -> anyhow::Result<()> {
        fs::remove_file(&self.file).with_context(|| format!("the copy is complete, but {} cannot be deleted", self.file.display()))
    }

    fn read(&self) -> anyhow::Result<Option<Bytes>> {
        match fs::read(&self.file) {
            Ok(saved) => Ok(Some(saved.into())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error).with_context(|| format!("cannot read {}", self.file.display())),
        }
    }

    fn write(&self, keyring: &[u8]) -> std::io::Result<()> {
        let directory = self.file.parent().unwrap_or(Path::new("."));
        let mut file = NamedTempFile::new_in(directory)?;
        file.write_all(keyring)?;
        file.as_file().sync_all()?;
        file.persist(&self.file)?;
        File::open(directory)?.sync_all()
    }
}
