//! Disabled accounts. Disabling blocks sign-in and invalidates all credentials. An administrator or a server ban can disable an account,
//! and each can undo only its own decision.

use features::privacy::Erasures;
use features::webhooks::AccountChange;
use schema::UserId;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{DisabledAccount, LastDisabled, User};
use schema::rest::{AdminUser, ErasureReceipt, ErasureRequester, UpdateUser};
use store::{Expect, RecordsExt};

use super::SignIn;
use crate::Error;
use crate::accounts::claims::FIRST_USER;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    Administrator,
    Ban,
    DeletedBot,
}

impl SignIn {
    /// Errors: `NoUser`, and those of `set_disabled_by_id`.
    pub async fn set_disabled(&self, name: &str, disabled: bool) -> Result<(), Error> {
        let user = self.accounts.user_named(name).await?.ok_or_else(|| Error::NoUser(name.to_owned()))?.id;
        self.set_disabled_by_id(user, disabled).await
    }

    /// Errors: `Forbidden` if a deleted or banned account is to be enabled.
    pub async fn set_disabled_by_id(&self, user: UserId, disabled: bool) -> Result<(), Error> {
        boxed(async move {
            if disabled {
                return self.disable(user, Cause::Administrator).await;
            }
            self.accounts.check_not_erased(user).await?;
            if self.accounts.is_banned(user).await? {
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
        let was_disabled = self.accounts.is_disabled(user).await?;
        if was_disabled {
            self.accounts.announce(user, AccountChange::Enabled).await?;
        }
        self.env.records().delete(DisabledAccount::key_of(user)).await?;
        if was_disabled {
            self.accounts.signal_profile(user);
        }
        Ok(())
    }

    /// Applies or lifts a server ban. Lifting it leaves an account disabled that was also disabled for another reason.
    pub async fn set_banned(&self, user: UserId, is_banned: bool) -> Result<(), Error> {
        if is_banned {
            return self.disable(user, Cause::Ban).await;
        }
        let row = self.env.records().fetch::<DisabledAccount>(DisabledAccount::key_of(user)).await?;
        if row.is_some_and(|(row, _)| row.ban_only != Some(false)) && !self.accounts.is_erased(user).await? {
            self.enable(user).await?;
        }
        Ok(())
    }

    /// Signs the devices out last, so that a concurrent sign-in finds the account disabled when it checks again.
    async fn disable(&self, user: UserId, cause: Cause) -> Result<(), Error> {
        let was_enabled = !self.accounts.is_disabled(user).await?;
        if was_enabled {
            self.accounts.announce(user, AccountChange::Disabled).await?;
        }
        let epoch = self.accounts.next_epoch(user).await?;
        Box::pin(self.suspend_items(user, epoch)).await?;
        self.env.put(&LastDisabled { user, at: epoch }, Expect::Any).await?;
        let disable = |before: Option<DisabledAccount>| {
            let ban_only = Some(cause == Cause::Ban && before.is_none_or(|before| before.ban_only == Some(true)));
            let deleted_bot = cause == Cause::DeletedBot || before.is_some_and(|before| before.deleted_bot);
            Ok(DisabledAccount { user, since: self.env.now(), ban_only, deleted_bot })
        };
        self.env.update(DisabledAccount::key_of(user), disable).await?;
        if was_enabled {
            self.accounts.signal_profile(user);
        }
        self.tokens.log_out_all(user, None).await
    }

    /// `by` must be an administrator. Errors: `NotFound`, `Forbidden`.
    pub async fn update_account(&self, by: UserId, id: UserId, update: UpdateUser) -> Result<AdminUser, Error> {
        let UpdateUser { admin, disabled } = update;
        self.accounts.check_not_erased(id).await?;
        if by == id && (admin == Some(false) || disabled == Some(true)) {
            return Err(Error::Forbidden("you cannot demote or disable your own account; ask another administrator"));
        }
        let user = self
            .env
            .update(User::key_of(id), |user: Option<User>| {
                user.map(|user| User { admin: admin.unwrap_or(user.admin), ..user }).ok_or(Error::NotFound)
            })
            .await?;
        if admin.is_some() {
            self.accounts.signal_profile(id);
        }
        if admin == Some(true) {
            // Ends the set-up, if an operator has just promoted the first administrator.
            self.accounts.claim(FIRST_USER, id).await?;
        }
        if let Some(disabled) = disabled {
            self.set_disabled_by_id(id, disabled).await?;
        }
        tracing::info!(%by, account = %id, admin, disabled, "account updated by an administrator");
        self.accounts.account(user).await
    }

    /// Starts the erasure and signs the account out at once. The caller must have authorised it.
    pub async fn request_erasure(&self, erasures: &Erasures, user: UserId, by: ErasureRequester) -> Result<ErasureReceipt, RequestError> {
        if user == UserId::ASSISTANT {
            return Err(RequestError::new(schema::ErrorCode::Forbidden, "the assistant's account cannot be deleted; disable it instead"));
        }
        self.accounts.profile(user).await.map_err(|error| RequestError::from(error.code()))?;
        let receipt = erasures.request(user, by).await?;
        if let Err(error) = self.set_disabled_by_id(user, true).await {
            tracing::warn!(%user, %error, "cannot disable the account yet; its erasure retries");
        }
        Ok(receipt)
    }

    /// Disables the account, signs it out, and removes its names, password, settings and sign-up invitations. Idempotent.
    pub async fn anonymize(&self, user: UserId) -> Result<(), Error> {
        self.set_disabled_by_id(user, true).await?;
        self.accounts.remove_personal_data(user).await
    }
}
