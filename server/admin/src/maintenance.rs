//! Executes the admin commands that reach beyond the store, and passes the others on.

use std::sync::Arc;

use features::files::{EncryptionReport, Storage, StorageCheck, check_storage, encrypt_files, require_own_plaintext, require_unshared};
use futures_util::FutureExt;
use hubbub_backup::storage::bulk_storage;
use hubbub_backup::{Backups, Progress};
use hubbub_config::Config;
use hubbub_telemetry::health::Health;
use schema::ErrorCode;
use serde::{Deserialize, Serialize};
use store::Records;
use uuid::Uuid;

use super::transfer::chunk_of;
use super::{AdminCommand, AdminResponse, ExecuteCommand, Refused};

#[derive(Clone)]
pub struct Maintenance<H> {
    pub handler: H,
    pub backups: Backups,
    pub health: Health,
    /// `None` in a store process.
    pub files: Option<Arc<FileCheck>>,
}

/// What `hubbub store check-files` and `hubbub store encrypt-files` need.
pub struct FileCheck {
    pub config: Config,
    pub records: Arc<dyn Records>,
    pub key: Option<[u8; 32]>,
}

/// The unencrypted files in the storage of an encrypted store.
#[derive(Serialize, Deserialize)]
pub struct PlainFiles {
    pub count: usize,
    pub example: Option<Uuid>,
}

impl FileCheck {
    fn storage(&self) -> anyhow::Result<Storage> {
        let Some(storage) = bulk_storage(&self.config)? else {
            anyhow::bail!("this node has no file storage; set files.s3_bucket or files.dir")
        };
        Ok(storage.with_key(self.key))
    }

    async fn run(&self, allow_missing: bool) -> anyhow::Result<StorageCheck> {
        let mut progress = Progress::new("checking");
        check_storage(&*self.records, &self.storage()?, allow_missing, move |bytes| progress.set(bytes)).await
    }

    async fn plain_files(&self) -> anyhow::Result<Option<PlainFiles>> {
        if self.key.is_none() {
            return Ok(None);
        }
        let files = self.storage()?.plain_files().await?;
        Ok(Some(PlainFiles { count: files.len(), example: files.keys().next().copied() }))
    }

    async fn encrypt(&self) -> anyhow::Result<EncryptionReport> {
        let Some(plain) = self.plain_files().await? else {
            anyhow::bail!("the store is not encrypted; set encryption.key, and encrypt it with `hubbub store copy`")
        };
        if plain.count == 0 {
            return Ok(EncryptionReport::default());
        }
        let storage = self.storage()?;
        require_own_plaintext(&*self.records, &storage).await?;
        require_unshared(&storage).await?;
        let mut progress = Progress::new("encrypting");
        encrypt_files(&storage, Some(&*self.records), move |bytes| progress.set(bytes)).await
    }
}

impl<H: ExecuteCommand> ExecuteCommand for Maintenance<H> {
    async fn execute_command(&self, command: AdminCommand) -> Result<AdminResponse, Refused> {
        match (command, &self.files) {
            (AdminCommand::CreateBackup(request), _) => {
                self.backups.create(&request).await.map(AdminResponse::BackupReport).map_err(refused)
            }
            (AdminCommand::CheckFiles { allow_missing }, Some(files)) => {
                files.run(allow_missing).boxed().await.map(AdminResponse::FilesChecked).map_err(refused)
            }
            (AdminCommand::PlainFiles {}, Some(files)) => {
                Ok(AdminResponse::Transfer(chunk_of(&files.plain_files().boxed().await.map_err(refused)?)))
            }
            (AdminCommand::EncryptFiles {}, Some(files)) => {
                Ok(AdminResponse::Transfer(chunk_of(&files.encrypt().boxed().await.map_err(refused)?)))
            }
            (AdminCommand::HealthNotes {}, _) => {
                let report = self.health.ready();
                Ok(AdminResponse::HealthNotes { notes: [report.failing, report.notes].concat() })
            }
            (command, _) => self.handler.execute_command(command).await,
        }
    }
}

fn refused(error: anyhow::Error) -> Refused {
    error.downcast::<store::Error>().map_or_else(|error| Refused::new(ErrorCode::Unavailable, format!("{error:#}")), Refused::from)
}
