//! Account administration: checks for administrator rights, and lists and updates accounts.

use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::UserId;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::record::{Credential, User};
use schema::rest::{AdminUser, AdminUsers};

use super::Accounts;
use crate::{Error, READS_IN_FLIGHT, UserQuery};

impl Accounts {
    /// Whether the account is an enabled administrator (requests need `is_admin_session`). Uncached, so a demotion applies at once.
    pub async fn may_administer(&self, user: UserId) -> Result<bool, Error> {
        let is_admin = self.user(user).await?.is_some_and(|user| user.admin) && !self.is_disabled(user).await?;
        let principal = if is_admin { Principal::Admin } else { Principal::User };
        Ok(decide(principal, Action::Administer, &Facts::of(Context::default())).is_ok())
    }

    pub async fn accounts(self: &Arc<Self>, query: UserQuery) -> Result<Vec<AdminUser>, Error> {
        stream::iter(self.search(query).await?).map(|user| self.account(user)).buffered(READS_IN_FLIGHT).try_collect().await
    }

    /// The accounts of [`Self::search_page`].
    pub async fn accounts_page(&self, text: &str, after: &str, limit: usize) -> Result<AdminUsers, Error> {
        let page = self.search_page(text, after, limit).await?;
        let users = stream::iter(page.users).map(|user| self.account(user)).buffered(READS_IN_FLIGHT).try_collect().await?;
        Ok(AdminUsers { users, cursor: page.next })
    }

    pub(crate) async fn account(&self, user: User) -> Result<AdminUser, Error> {
        let User { id, name, display, admin, created_at, last_seen: _ } = user;
        let has_password = self.env.records().get(Credential::key_of(id)).await?.is_some();
        let has_totp = has_password && self.has_totp(id).await?;
        Ok(AdminUser { id, name, display, admin, disabled: self.is_disabled(id).await?, has_password, has_totp, created_at })
    }
}
