//! Pushes for calls, reports and reminders. They are not retried: a late ring is worse than none, and the others wait in their lists.

use futures_util::future::join_all;
use schema::error::RequestError;
use schema::rest::NotifyPreferences;
use schema::{RoomId, UserId};

use super::decide::{Situation, decide};
use super::{Notifier, quiet_hours};
use crate::now_ms;
use crate::push::{Payload, PayloadKind, accepts_silent_push};

pub(super) fn is_quiet(preferences: &NotifyPreferences) -> bool {
    let now = now_ms();
    now < preferences.paused_until || preferences.quiet_hours.as_ref().is_some_and(|hours| quiet_hours::contains(hours, now))
}

impl Notifier {
    /// Tells moderators that a scope has a new report. The push has no names or text.
    pub async fn push_report(&self, scope: RoomId, users: &[UserId]) -> Result<(), RequestError> {
        let payload = Payload::new(PayloadKind::Report, scope, 0);
        for account in self.accounts(users).await?.into_iter().flatten() {
            if !is_quiet(&account.preferences) {
                let gateway = self.gateway().await?;
                let subscriptions = self.live_subscriptions(account.user).await?;
                join_all(subscriptions.iter().map(|live| live.send(gateway, &payload)).collect::<Vec<_>>()).await;
            }
        }
        Ok(())
    }

    /// The user asked for this push, so the room's level and mute do not apply.
    pub(crate) async fn push_reminder(&self, user: UserId, room: RoomId, seq: u64) -> Result<(), RequestError> {
        let Some((subject, _)) = self.message(room, seq).await? else { return Ok(()) };
        let Some(recipient) = self.recipients(&subject, &[user]).await?.pop() else { return Ok(()) };
        let preferences = &recipient.profile.account.preferences;
        if recipient.situation.is_busy || is_quiet(preferences) {
            return Ok(());
        }
        let mut payload = Payload::new(PayloadKind::Reminder, room, seq);
        if !preferences.hide_previews {
            let preview = self.preview(&subject).await?;
            payload = payload.with_preview(&preview.title, &preview.text);
        }
        let gateway = self.gateway().await?;
        join_all(recipient.subscriptions.iter().map(|live| live.send(gateway, &payload)).collect::<Vec<_>>()).await;
        Ok(())
    }

    /// `seq` is the message that records the call's start, or 0. A call notifies like a mention, but also while the user is active.
    pub(crate) async fn push_call(
        &self,
        kind: PayloadKind,
        room: RoomId,
        seq: u64,
        caller: UserId,
        users: &[UserId],
    ) -> Result<(), RequestError> {
        let Some(mut subject) = self.call(room, seq, caller).await? else { return Ok(()) };
        let hidden = Payload::new(kind, room, seq);
        let named = hidden.clone().with_preview(&self.preview(&subject).await?.title, "");
        subject.mentioned = users.to_vec();
        let gateway = self.gateway().await?;
        let recipients = self.recipients(&subject, users).await?;
        let mut sends = Vec::new();
        for recipient in &recipients {
            let situation = Situation { is_active: false, has_read: false, ..recipient.situation };
            if decide(&subject, &recipient.profile.account.preferences, &situation, now_ms()).is_err() {
                continue;
            }
            let payload = if recipient.profile.account.preferences.hide_previews || kind.is_silent() { &hidden } else { &named };
            for subscription in &recipient.subscriptions {
                if !kind.is_silent() || accepts_silent_push(&subscription.device) {
                    sends.push(subscription.send(gateway, payload));
                }
            }
        }
        join_all(sends).await;
        Ok(())
    }
}
