//! Whether an account may be used: it can be disabled, banned or erased, and its tenant can be suspended.

use features::platform::SERVER;
use features::tenants::Tenants;
use schema::UserId;
use schema::error::Reason;
use schema::record::{DisabledAccount, ErasureRow, ModerationItem, ModerationRow};
use schema::rest::{Sanction, SanctionKind};
use store::records::decode;
use store::{Range, RecordsExt};

use super::Accounts;
use crate::Error;

pub(super) const DISABLED: Error = Error::Denied(Reason::AccountDisabled);

impl Accounts {
    pub async fn is_disabled(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.env.records().get(DisabledAccount::key_of(user)).await?.is_some())
    }

    /// One entry for each of `users`, in the same order. It is `None` for an enabled account.
    pub async fn disabled_causes(&self, users: &[UserId]) -> Result<Vec<Option<DisabledAccount>>, Error> {
        let ranges: Vec<Range> = users.iter().map(|user| Range::one(DisabledAccount::key_of(*user))).collect();
        let mut causes = Vec::with_capacity(users.len());
        for rows in self.env.records().scan_all(ranges).await? {
            let row = rows.first().map(decode::<DisabledAccount>).transpose()?;
            causes.push(row);
        }
        Ok(causes)
    }

    pub async fn is_banned(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.server_ban(user).await?.is_some())
    }

    pub(super) async fn server_ban(&self, user: UserId) -> Result<Option<Sanction>, Error> {
        let key = ModerationRow::sanction_key(SERVER, user, None);
        let row = self.env.records().fetch::<ModerationRow>(key).await?;
        Ok(match row.map(|(row, _)| row.item) {
            // A lifted ban has an end time.
            Some(ModerationItem::Sanction(ban @ Sanction { kind: SanctionKind::Ban, until: None, .. })) => Some(ban),
            _ => None,
        })
    }

    pub(crate) async fn is_suspended(&self, user: UserId) -> Result<bool, Error> {
        let tenants = Tenants::new(self.env.host.clone());
        Ok(Box::pin(tenants.locks_out(user)).await?)
    }

    pub(crate) async fn is_erased(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.env.records().get(ErasureRow::key_of(user)).await?.is_some())
    }

    /// Errors: `Forbidden`.
    pub(crate) async fn check_enabled(&self, user: UserId) -> Result<(), Error> {
        match self.is_disabled(user).await? {
            true => Err(DISABLED),
            false => self.check_tenant(user).await,
        }
    }

    /// Errors: `Forbidden` if the user's tenant is suspended.
    pub(crate) async fn check_tenant(&self, user: UserId) -> Result<(), Error> {
        if self.is_suspended(user).await? { Err(Error::Denied(Reason::Suspended)) } else { Ok(()) }
    }

    /// Errors: `Forbidden`.
    pub(crate) async fn check_not_erased(&self, user: UserId) -> Result<(), Error> {
        match self.is_erased(user).await? {
            true => Err(Error::Forbidden("this account was deleted")),
            false => Ok(()),
        }
    }
}
