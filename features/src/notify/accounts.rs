//! Reads and updates each user's `NotifyAccount`.

use schema::UserId;
use schema::error::RequestError;
use schema::record::NotifyAccount;

use super::Notifier;
use crate::platform::rows;

impl Notifier {
    /// The stored account, or the defaults.
    pub(super) async fn account(&self, user: UserId) -> Result<NotifyAccount, store::Error> {
        rows::load(&self.host, empty_account(user)).await
    }

    pub(super) async fn accounts(&self, users: &[UserId]) -> Result<Vec<Option<NotifyAccount>>, store::Error> {
        let keys = users.iter().copied().map(NotifyAccount::key_of).collect();
        rows::get_all(&self.host, keys).await
    }

    /// [`Self::update`] for a change that cannot fail.
    pub(super) async fn edit(&self, user: UserId, change: impl Fn(&mut NotifyAccount) + Send) -> Result<NotifyAccount, RequestError> {
        let apply = move |account: &mut NotifyAccount| {
            change(account);
            Ok(())
        };
        self.update(user, apply).await
    }

    /// Atomic read-modify-write. `change` runs again after a conflict.
    pub(super) async fn update(
        &self,
        user: UserId,
        change: impl Fn(&mut NotifyAccount) -> Result<(), RequestError> + Send,
    ) -> Result<NotifyAccount, RequestError> {
        let apply = move |account: &mut NotifyAccount| {
            let before = account.clone();
            change(account)?;
            let devices = &account.devices;
            account.data_only.retain(|id| devices.iter().any(|device| device.id == *id));
            account.issuers.retain(|issuer| devices.iter().any(|device| device.id == issuer.device));
            Ok::<_, RequestError>((before, account.clone()))
        };
        let (before, account) = rows::modify(&self.host, empty_account(user), apply).await?;
        if account != before {
            self.revise(user).await?;
            self.release_devices(user, &before.devices, &account.devices).await?;
        }
        Ok(account)
    }
}

fn empty_account(user: UserId) -> NotifyAccount {
    NotifyAccount { user, ..NotifyAccount::default() }
}
