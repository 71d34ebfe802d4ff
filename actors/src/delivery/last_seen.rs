//! Applies the "hide last seen" setting to presence updates.

use std::time::Duration;

use schema::UserId;
use schema::client::Status;
use schema::record::UserSettings;
use store::RecordsExt;
use tokio::time::{Instant, timeout_at};

use super::Delivery;
use crate::clock::now_ms;

/// How long a presence update may wait for the setting.
const SETTINGS_TIMEOUT: Duration = Duration::from_millis(500);

impl Delivery {
    /// The time to publish with a change to `status` that became due at `due`. `None` if the user hides it, if no watcher would receive it,
    /// or if the setting cannot be read in time.
    pub async fn last_seen(&self, user: UserId, status: Status, due: Instant) -> Option<u64> {
        if !self.presence.would_announce(user, status) || due.elapsed() >= SETTINGS_TIMEOUT {
            return None;
        }
        // Boxed to keep the future of every session actor small.
        let read = Box::pin(timeout_at(due + SETTINGS_TIMEOUT, self.env.records.fetch::<UserSettings>(UserSettings::key_of(user))));
        read.await.ok()?.ok()?.is_none_or(|(settings, _)| !settings.hide_last_seen).then(now_ms)
    }
}
