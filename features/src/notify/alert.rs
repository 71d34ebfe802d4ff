//! Decides whether an open page plays a sound or shows a notification.
//!
//! The page asks, so a user without an open page costs nothing. The decision is that for a push to an idle device.

use schema::error::RequestError;
use schema::level::Capability;
use schema::record::{NOTIFY_WEEK_MS, OutcomeRow};
use schema::rest::{Alert, AlertKind, NotifyReason, PushDelivery, PushProvider, PushStatus, RequestAlert};
use schema::{ErrorCode, RoomId, UserId};
use store::Write;

use super::decide::{Situation, Subject, decide, notifies};
use super::plan::{HOLD_MS, PAGE_SUBSCRIPTION};
use super::ring::is_quiet;
use super::{Notifier, invalid};
use crate::now_ms;

impl Notifier {
    /// The caller must check that the user may read the room. Errors: `not_found` if there is no such message or caller.
    pub async fn alert(&self, user: UserId, room: RoomId, request: RequestAlert) -> Result<Alert, RequestError> {
        let kind = request.kind.unwrap_or(AlertKind::Message);
        let subject = match kind {
            AlertKind::Message => self.subject(room, request.seq, &[user]).await?,
            AlertKind::Reminder => self.message(room, request.seq).await?.map(|(subject, _)| subject),
            AlertKind::Call => self.ringing_call(user, room, request.caller).await?,
        };
        let subject = subject.ok_or(ErrorCode::NotFound)?;
        let recipient = self.recipients(&subject, &[user]).await?.pop().ok_or(ErrorCode::Internal)?;
        let preferences = &recipient.profile.account.preferences;
        let is_busy = self.is_busy(user).await?;
        let situation = Situation { has_device: true, is_connected: true, is_active: false, is_busy, ..recipient.situation };
        let now = now_ms();
        let show = match kind {
            AlertKind::Reminder => situation.has_access && !is_busy && !is_quiet(preferences),
            AlertKind::Call => decide(&subject, preferences, &situation, now).is_ok(),
            AlertKind::Message if now > subject.at + HOLD_MS => false,
            AlertKind::Message => {
                let has_read = self.has_read(&subject, user).await?;
                let (Ok(reason) | Err(reason)) = decide(&subject, preferences, &Situation { has_read, ..situation }, now);
                if request.notification == Some(true)
                    && let Err(error) = self.record_alert(&subject, user, reason).await
                {
                    tracing::debug!(%error, "cannot store the outcome of a page's notification");
                }
                notifies(reason)
            }
        };
        let thread = subject.thread.filter(|thread| show && !thread.broadcast).map(|thread| thread.root);
        let mut alert = Alert { show, thread, title: None, body: None };
        if show && request.notification == Some(true) && !preferences.hide_previews {
            let preview = self.push_preview(&subject).await?;
            alert.title = Some(preview.title).filter(|title| !title.is_empty());
            alert.body = Some(preview.text).filter(|text| !text.is_empty());
        }
        Ok(alert)
    }

    /// A call notifies like a mention. The caller must be a member, because the preview has their name.
    async fn ringing_call(&self, user: UserId, room: RoomId, caller: Option<UserId>) -> Result<Option<Subject>, RequestError> {
        let caller = caller.ok_or_else(|| invalid("a call needs a `caller`"))?;
        if self.host.are_members(room, &[caller]).await? != [true] {
            return Ok(None);
        }
        let subject = self.call(room, 0, caller).await?;
        Ok(subject.map(|subject| Subject { mentioned: vec![user], ..subject }))
    }

    /// Stores the decision for `explain`. Release 0.6.0 would take the row for a push, and skip the user's devices.
    async fn record_alert(&self, subject: &Subject, user: UserId, reason: NotifyReason) -> anyhow::Result<()> {
        if !self.host.supports(Capability::SafeDefaults) {
            return Ok(());
        }
        let week = subject.at / NOTIFY_WEEK_MS;
        let is_shown = notifies(reason);
        let delivery = PushDelivery {
            subscription: PAGE_SUBSCRIPTION.to_owned(),
            provider: PushProvider::Web,
            label: String::new(),
            status: if is_shown { PushStatus::Sent } else { PushStatus::Failed },
            detail: String::new(),
            attempts: 1,
            at: now_ms(),
            retry_at: None,
        };
        // Another browser's later refusal must not replace a notification that was shown.
        let stamp = subject.at + u64::from(is_shown);
        let row = OutcomeRow { user, week, room: subject.room, seq: subject.seq, reason, delivery: Some(delivery) };
        self.index_for_expiry(week, &[user]).await?;
        self.host.records().put_many(vec![Write::put(&row, stamp)]).await?;
        Ok(())
    }
}
