//! Unlisted accounts: those of an application or a tenant. Their users are strangers to each other, unlike the members of a team.

use schema::UserId;
use schema::record::{ManagedAccount, TenancyKind};
use store::Error;

use super::Tenants;
use crate::platform::batches::in_batches;

const READS_AT_ONCE: usize = 32;

impl Tenants {
    /// Those of `users` who are visible only to users who share a room or workspace with them.
    pub async fn unlisted(&self, users: &[UserId]) -> Result<Vec<UserId>, Error> {
        if self.host.listing.lists_everyone {
            return Ok(Vec::new());
        }
        let keys = users.iter().copied().map(ManagedAccount::key_of).collect();
        let accounts = self.host.labels::<ManagedAccount>(keys).await?;
        // An account keeps its row after its last identity is unlinked, so one without a row has no tenant.
        let accounts: Vec<ManagedAccount> = accounts.into_iter().flatten().collect();
        let checks: Vec<_> = accounts.iter().map(|account| self.is_unlisted(account)).collect();
        let results = in_batches(READS_AT_ONCE, checks).await?;
        Ok(accounts.iter().zip(results).filter(|(_, is_unlisted)| *is_unlisted).map(|(account, _)| account.user).collect())
    }

    async fn is_unlisted(&self, account: &ManagedAccount) -> Result<bool, Error> {
        let has_application = account.identities.iter().any(|identity| self.host.listing.is_application(&identity.issuer));
        Ok(has_application || self.cached(TenancyKind::User, account.user.0).await?.is_some())
    }
}
