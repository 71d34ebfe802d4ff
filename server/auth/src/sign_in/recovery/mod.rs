//! Account recovery. An operator's password reset, or disabling the account, suspends what earlier sessions left behind.
//!
//! Invariant: each such item stores the grant that created it, and is suspended while that grant is older than the account's recovery
//! epoch. A suspension therefore needs no list of items, and also covers one that is written concurrently.

mod api_keys;
pub(crate) mod notices;

use features::platform::credentials;
use schema::record::{AccountRecovery, ExportRow, FileRecord, Grant};
use schema::rest::ExportState;
use schema::{FileId, UserId};
use store::RecordsExt;

use super::SignIn;
use crate::Error;

impl SignIn {
    pub async fn recovery(&self, user: UserId) -> Result<AccountRecovery, Error> {
        Ok(credentials::recovery(self.env.records(), user).await?)
    }

    /// Must precede the write that raises the account's security epoch to `epoch`, so that no crash leaves a reset incomplete.
    pub(super) async fn suspend_items(&self, user: UserId, epoch: u64) -> Result<(), Error> {
        if self.accounts.is_erased(user).await? {
            return Ok(());
        }
        self.settle_origin(user).await?;
        self.change_recovery(user, |row| row.epoch = row.epoch.max(epoch)).await
    }

    pub async fn grant_email(&self, user: UserId, grant: Grant) -> Result<(), Error> {
        self.change_recovery(user, |row| row.email = Some(grant)).await
    }

    pub async fn grant_export(&self, user: UserId, grant: Grant) -> Result<(), Error> {
        self.change_recovery(user, |row| row.export = Some(grant)).await
    }

    pub async fn is_email_suspended(&self, user: UserId) -> Result<bool, Error> {
        let recovery = self.recovery(user).await?;
        Ok(recovery.suspends(recovery.email))
    }

    pub async fn is_export_suspended(&self, user: UserId) -> Result<bool, Error> {
        let recovery = self.recovery(user).await?;
        Ok(recovery.suspends(recovery.export))
    }

    /// The archive of the user's latest export, if that has finished.
    pub async fn export_archive(&self, user: UserId) -> Result<Option<FileId>, Error> {
        let row = self.env.records().fetch::<ExportRow>(ExportRow::key_of(user)).await?;
        Ok(row.and_then(|(row, _)| row.file.filter(|_| row.state == ExportState::Ready)))
    }

    /// A new export's grant must not revive the links of the archive that it replaces. Errors: `NotFound`, `Forbidden`.
    pub async fn check_export_link(&self, archive: FileId) -> Result<(), Error> {
        let (file, _) = self.env.records().fetch::<FileRecord>(FileRecord::key_of(archive)).await?.ok_or(Error::NotFound)?;
        if self.is_export_suspended(file.owner).await? {
            return Err(Error::Forbidden("this export is suspended; sign in to confirm it, or start a new one"));
        }
        self.export_archive(file.owner).await?.filter(|latest| *latest == archive).map(drop).ok_or(Error::NotFound)
    }

    pub async fn erase_recovery(&self, user: UserId) -> Result<(), Error> {
        Ok(self.env.records().delete(AccountRecovery::key_of(user)).await?)
    }

    async fn change_recovery(&self, user: UserId, change: impl Fn(&mut AccountRecovery)) -> Result<(), Error> {
        let apply = |stored: Option<AccountRecovery>| {
            let mut row = stored.unwrap_or_else(|| AccountRecovery { user, ..AccountRecovery::default() });
            change(&mut row);
            Ok(row)
        };
        self.env.update(AccountRecovery::key_of(user), apply).await.map(drop)
    }
}
