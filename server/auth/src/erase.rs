//! The account's part of an erasure. An anonymous `User` row remains, so that clients can still resolve the id in room history.

use features::platform::rows;
use features::privacy::Erasures;
use schema::UserId;
use schema::error::RequestError;
use schema::record::{Credential, ErasureRow, FormerName, Invite, Login, PasswordReset, Record, User, UserSettings, Username};
use schema::rest::{ErasureReceipt, ErasureRequester};
use store::{Expect, Range, RecordsExt};
use uuid::Uuid;

use super::{Auth, Error};

const DISPLAY: &str = "Deleted user";
const PAGE: usize = 500;

fn anonymous_name(id: UserId) -> String {
    format!("deleted-{}", &id.0.simple().to_string()[20..])
}

/// Whether the row is what remains of an erased user.
pub(super) fn is_anonymous(user: &User) -> bool {
    user.created_at == 0 && user.name == anonymous_name(user.id)
}

impl Auth {
    /// Starts the erasure and signs the account out at once. The caller must have authorised it.
    pub async fn request_erasure(&self, erasures: &Erasures, user: UserId, by: ErasureRequester) -> Result<ErasureReceipt, RequestError> {
        if user == UserId::ASSISTANT {
            return Err(RequestError::new(schema::ErrorCode::Forbidden, "the assistant's account cannot be deleted; disable it instead"));
        }
        self.profile(user).await.map_err(|error| RequestError::from(error.code()))?;
        let receipt = erasures.request(user, by).await?;
        if let Err(error) = self.set_disabled_by_id(user, true).await {
            tracing::warn!(%user, %error, "cannot disable the account yet; its erasure retries");
        }
        Ok(receipt)
    }

    /// Disables the account, signs it out, and removes its names, password, settings and sign-up invitations. Idempotent.
    pub async fn anonymize(&self, id: UserId) -> Result<(), Error> {
        self.set_disabled_by_id(id, true).await?;
        self.unindex_user(id).await?;
        let name = anonymous_name(id);
        if let Some(user) = self.user(id).await?.filter(|user| user.name != name) {
            self.remember_name(&user).await?;
            self.announce(id, features::webhooks::AccountChange::Erased).await?;
        }
        let anonymous = User { id, name, display: DISPLAY.to_owned(), admin: false, created_at: 0, last_seen: None };
        self.update(User::key_of(id), |_: Option<User>| Ok(anonymous.clone())).await?;
        for key in [Credential::key_of(id), PasswordReset::key_of(id), UserSettings::key_of(id)] {
            self.records().delete(key).await?;
        }
        self.signal_profile(id);
        rows::delete_where(self.records(), Invite::partition(), |invite: &Invite| invite.created_by == Some(id)).await?;
        let names = Range::all(FormerName { user: id, name: String::new() }.key(), 1);
        while let Some((former, _)) = self.records().list::<FormerName>(names.clone()).await?.pop() {
            self.release_name(&former.name).await?;
            self.records().delete(former.key()).await?;
        }
        Ok(())
    }

    /// The logins must already be revoked.
    pub async fn delete_logins(&self, user: UserId) -> Result<(), Error> {
        while let Some(row) = self.records().scan(Range::all(Login::partition(user), 1)).await?.pop() {
            self.records().delete(row.key).await?;
        }
        Ok(())
    }

    /// Must run before the user's name changes.
    pub(super) async fn remember_name(&self, user: &User) -> Result<(), Error> {
        self.put(&FormerName { user: user.id, name: user.name.clone() }, Expect::Any).await?;
        Ok(())
    }

    /// A delete is unconditional. Claiming the name for an unused id first keeps other users from taking it in between.
    async fn release_name(&self, name: &str) -> Result<(), Error> {
        if self.claim(name, UserId(Uuid::now_v7())).await?.is_some() {
            return Ok(self.records().delete(Username::key_of(name)).await?);
        }
        // Either another user has the name now, or an interrupted attempt holds it for up to a minute.
        self.user_named(name).await?.map(drop).ok_or(Error::Retry)
    }

    pub(super) async fn is_erased(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(ErasureRow::key_of(user)).await?.is_some())
    }

    /// Errors: `Forbidden`.
    pub(super) async fn check_not_erased(&self, user: UserId) -> Result<(), Error> {
        match self.is_erased(user).await? {
            true => Err(Error::Forbidden("this account was deleted")),
            false => Ok(()),
        }
    }

    /// For an administrator, this reads accounts until it finds another one.
    pub async fn is_last_administrator(&self, id: UserId) -> Result<bool, Error> {
        if !self.may_administer(id).await? {
            return Ok(false);
        }
        let mut after = String::new();
        loop {
            let users = self.users(&after, PAGE).await?;
            for user in &users {
                if user.admin && user.id != id && !self.is_disabled(user.id).await? {
                    return Ok(false);
                }
            }
            let Some(last) = users.get(PAGE - 1) else { return Ok(true) };
            after.clone_from(&last.name);
        }
    }
}
