//! The erasure ledger beside a backup, which survives the loss of the data directory. All backups in one directory share it,
//! but a restored installation lists its erasures in files of other names.

use std::fmt;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::SystemTime;

use anyhow::Context;
use features::privacy::{Ledger, LedgerEntry};
use hubbub_config as config;
use schema::InstallationId;
use serde::{Deserialize, Serialize};

use super::Location;
use super::storage::open_interactive_bucket;

const AFTER_RESTORE: &str = "erasures-after-restore.jsonl";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackupLedger {
    File(PathBuf),
    /// `endpoint` tells buckets of the same name apart.
    Object {
        endpoint: String,
        bucket: String,
        key: String,
    },
}

impl BackupLedger {
    /// `None` for a stream, and in a directory such as `/tmp`, where any user could list accounts for a restore to erase.
    pub fn beside(backup: &Location, s3: &config::Backup) -> Option<Self> {
        match backup {
            Location::Path(path) => {
                let directory = path.canonicalize().ok()?.parent()?.to_owned();
                let is_world_writable = directory.metadata().ok()?.permissions().mode() & 0o002 != 0;
                (!is_world_writable).then(|| Self::File(directory.join(Ledger::FILE_NAME)))
            }
            Location::Bucket { name, prefix } => {
                let parent = prefix.trim_end_matches('/').trim_end_matches(|character| character != '/');
                Some(Self::Object { endpoint: s3.s3_endpoint.clone(), bucket: name.clone(), key: format!("{parent}{}", Ledger::FILE_NAME) })
            }
            Location::Stream(_) => None,
        }
    }

    /// Where every restored installation lists its erasures, for restores of other installations' backups. They are kept apart, because
    /// only the operator knows whether it has replaced the original or is a copy.
    pub fn after_restore(&self) -> Self {
        self.named(AFTER_RESTORE)
    }

    /// Where a restored installation lists its erasures for restores of its own backups.
    pub fn of_restored(&self, installation: InstallationId) -> Self {
        self.named(&format!("erasures-{}.jsonl", installation.0))
    }

    pub(super) fn named(&self, name: &str) -> Self {
        match self.clone() {
            Self::File(path) => Self::File(path.with_file_name(name)),
            Self::Object { endpoint, bucket, key } => {
                let parent = key.trim_end_matches(|character: char| character != '/');
                Self::Object { endpoint, bucket, key: format!("{parent}{name}") }
            }
        }
    }

    /// `None` if the ledger does not exist.
    pub async fn read(&self, s3: &config::Backup) -> anyhow::Result<Option<Vec<LedgerEntry>>> {
        match self {
            Self::File(path) if path.exists() => Ledger { path: path.clone() }.read().await.map(Some),
            Self::File(_) => Ok(None),
            Self::Object { bucket, key, .. } => {
                let entries = match open_interactive_bucket(bucket, s3)?.get_object(key).await {
                    Ok(bytes) => Ledger::parse(&String::from_utf8_lossy(&bytes)),
                    Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
                    Err(error) => Err(error.into()),
                };
                entries.map(Some).with_context(|| format!("cannot read the erasure ledger {self}"))
            }
        }
    }

    /// Writes `listed`, which the ledger holds, and `new`. Its time changes in any case, so that expiry by age spares it.
    pub(super) async fn write(&self, s3: &config::Backup, listed: Vec<LedgerEntry>, new: Vec<LedgerEntry>) -> anyhow::Result<()> {
        match self {
            Self::File(path) => {
                Ledger { path: path.clone() }.add(new).await?;
                Ok(std::fs::File::open(path)?.set_modified(SystemTime::now())?)
            }
            Self::Object { bucket, key, .. } => {
                let mut text = String::new();
                for entry in listed.iter().chain(&new) {
                    text += &format!("{}\n", serde_json::to_string(entry)?);
                }
                let written = open_interactive_bucket(bucket, s3)?.put_object(key, text.into()).await;
                written.with_context(|| format!("cannot update the erasure ledger {self}"))
            }
        }
    }
}

impl fmt::Display for BackupLedger {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(out, "{}", path.display()),
            Self::Object { bucket, key, .. } => write!(out, "s3://{bucket}/{key}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_under_one_prefix_share_a_ledger() {
        let key_beside = |url: &str| match BackupLedger::beside(&Location::parse(url.as_ref()).unwrap(), &config::Backup::default()) {
            Some(BackupLedger::Object { key, .. }) => key,
            other => panic!("{other:?}"),
        };
        assert_eq!(["s3://chat/monday", "s3://chat/daily/1/"].map(key_beside), ["erasures.jsonl", "daily/erasures.jsonl"]);
    }
}
