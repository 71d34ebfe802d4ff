//! Export and erasure of a user's notification data.

use schema::UserId;
use schema::record::{Attention, NOTIFY_WEEK_MS, NotifyAccount, NotifyRevision, Record};
use serde_json::{Value, json};
use store::Write;

use super::{Notifier, expiry, inbox};
use crate::now_ms;
use crate::platform::lifecycle::{BoxFuture, PersonalData};

impl PersonalData for Notifier {
    fn name(&self) -> &'static str {
        "notifications"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let mut activity = Vec::new();
            let mut before = Vec::new();
            loop {
                let entries = self.inbox_entries(user, 0, before, inbox::ROWS_MAX).await?;
                activity.extend(entries.rows);
                let Some(next) = entries.next else { break };
                before = next.to_vec();
            }
            let preferences = self.preferences(user).await?;
            let email = self.email_status(user).await?;
            let subscriptions = self.list_subscriptions(user).await?;
            Ok(json!({ "preferences": preferences, "email": email, "subscriptions": subscriptions, "activity": activity }))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            self.outbox.erase(user).await?;
            self.release_address(user).await?;
            self.release_devices(user, &self.account(user).await?.devices, &[]).await?;
            self.host.records().delete(NotifyAccount::key_of(user)).await?;
            self.revise_with(user, |stamp| Write::delete(NotifyRevision { user }.key(), stamp)).await?;
            self.host.delete_time_stamped(&[Attention::key_of(user)]).await?;
            for week in expiry::oldest_week(now_ms())..=now_ms() / NOTIFY_WEEK_MS {
                self.delete_week(user, week).await?;
            }
            self.watchers.erase(user);
            Ok(())
        })
    }
}
