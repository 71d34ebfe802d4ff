//! Validates and stores preferences, and tells the user's other devices.

use schema::error::RequestError;
use schema::rest::{NotifyLevel, NotifyPreferences, RoomPreference, ThreadPreference, UpdateNotifyPreferences, UpdateRoomPreference};
use schema::{ErrorCode, RoomId, UserId};

use super::{Notifier, invalid, quiet_hours};

pub const SIGNAL: &str = "notify.preferences";
const KEYWORDS_MAX: usize = 100;
const KEYWORD_CHARS_MAX: usize = 100;
/// Entries for rooms, and for threads. The one changed longest ago makes way.
const ENTRIES_MAX: usize = 5_000;

impl Notifier {
    pub async fn preferences(&self, user: UserId) -> Result<NotifyPreferences, RequestError> {
        Ok(self.account(user).await?.preferences)
    }

    pub async fn update_preferences(&self, user: UserId, update: UpdateNotifyPreferences) -> Result<NotifyPreferences, RequestError> {
        let keywords = update.keywords.as_deref().map(clean_keywords).transpose()?;
        update.quiet_hours.as_ref().map(quiet_hours::parse).transpose().map_err(invalid)?;
        let account = self.edit(user, |account| {
            let preferences = &mut account.preferences;
            preferences.level = update.level.unwrap_or(preferences.level);
            preferences.paused_until = update.paused_until.unwrap_or(preferences.paused_until);
            preferences.hide_previews = update.hide_previews.unwrap_or(preferences.hide_previews);
            preferences.email_digest = update.email_digest.unwrap_or(preferences.email_digest);
            preferences.quiet_hours = update.quiet_hours.clone().or(preferences.quiet_hours.take());
            if let Some(keywords) = &keywords {
                preferences.keywords.clone_from(keywords);
            }
        });
        let account = account.await?;
        self.host.signal_user(user, SIGNAL, "");
        if update.level.is_some() || keywords.is_some() {
            self.index_account(&account, None).await?;
        }
        Ok(account.preferences)
    }

    /// The caller must check that the user can read the room.
    pub async fn update_room(&self, user: UserId, room: RoomId, update: UpdateRoomPreference) -> Result<NotifyPreferences, RequestError> {
        let change = self.change_room(user, room, |preferences| {
            let unset = RoomPreference { room, level: NotifyLevel::Default, muted: false, favourite: false };
            let old = preferences.rooms.iter().find(|own| own.room == room).unwrap_or(&unset);
            let new = RoomPreference {
                room,
                level: update.level.unwrap_or(old.level),
                muted: update.muted.unwrap_or(old.muted),
                favourite: update.favourite.unwrap_or(old.favourite),
            };
            preferences.rooms.retain(|own| own.room != room);
            if new != unset {
                preferences.rooms.insert(0, new);
            }
        });
        change.await
    }

    /// The caller must check that the user can read the room.
    pub async fn set_thread_level(
        &self,
        user: UserId,
        room: RoomId,
        root: u64,
        level: NotifyLevel,
    ) -> Result<NotifyPreferences, RequestError> {
        self.message(room, root).await?.ok_or(ErrorCode::NotFound)?;
        let change = self.change_room(user, room, |preferences| {
            preferences.threads.retain(|own| (own.room, own.root) != (room, root));
            if level != NotifyLevel::Default {
                preferences.threads.insert(0, ThreadPreference { room, root, level });
            }
        });
        change.await
    }

    async fn change_room(
        &self,
        user: UserId,
        room: RoomId,
        change: impl Fn(&mut NotifyPreferences) + Send + Sync,
    ) -> Result<NotifyPreferences, RequestError> {
        let account = self.edit(user, |account| {
            change(&mut account.preferences);
            account.preferences.rooms.truncate(ENTRIES_MAX);
            account.preferences.threads.truncate(ENTRIES_MAX);
        });
        let account = account.await?;
        self.host.signal_user(user, SIGNAL, "");
        self.index_account(&account, Some(room)).await?;
        Ok(account.preferences)
    }
}

/// Trims keywords and drops empty and repeated ones.
fn clean_keywords(given: &[String]) -> Result<Vec<String>, RequestError> {
    if given.len() > KEYWORDS_MAX || given.iter().any(|keyword| keyword.chars().count() > KEYWORD_CHARS_MAX) {
        return Err(invalid(format!("`keywords` accepts at most {KEYWORDS_MAX} entries of {KEYWORD_CHARS_MAX} characters")));
    }
    let mut seen = std::collections::HashSet::from([String::new()]);
    Ok(given.iter().map(|keyword| keyword.trim().to_owned()).filter(|keyword| seen.insert(keyword.to_lowercase())).collect())
}
