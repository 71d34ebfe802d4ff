//! The encrypted backup of a user's room keys. It only grows, so no device can overwrite a key with a worse one.

use schema::error::RequestError;
use schema::record::{KeyAccount, KeyLogId};
use schema::rest::{AppendKeyBackup, CreateKeyBackup, KeyBackup, KeyBackupPage};
use schema::{ErrorCode, UserId};

use super::log::{Entry, Log, Quota, check_entry};
use super::{KeyServer, check_bytes, signed};

const QUOTA: Quota = Quota { total: 256 << 20, per_sender: 256 << 20 };

impl KeyServer {
    pub async fn backup(&self, user: UserId) -> Result<Option<KeyBackup>, RequestError> {
        Ok(self.account(user).await?.backup)
    }

    /// Errors: `IdConflict` if there is a backup, unless `may_replace`.
    pub async fn create_backup(&self, user: UserId, request: CreateKeyBackup, may_replace: bool) -> Result<KeyBackup, RequestError> {
        let CreateKeyBackup { auth_data, secrets, .. } = request;
        check_bytes("auth_data", &auth_data, signed::BYTES_MAX)?;
        check_bytes("secrets", &secrets, signed::BYTES_MAX)?;
        // A random version is never reused, even after a restore. It stays below 2^53 for JavaScript.
        let version = uuid::Uuid::new_v4().as_u64_pair().1 % (1 << 53);
        let backup = KeyBackup { version, auth_data, secrets };
        let change = |account: &mut KeyAccount| {
            if account.backup.as_ref() != Some(&backup) {
                if account.backup.is_some() && !may_replace {
                    return Err(RequestError::new(ErrorCode::IdConflict, "another device has just created a key backup"));
                }
                retire(account);
                account.backup = Some(backup.clone());
            }
            Ok(())
        };
        self.change_account(user, change).await?;
        Ok(backup)
    }

    pub async fn delete_backup(&self, user: UserId) -> Result<(), RequestError> {
        let change = |account: &mut KeyAccount| {
            retire(account);
            Ok(())
        };
        self.change_account(user, change).await
    }

    pub async fn append_backup(&self, user: UserId, version: u64, request: AppendKeyBackup) -> Result<(), RequestError> {
        check_entry(&request.id, &request.data)?;
        let entry = Entry { sender: user, request: request.id, data: request.data };
        let is_stored = self.backup_log(user, version).await?.append(entry, QUOTA).await?;
        if is_stored {
            Ok(())
        } else {
            Err(RequestError::new(ErrorCode::QuotaExceeded, "the key backup is full; create a new recovery key to compact it"))
        }
    }

    pub async fn read_backup(&self, user: UserId, version: u64, after: u64) -> Result<KeyBackupPage, RequestError> {
        let (entries, more) = self.backup_log(user, version).await?.read(after).await?;
        Ok(KeyBackupPage { entries, more })
    }

    async fn backup_log(&self, user: UserId, version: u64) -> Result<Log<'_>, RequestError> {
        if self.backup(user).await?.is_none_or(|backup| backup.version != version) {
            return Err(RequestError::new(ErrorCode::NotFound, "this is not the version of your current key backup"));
        }
        Ok(self.log(user, KeyLogId::Backup(version)))
    }
}

pub fn retire(account: &mut KeyAccount) {
    account.retired.extend(account.backup.take().map(|backup| KeyLogId::Backup(backup.version)));
}
