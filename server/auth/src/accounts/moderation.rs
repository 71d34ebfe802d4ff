//! Applies content rules to the names of new accounts and to names from issuers, and lets moderators clear a profile.

use features::platform::lifecycle::RoomData;
use schema::rest::ChangeProfile;
use schema::{ErrorCode, RoomId, UserId};

use super::Accounts;
use crate::{Error, name};

impl Accounts {
    /// The texts that these changes would publish. Clearing or repeating a name publishes nothing. Errors: `Invalid`, `NotFound`.
    pub async fn published_by(&self, user: UserId, changes: &ChangeProfile) -> Result<Vec<String>, Error> {
        let current = self.user(user).await?.ok_or(Error::NotFound)?;
        let name = changes.name.as_deref().map(str::trim).filter(|name| *name != current.name);
        name.map(name::check_username).transpose()?;
        let display = changes.display.as_deref().map(name::check_display).transpose()?.filter(|display| *display != current.display);
        let status = changes.status_text.as_deref().map(name::check_status_text).transpose()?;
        Ok([name.map(str::to_owned), display, status].into_iter().flatten().filter(|text| !text.is_empty()).collect())
    }

    /// Resets the display name to the username and removes the status. Unlike a user's own rename, `rename` has no rate limit.
    pub async fn clear_profile(&self, user: UserId, rename: bool) -> Result<(), Error> {
        self.check_not_erased(user).await?;
        if rename {
            // Usernames are partitioned by their first characters, so the name has no fixed prefix.
            let name = format!("{:010x}", rand::random::<u64>() >> 24);
            self.set_names(user, Some(&name), Some("")).await?;
        }
        let cleared = ChangeProfile { display: Some(String::new()), status_text: Some(String::new()), ..ChangeProfile::default() };
        self.change_profile(user, cleared).await
    }

    /// Errors: `Forbidden` if a content rule refuses one of the names.
    pub(crate) async fn check_new_names(&self, user: UserId, names: &[String]) -> Result<(), Error> {
        self.moderate(user, names, false).await
    }

    /// Whether a name from an issuer passes the content rules. A refusal must not prevent the sign-in.
    pub(crate) async fn allows_name(&self, user: UserId, name: &str) -> Result<bool, Error> {
        is_allowed(self.moderate(user, &[name.to_owned()], false).await)
    }

    /// Like `allows_name`, for an existing account, which can have a sanction.
    pub(crate) async fn allows_change(&self, user: UserId, display: &str) -> Result<bool, Error> {
        Ok(is_allowed(self.moderate(user, &[], true).await)? && self.allows_name(user, display).await?)
    }

    /// Removes the user's names and statuses from open reports, which store them under the user's id.
    pub(crate) async fn erase_reported_profile(&self, user: UserId) -> anyhow::Result<()> {
        let Some(moderation) = &self.moderation else { return Ok(()) };
        moderation.erase_author(RoomId(user.0), user).await
    }

    async fn moderate(&self, user: UserId, texts: &[String], is_accountable: bool) -> Result<(), Error> {
        let Some(moderation) = &self.moderation else { return Ok(()) };
        let checked = Box::pin(moderation.check_profile(user, texts, is_accountable)).await;
        checked.map_err(Error::Refused)
    }
}

fn is_allowed(checked: Result<(), Error>) -> Result<bool, Error> {
    match checked {
        Err(Error::Refused(error)) if error.code == ErrorCode::Forbidden => Ok(false),
        checked => checked.map(|()| true),
    }
}
