//! The stored list of an account's external identities. `sign_in::external` decides who may link or use one.

use schema::UserId;
use schema::record::ManagedAccount;
use schema::rest::LinkedIdentity;
use store::RecordsExt;

use super::Accounts;
use crate::Error;

const IDENTITIES_MAX: usize = 16;

impl Accounts {
    pub async fn identities(&self, user: UserId) -> Result<Vec<LinkedIdentity>, Error> {
        Ok(self.managed_account(user).await?.map(|account| account.identities).unwrap_or_default())
    }

    pub(crate) async fn managed_account(&self, user: UserId) -> Result<Option<ManagedAccount>, Error> {
        Ok(self.env.records().fetch::<ManagedAccount>(ManagedAccount::key_of(user)).await?.map(|(account, _)| account))
    }

    /// Keeps the importer from attributing messages to this account although it has no password.
    pub async fn mark_managed(&self, user: UserId) -> Result<(), Error> {
        self.change_identities(user, |_| ()).await
    }

    pub(crate) async fn change_identities(&self, user: UserId, change: impl Fn(&mut ManagedAccount)) -> Result<(), Error> {
        let apply = |stored: Option<ManagedAccount>| {
            let mut row = stored.unwrap_or_else(|| no_identities(user));
            change(&mut row);
            if row.identities.len() > IDENTITIES_MAX {
                return Err(Error::Invalid(format!("an account can have at most {IDENTITIES_MAX} linked identities")));
            }
            Ok(row)
        };
        let updated = self.env.update(ManagedAccount::key_of(user), apply).await;
        self.identities_changed(user);
        updated.map(drop)
    }

    pub(crate) fn identities_changed(&self, user: UserId) {
        self.env.host.labels_changed(user.0);
    }
}

pub(crate) fn no_identities(user: UserId) -> ManagedAccount {
    ManagedAccount { user, ..ManagedAccount::default() }
}
