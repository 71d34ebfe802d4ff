//! Reads and updates each user's `NotifyAccount`.

use schema::UserId;
use schema::error::RequestError;
use schema::record::{NotifyAccount, StoredNotifyAccount};

use super::Notifier;
use crate::platform::rows;

impl Notifier {
    /// The stored account, or the defaults.
    pub(super) async fn account(&self, user: UserId) -> Result<NotifyAccount, store::Error> {
        rows::load(&self.host, NotifyAccount { user, ..NotifyAccount::default() }).await
    }

    /// [`Self::account`] with its subscriptions' options.
    pub(super) async fn stored_account(&self, user: UserId) -> Result<StoredNotifyAccount, store::Error> {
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

    /// [`Self::update_stored`] for a change that sets no option of a subscription.
    pub(super) async fn update(
        &self,
        user: UserId,
        change: impl Fn(&mut NotifyAccount) -> Result<(), RequestError> + Send,
    ) -> Result<NotifyAccount, RequestError> {
        self.update_stored(user, move |account| change(&mut account.record)).await
    }

    /// Atomic read-modify-write. `change` runs again after a conflict.
    pub(super) async fn update_stored(
        &self,
        user: UserId,
        change: impl Fn(&mut StoredNotifyAccount) -> Result<(), RequestError> + Send,
    ) -> Result<NotifyAccount, RequestError> {
        let apply = move |account: &mut StoredNotifyAccount| {
            let before = account.clone();
            change(account)?;
            let devices = &account.record.devices;
            account.extra.data_only.retain(|id| devices.iter().any(|device| device.id == *id));
            account.extra.issuers.retain(|issuer| devices.iter().any(|device| device.id == issuer.device));
            Ok::<_, RequestError>((before, account.clone()))
        };
        let (before, account) = rows::modify(&self.host, empty_account(user), apply).await?;
        if account != before {
            self.revise(user).await?;
            self.release_devices(user, &before.record.devices, &account.record.devices).await?;
        }
        Ok(account.record)
    }
}

fn empty_account(user: UserId) -> StoredNotifyAccount {
    StoredNotifyAccount { record: NotifyAccount { user, ..NotifyAccount::default() }, extra: Default::default() }
}
