//! The account's part of an erasure. An anonymous `User` row remains, so that clients can still resolve the id in room history.

use features::platform::rows;
use schema::UserId;
use schema::record::{Credential, FormerName, Invite, PasswordReset, Record, User, UserSettings, Username};
use store::{Expect, Range, RecordsExt};
use uuid::Uuid;

use super::Accounts;
use crate::Error;

const DISPLAY: &str = "Deleted user";
const PAGE: usize = 500;

fn anonymous_name(id: UserId) -> String {
    format!("deleted-{}", &id.0.simple().to_string()[20..])
}

/// Whether the row is what remains of an erased user.
pub(super) fn is_anonymous(user: &User) -> bool {
    user.created_at == 0 && user.name == anonymous_name(user.id)
}

impl Accounts {
    /// Removes the names, password, settings and sign-up invitations of a disabled account. Idempotent.
    pub(crate) async fn remove_personal_data(&self, id: UserId) -> Result<(), Error> {
        self.unindex_user(id).await?;
        let name = anonymous_name(id);
        if let Some(user) = self.user(id).await?.filter(|user| user.name != name) {
            self.remember_name(&user).await?;
            self.announce(id, features::webhooks::AccountChange::Erased).await?;
        }
        let anonymous = User { id, name, display: DISPLAY.to_owned(), admin: false, created_at: 0, last_seen: None };
        self.env.update(User::key_of(id), |_: Option<User>| Ok(anonymous.clone())).await?;
        for key in [Credential::key_of(id), PasswordReset::key_of(id), UserSettings::key_of(id)] {
            self.env.records().delete(key).await?;
        }
        self.signal_profile(id);
        rows::delete_where(self.env.records(), Invite::partition(), |invite: &Invite| invite.created_by == Some(id)).await?;
        let names = Range::all(FormerName { user: id, name: String::new() }.key(), 1);
        while let Some((former, _)) = self.env.records().list::<FormerName>(names.clone()).await?.pop() {
            self.release_name(&former.name).await?;
            self.env.records().delete(former.key()).await?;
        }
        Ok(())
    }

    /// Must run before the user's name changes.
    pub(super) async fn remember_name(&self, user: &User) -> Result<(), Error> {
        self.env.put(&FormerName { user: user.id, name: user.name.clone() }, Expect::Any).await?;
        Ok(())
    }

    /// A delete is unconditional. Claiming the name for an unused id first keeps other users from taking it in between.
    async fn release_name(&self, name: &str) -> Result<(), Error> {
        if self.claim(name, UserId(Uuid::now_v7())).await?.is_some() {
            return Ok(self.env.records().delete(Username::key_of(name)).await?);
        }
        // Either another user has the name now, or an interrupted attempt holds it for up to a minute.
        self.user_named(name).await?.map(drop).ok_or(Error::Retry)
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
