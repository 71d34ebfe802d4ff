//! Changes to a user's own profile: username, display name, status text and privacy settings.

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::UserId;
use schema::record::{User, UserSettings};
use schema::rest::UpdateProfile;
use store::ephemeral::Budget;
use store::{Expect, Put, RecordsExt};

use super::rows::{CONFLICT_RETRIES, back_off};
use super::{Auth, Error, READS_IN_FLIGHT, name};

/// Every rename leaves a row for the previous name, and reveals whether the new one exists.
const RENAMES: Budget = Budget { name: "rename", burst: 20, interval_ms: 60_000 };

impl Auth {
    /// Validates every field before it changes any. Errors: `Rule`, `NameTaken`, `Limited`, `NotFound`, `Again`.
    pub async fn update_profile(&self, user: UserId, update: UpdateProfile) -> Result<(), Error> {
        let UpdateProfile { display, name, status_text, hide_last_seen } = update;
        let display = display.as_deref().map(name::check_display).transpose()?;
        let status_text = status_text.as_deref().map(name::check_status_text).transpose()?;
        self.check_not_erased(user).await?;
        let current = self.user(user).await?.ok_or(Error::NotFound)?;
        let name = name.as_deref().map(str::trim);
        if let Some(name) = name.filter(|name| *name != current.name) {
            name::check_username(name)?;
            self.count(RENAMES, user.as_bytes()).await?;
        }
        if name.is_some() || display.is_some() {
            self.set_names(user, name, display.as_deref()).await?;
            self.reindex_user(user).await?;
            self.records().sync().await?;
        }
        if status_text.is_some() || hide_last_seen.is_some() {
            self.update(UserSettings::key_of(user), |stored: Option<UserSettings>| {
                let stored = stored.unwrap_or_default();
                let status_text = status_text.clone().unwrap_or(stored.status_text);
                Ok(UserSettings { user, status_text, hide_last_seen: hide_last_seen.unwrap_or(stored.hide_last_seen) })
            })
            .await?;
        }
        Ok(())
    }

    /// The write to the `User` row commits a rename. The row must be read before the name is claimed: see `is_abandoned`.
    async fn set_names(&self, id: UserId, name: Option<&str>, display: Option<&str>) -> Result<(), Error> {
        for attempt in 0..CONFLICT_RETRIES {
            let (user, version) = self.records().fetch::<User>(User::key_of(id)).await?.ok_or(Error::NotFound)?;
            let name = name.unwrap_or(&user.name).to_owned();
            if name != user.name && self.claim(&name, id).await?.is_none() {
                return Err(Error::NameTaken);
            }
            if name != user.name {
                self.remember_name(&user).await?;
            }
            let display = match display {
                Some("") => name.clone(),
                Some(display) => display.to_owned(),
                None if user.display == user.name => name.clone(),
                None => user.display.clone(),
            };
            let renamed = User { name, display, ..user.clone() };
            if renamed != user {
                self.announce(id, features::webhooks::AccountChange::Updated(version)).await?;
            }
            if let Put::Done { version } = self.put(&renamed, Expect::Version(version)).await? {
                return self.unindex_previous_names(&user, &renamed, version).await;
            }
            back_off(attempt).await;
        }
        Err(Error::Again)
    }

    /// The settings of these users, in the same order.
    pub async fn settings_of(&self, users: Vec<UserId>) -> Result<Vec<UserSettings>, Error> {
        stream::iter(users).map(|user| self.settings(user)).buffered(READS_IN_FLIGHT).try_collect().await
    }

    async fn settings(&self, user: UserId) -> Result<UserSettings, Error> {
        let stored = if self.is_upgraded() { self.records().fetch(UserSettings::key_of(user)).await? } else { None };
        Ok(stored.map_or(UserSettings { user, ..UserSettings::default() }, |(settings, _)| settings))
    }
}
