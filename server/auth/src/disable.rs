//! Disabled accounts. Disabling blocks sign-in and invalidates all credentials. An administrator or a server ban can disable an account,
//! and each can undo only its own decision.

use features::platform::SERVER;
use features::tenants::Tenants;
use features::webhooks::AccountChange;
use schema::UserId;
use schema::future::boxed;
use schema::record::{DisabledAccount, DisabledCause, Extended, LastDisabled, ModerationItem, ModerationRow};
use schema::refusal::Reason;
use schema::rest::{Sanction, SanctionKind};
use store::{Expect, RecordsExt};

use super::{Auth, Error};

pub(super) const DISABLED: Error = Error::Forbidden("this account is disabled; contact an administrator");

type Row = Extended<DisabledAccount, DisabledCause>;

impl Auth {
    /// Errors: `NoUser`, and those of `set_disabled_by_id`.
    pub async fn set_disabled(&self, name: &str, disabled: bool) -> Result<(), Error> {
        let user = self.user_named(name).await?.ok_or_else(|| Error::NoUser(name.to_owned()))?.id;
        self.set_disabled_by_id(user, disabled).await
    }

    /// Errors: `Forbidden` if a deleted or banned account is to be enabled.
    pub async fn set_disabled_by_id(&self, user: UserId, disabled: bool) -> Result<(), Error> {
        boxed(async move {
            if disabled {
                return self.disable(user, false).await;
            }
            self.check_not_erased(user).await?;
            if self.is_banned(user).await? {
                return Err(Error::Forbidden("this account is banned; lift the ban to enable it"));
            }
            self.enable(user).await
        })
        .await
    }

    async fn enable(&self, user: UserId) -> Result<(), Error> {
        if self.is_disabled(user).await? {
            self.announce(user, AccountChange::Enabled).await?;
        }
        Ok(self.records().delete(DisabledAccount::key_of(user)).await?)
    }

    /// Applies or lifts a server ban. Lifting it leaves an account disabled that was also disabled for another reason.
    pub async fn set_banned(&self, user: UserId, is_banned: bool) -> Result<(), Error> {
        if is_banned {
            return self.disable(user, true).await;
        }
        let row = self.records().fetch::<Row>(DisabledAccount::key_of(user)).await?;
        if row.is_some_and(|(row, _)| row.extra.ban_only != Some(false)) && !self.is_erased(user).await? {
            self.enable(user).await?;
        }
        Ok(())
    }

    pub async fn is_banned(&self, user: UserId) -> Result<bool, Error> {
        let key = ModerationRow::sanction_key(SERVER, user, None);
        let row = self.records().fetch::<ModerationRow>(key).await?;
        // A lifted ban has an end time.
        Ok(matches!(row.map(|(row, _)| row.item), Some(ModerationItem::Sanction(Sanction { kind: SanctionKind::Ban, until: None, .. }))))
    }

    /// Signs the devices out last, so that a concurrent sign-in finds the account disabled when it checks again.
    async fn disable(&self, user: UserId, by_ban: bool) -> Result<(), Error> {
        if !self.is_disabled(user).await? {
            self.announce(user, AccountChange::Disabled).await?;
        }
        let epoch = self.next_epoch(user).await?;
        Box::pin(self.suspend_items(user, epoch)).await?;
        self.put(&LastDisabled { user, at: epoch }, Expect::Any).await?;
        let disable = |row: Option<Row>| {
            let ban_only = Some(by_ban && row.is_none_or(|row| row.extra.ban_only == Some(true)));
            Ok(Extended { record: DisabledAccount { user, since: self.now() }, extra: DisabledCause { ban_only } })
        };
        self.update(DisabledAccount::key_of(user), disable).await?;
        self.log_out_all(user, None).await
    }

    pub async fn is_disabled(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(DisabledAccount::key_of(user)).await?.is_some())
    }

    /// Errors: `Forbidden`.
    pub(super) async fn check_enabled(&self, user: UserId) -> Result<(), Error> {
        match self.is_disabled(user).await? {
            true => Err(DISABLED),
            false => self.check_tenant(user).await,
        }
    }

    pub(super) async fn is_suspended(&self, user: UserId) -> Result<bool, Error> {
        let Some(host) = self.host() else { return Ok(false) };
        let tenants = Tenants::new(host.clone());
        Ok(Box::pin(tenants.locks_out(user)).await?)
    }

    /// Errors: `Forbidden` if the user's tenant is suspended.
    pub(super) async fn check_tenant(&self, user: UserId) -> Result<(), Error> {
        if self.is_suspended(user).await? { Err(Error::Forbidden(Reason::SUSPENDED_MESSAGE)) } else { Ok(()) }
    }
}
