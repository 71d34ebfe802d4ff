//! Creates accounts without a password: bots, imported authors and the users of an operator's command.

use schema::UserId;
use schema::record::{Credential, User};
use store::Expect;
use uuid::Uuid;

use super::{Accounts, names};
use crate::metrics::metrics;
use crate::{Error, ExternalUser, check_username, name};

impl Accounts {
    /// Returns the account with this name unchanged, or creates one without a password or admin rights (`true`). Errors: `Invalid`.
    pub async fn ensure_user(&self, name: &str, display: &str) -> Result<(User, bool), Error> {
        name::check_username(name)?;
        let display = name::check_display(display)?;
        if let Some(user) = self.user_named(name).await? {
            return Ok((user, false));
        }
        let display = if display.is_empty() { name.to_owned() } else { display };
        match self.add_without_password(UserId(Uuid::now_v7()), name.to_owned(), display).await? {
            Some(user) => Ok((user, true)),
            None => self.user_named(name).await?.map(|user| (user, false)).ok_or(Error::Retry),
        }
    }

    /// Returns the account of an imported author, creating it if needed. It has no password until an operator sets one. If the name belongs
    /// to an account that can sign in, the author's name gets a suffix.
    pub async fn ensure_imported_user(&self, name: &str) -> Result<UserId, Error> {
        name::check_username(name)?;
        for name in [name.to_owned(), format!("{name}.imported")] {
            match self.user_named(&name).await? {
                Some(user) if self.is_placeholder(user.id).await? => return Ok(user.id),
                Some(_) => continue,
                None => {}
            }
            if let Some(user) = self.add_without_password(UserId(Uuid::now_v7()), name.clone(), name).await? {
                return Ok(user.id);
            }
        }
        Err(Error::NameTaken)
    }

    async fn is_placeholder(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.env.records().get(Credential::key_of(user)).await?.is_none() && self.managed_account(user).await?.is_none())
    }

    /// Returns `None` if the name is taken.
    async fn add_without_password(&self, id: UserId, name: String, display: String) -> Result<Option<User>, Error> {
        let created_at = self.env.now();
        let Some(claim_version) = self.claim(&name, id).await? else { return Ok(None) };
        let user = User { id, name, display, admin: false, created_at, last_seen: None };
        self.announce(id, features::webhooks::AccountChange::Created).await?;
        self.index_new_user(&user).await?;
        self.env.put(&user, Expect::Absent).await?;
        if self.confirm(&user.name, id, claim_version).await? {
            metrics().accounts_created.increment(1);
            return Ok(Some(user));
        }
        self.env.records().delete(User::key_of(id)).await?;
        Ok(None)
    }

    /// Creates an account without a password or identity, such as a bot. Errors: `Invalid`, `NameTaken`.
    pub async fn add_managed_user(&self, name: &str, display: &str) -> Result<User, Error> {
        name::check_username(name)?;
        let display = name::check_display(display)?;
        if self.user_named(name).await?.is_some() {
            return Err(Error::NameTaken);
        }
        let id = UserId(Uuid::now_v7());
        self.mark_managed(id).await?;
        let display = if display.is_empty() { name.to_owned() } else { display };
        self.add_without_password(id, name.to_owned(), display).await?.ok_or(Error::NameTaken)
    }

    /// Both names may be in any script. A username that is taken gets a suffix.
    pub async fn add_placeholder(&self, id: UserId, name: &str, display: &str) -> Result<User, Error> {
        let _creating = self.creations.lock(id.as_bytes()[0]).await;
        if let Some(user) = self.user(id).await? {
            return Ok(user);
        }
        let display = if display.trim().is_empty() { name } else { display };
        let author = ExternalUser { name: Some(name.to_owned()), display: Some(display.to_owned()), ..ExternalUser::default() };
        let mut candidates = names::candidates(&author, id);
        candidates.insert(1, format!("{name}.imported"));
        candidates.retain(|candidate| check_username(candidate).is_ok());
        for candidate in candidates {
            let display = names::display(&author).unwrap_or_else(|| candidate.clone());
            if let Some(user) = self.add_without_password(id, candidate, display).await? {
                return Ok(user);
            }
        }
        Err(Error::NameTaken)
    }
}
