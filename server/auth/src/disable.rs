//! Disabled accounts. Disabling blocks sign-in and invalidates all credentials. An administrator or a server ban can disable an account,
//! and each can undo only its own decision.

use features::platform::SERVER;
use features::tenants::Tenants;
use features::webhooks::AccountChange;
use schema::error::{Reason, RequestError};
use schema::future::boxed;
use schema::record::{DisabledAccount, Grant, LastDisabled, ModerationItem, ModerationRow};
use schema::rest::{Sanction, SanctionKind};
use schema::{ErrorCode, UserId};
use store::records::decode;
use store::{Expect, Range, RecordsExt};

use super::{Auth, Delegation, Error};

pub(super) const DISABLED: Error = Error::Denied(Reason::AccountDisabled);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    Administrator,
    Ban,
    DeletedBot,
}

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
                return self.disable(user, Cause::Administrator).await;
            }
            self.check_not_erased(user).await?;
            if self.is_banned(user).await? {
                return Err(Error::Forbidden("this account is banned; lift the ban to enable it"));
            }
            self.enable(user).await
        })
        .await
    }

    pub async fn disable_deleted_bot(&self, bot: UserId) -> Result<(), Error> {
        boxed(self.disable(bot, Cause::DeletedBot)).await
    }

    async fn enable(&self, user: UserId) -> Result<(), Error> {
        let was_disabled = self.is_disabled(user).await?;
        if was_disabled {
            self.announce(user, AccountChange::Enabled).await?;
        }
        self.records().delete(DisabledAccount::key_of(user)).await?;
        if was_disabled {
            self.signal_profile(user);
        }
        Ok(())
    }

    /// Applies or lifts a server ban. Lifting it leaves an account disabled that was also disabled for another reason.
    pub async fn set_banned(&self, user: UserId, is_banned: bool) -> Result<(), Error> {
        if is_banned {
            return self.disable(user, Cause::Ban).await;
        }
        let row = self.records().fetch::<DisabledAccount>(DisabledAccount::key_of(user)).await?;
        if row.is_some_and(|(row, _)| row.ban_only != Some(false)) && !self.is_erased(user).await? {
            self.enable(user).await?;
        }
        Ok(())
    }

    pub async fn is_banned(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.server_ban(user).await?.is_some())
    }

    async fn server_ban(&self, user: UserId) -> Result<Option<Sanction>, Error> {
        let key = ModerationRow::sanction_key(SERVER, user, None);
        let row = self.records().fetch::<ModerationRow>(key).await?;
        Ok(match row.map(|(row, _)| row.item) {
            // A lifted ban has an end time.
            Some(ModerationItem::Sanction(ban @ Sanction { kind: SanctionKind::Ban, until: None, .. })) => Some(ban),
            _ => None,
        })
    }

    /// The grant for a user who has just proved their identity. Only they learn the moderator's reason for a ban.
    pub(super) async fn sign_in_grant(&self, user: UserId) -> Result<Grant, Error> {
        let grant = self.new_grant(user, Delegation::NONE).await;
        if grant.as_ref().err() == Some(&DISABLED)
            && let Some(ban) = self.server_ban(user).await?
        {
            return Err(Error::Refused(RequestError::forbidden(Reason::Banned, Reason::Banned.message_with(&ban.reason))));
        }
        grant
    }

    /// Signs the devices out last, so that a concurrent sign-in finds the account disabled when it checks again.
    async fn disable(&self, user: UserId, cause: Cause) -> Result<(), Error> {
        let was_enabled = !self.is_disabled(user).await?;
        if was_enabled {
            self.announce(user, AccountChange::Disabled).await?;
        }
        let epoch = self.next_epoch(user).await?;
        Box::pin(self.suspend_items(user, epoch)).await?;
        self.put(&LastDisabled { user, at: epoch }, Expect::Any).await?;
        let disable = |before: Option<DisabledAccount>| {
            let ban_only = Some(cause == Cause::Ban && before.is_none_or(|before| before.ban_only == Some(true)));
            let deleted_bot = cause == Cause::DeletedBot || before.is_some_and(|before| before.deleted_bot);
            Ok(DisabledAccount { user, since: self.now(), ban_only, deleted_bot })
        };
        self.update(DisabledAccount::key_of(user), disable).await?;
        if was_enabled {
            self.signal_profile(user);
        }
        self.log_out_all(user, None).await
    }

    /// One entry for each of `users`, in the same order. It is `None` for an enabled account.
    pub async fn disabled_causes(&self, users: &[UserId]) -> Result<Vec<Option<DisabledAccount>>, Error> {
        let ranges: Vec<Range> = users.iter().map(|user| Range::one(DisabledAccount::key_of(*user))).collect();
        let mut causes = Vec::with_capacity(users.len());
        for rows in self.records().scan_all(ranges).await? {
            let row = rows.first().map(decode::<DisabledAccount>).transpose()?;
            causes.push(row);
        }
        Ok(causes)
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
        if self.is_suspended(user).await? { Err(Error::Denied(Reason::Suspended)) } else { Ok(()) }
    }
}
