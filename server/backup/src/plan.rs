//! Works out from a backup's rows which parts of files it needs. Content without a record could be neither served nor erased.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use features::files::{PartName, Storage, is_archive, lasting_parts};
use hubbub_config::Config;
use schema::record::{FileRecord, FileState, Record, Table};
use store::encryption::Keys;
use uuid::Uuid;

const UNCHECKED: &str = "the data is encrypted and encryption.key is missing or wrong, so the files were not compared with their records";

#[derive(Default)]
pub struct Plan {
    /// With their lengths, if those are known.
    pub parts: Vec<(PartName, Option<u32>)>,
    /// The files whose records cannot be decrypted.
    pub opaque: BTreeSet<Uuid>,
    /// The uploads in progress, whose parts may be replaced at any time.
    pub unfinished: BTreeSet<Uuid>,
    pub keys: Option<Arc<Keys>>,
}

impl Plan {
    pub async fn read(backup: &Path, config: &Config) -> anyhow::Result<Self> {
        let backup = backup.to_owned();
        let master = config.encryption.master_key()?;
        let read = move || {
            let mut plan = Self::default();
            let keys = store::embedded::visit_backup_rows(&backup, Table::Files, master.as_ref(), |key, value| {
                let file = value.map(|value| FileRecord::decode_row(&value)).transpose();
                match file.map_err(|error| store::Error::Corrupt(format!("cannot read a file's record: {error}")))? {
                    Some(file) => {
                        plan.parts.extend(lasting_parts(&file).into_iter().map(|(name, length)| (name, Some(length))));
                        plan.unfinished.extend((file.state == FileState::Uploading).then_some(file.id.0));
                    }
                    None => plan.opaque.extend(Uuid::from_slice(&key.partition).ok().filter(|file| !is_archive(*file))),
                }
                Ok(())
            })?;
            Ok(Self { keys: keys.map(Arc::new), ..plan })
        };
        tokio::task::spawn_blocking(read).await?
    }

    pub fn files(&self) -> BTreeSet<Uuid> {
        self.parts.iter().map(|(name, _)| name.file).chain(self.opaque.iter().copied()).collect()
    }

    pub fn warnings(&self) -> Vec<String> {
        Vec::from_iter((!self.opaque.is_empty()).then(|| UNCHECKED.to_owned()))
    }

    pub fn is_encrypted(&self) -> bool {
        self.keys.is_some() || !self.opaque.is_empty()
    }

    pub fn unlock(&self, storage: Storage) -> Storage {
        storage.with_key(self.keys.as_ref().map(|keys| keys.derive("files")))
    }

    /// Adds the parts that the storage lists for the opaque files. Returns those that have none, as an empty file or a new upload has.
    pub(crate) async fn add_listed(&mut self, storage: &Storage) -> std::io::Result<BTreeSet<Uuid>> {
        let mut unlisted = self.opaque.clone();
        if !unlisted.is_empty() {
            for name in storage.parts().await?.into_iter().filter(|name| self.opaque.contains(&name.file)) {
                unlisted.remove(&name.file);
                self.parts.push((name, None));
            }
        }
        Ok(unlisted)
    }
}
