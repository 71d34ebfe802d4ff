//! Account administration: checks for administrator rights, and lists and updates accounts.

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::UserId;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::record::{Credential, User};
use schema::rest::{AdminUser, AdminUsers, UpdateUser};

use super::claims::FIRST_USER;
use super::{Auth, Error, READS_IN_FLIGHT, UserQuery};

impl Auth {
    /// Whether the account is an enabled administrator (requests need `is_admin_session`). Uncached, so a demotion applies at once.
    pub async fn may_administer(&self, user: UserId) -> Result<bool, Error> {
        let is_admin = self.user(user).await?.is_some_and(|user| user.admin) && !self.is_disabled(user).await?;
        let principal = if is_admin { Principal::Admin } else { Principal::User };
        Ok(decide(principal, Action::Administer, &Facts::of(Context::default())).is_ok())
    }

    pub async fn accounts(&self, query: UserQuery) -> Result<Vec<AdminUser>, Error> {
        stream::iter(self.search(query).await?).map(|user| self.account(user)).buffered(READS_IN_FLIGHT).try_collect().await
    }

    /// The accounts of [`Self::search_page`].
    pub async fn accounts_page(&self, text: &str, after: &str, limit: usize) -> Result<AdminUsers, Error> {
        let page = self.search_page(text, after, limit).await?;
        let users = stream::iter(page.users).map(|user| self.account(user)).buffered(READS_IN_FLIGHT).try_collect().await?;
        Ok(AdminUsers { users, cursor: page.next })
    }

    /// `by` must be an administrator. Errors: `NotFound`, `Forbidden`.
    pub async fn update_account(&self, by: UserId, id: UserId, update: UpdateUser) -> Result<AdminUser, Error> {
        let UpdateUser { admin, disabled } = update;
        self.check_not_erased(id).await?;
        if by == id && (admin == Some(false) || disabled == Some(true)) {
            return Err(Error::Forbidden("you cannot demote or disable your own account; ask another administrator"));
        }
        let user = self
            .update(User::key_of(id), |user: Option<User>| {
                user.map(|user| User { admin: admin.unwrap_or(user.admin), ..user }).ok_or(Error::NotFound)
            })
            .await?;
        if admin.is_some() {
            self.signal_profile(id);
        }
        if admin == Some(true) {
            // Ends the set-up, if an operator has just promoted the first administrator.
            self.claim(FIRST_USER, id).await?;
        }
        if let Some(disabled) = disabled {
            self.set_disabled_by_id(id, disabled).await?;
        }
        tracing::info!(%by, account = %id, admin, disabled, "account updated by an administrator");
        self.account(user).await
    }

    async fn account(&self, user: User) -> Result<AdminUser, Error> {
        let User { id, name, display, admin, created_at, last_seen: _ } = user;
        let has_password = self.records().get(Credential::key_of(id)).await?.is_some();
        let has_totp = has_password && self.has_totp(id).await?;
        Ok(AdminUser { id, name, display, admin, disabled: self.is_disabled(id).await?, has_password, has_totp, created_at })
    }
}
