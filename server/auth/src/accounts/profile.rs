//! Changes to a user's own profile: username, display name, status text and privacy settings.

use features::platform::rows::{CONFLICT_RETRIES, back_off};
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::UserId;
use schema::record::{User, UserSettings};
use schema::rest::ChangeProfile;
use store::ephemeral::Budget;
use store::{Expect, Put, RecordsExt};

use super::Accounts;
use crate::{Error, READS_IN_FLIGHT, name};

/// Every rename leaves a row for the previous name, and reveals whether the new one exists.
const RENAMES: Budget = Budget { name: "rename", burst: 20, interval_ms: 60_000 };
const STATUS_MS_MAX: u64 = 366 * 86_400_000;

impl Accounts {
    /// Validates every field before it changes any. Errors: `Invalid`, `NameTaken`, `RateLimited`, `NotFound`, `Retry`.
    pub async fn change_profile(&self, user: UserId, changes: ChangeProfile) -> Result<(), Error> {
        let ChangeProfile { display, name, status_text, status_until, hide_last_seen } = changes;
        let display = display.as_deref().map(name::check_display).transpose()?;
        let status_text = status_text.as_deref().map(name::check_status_text).transpose()?;
        if status_until.is_some() && status_text.as_deref().is_none_or(str::is_empty) {
            return Err(Error::Invalid("`status_until` requires a `status_text`".into()));
        }
        if status_until.is_some_and(|until| !(1..=STATUS_MS_MAX).contains(&until.saturating_sub(self.env.now()))) {
            return Err(Error::Invalid("`status_until` must be a Unix time in milliseconds within the next year".into()));
        }
        self.check_not_erased(user).await?;
        let current = self.user(user).await?.ok_or(Error::NotFound)?;
        let name = name.as_deref().map(str::trim);
        if let Some(name) = name.filter(|name| *name != current.name) {
            name::check_username(name)?;
            self.limiter.count(RENAMES, user.as_bytes()).await?;
        }
        if name.is_some() || display.is_some() {
            self.set_names(user, name, display.as_deref()).await?;
            self.reindex_user(user).await?;
            self.env.records().sync().await?;
        }
        if status_text.is_some() || hide_last_seen.is_some() {
            self.env
                .update(UserSettings::key_of(user), |stored: Option<UserSettings>| {
                    let mut row = stored.unwrap_or_else(|| default_settings(user));
                    if let Some(text) = &status_text {
                        (row.status_text, row.status_until) = (text.clone(), status_until);
                    }
                    row.hide_last_seen = hide_last_seen.unwrap_or(row.hide_last_seen);
                    Ok(row)
                })
                .await?;
        }
        if status_text.is_some() {
            self.signal_profile(user);
        }
        Ok(())
    }

    /// The write to the `User` row commits a rename. The row must be read before the name is claimed: see `is_abandoned`.
    pub(super) async fn set_names(&self, id: UserId, name: Option<&str>, display: Option<&str>) -> Result<(), Error> {
        for attempt in 0..CONFLICT_RETRIES {
            let (user, version) = self.env.records().fetch::<User>(User::key_of(id)).await?.ok_or(Error::NotFound)?;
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
            // A write that failed may still have happened.
            let written = self.env.put(&renamed, Expect::Version(version)).await.inspect_err(|_| self.signal_profile(id));
            if let Put::Done { version } = written? {
                if renamed != user {
                    self.signal_profile(id);
                }
                return self.unindex_previous_names(&user, &renamed, version).await;
            }
            back_off(attempt).await;
        }
        Err(Error::Retry)
    }

    /// The settings of these users, in the same order, without expired statuses.
    pub async fn current_settings(&self, users: Vec<UserId>) -> Result<Vec<UserSettings>, Error> {
        let mut rows: Vec<UserSettings> =
            stream::iter(users).map(|user| self.stored_settings(user)).buffered(READS_IN_FLIGHT).try_collect().await?;
        for row in &mut rows {
            if row.status_until.take_if(|until| *until <= self.env.now()).is_some() {
                row.status_text.clear();
            }
        }
        Ok(rows)
    }

    pub(crate) async fn stored_settings(&self, user: UserId) -> Result<UserSettings, Error> {
        let stored = self.env.records().fetch(UserSettings::key_of(user)).await?;
        Ok(stored.map_or_else(|| default_settings(user), |(settings, _)| settings))
    }
}

fn default_settings(user: UserId) -> UserSettings {
    UserSettings { user, ..UserSettings::default() }
}
