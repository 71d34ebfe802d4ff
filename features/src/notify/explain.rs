//! Answers "why was I not notified?".

use schema::record::NOTIFY_WEEK_MS;
use schema::rest::{NotifyExplanation, NotifyOutcome as Outcome, NotifyReason as Reason, PushStatus};
use schema::{ErrorCode, RoomId, UserId};

use super::decide::{Situation, Subject, decide, notifies};
use super::plan::{HOLD_MS, Stored};
use super::recipients::Recipient;
use super::{Notifier, consumer, expiry};
use crate::{Error, now_ms};

impl Notifier {
    /// The caller must check permissions. Errors: `not_found` if there is no such message.
    pub async fn explain(&self, user: UserId, room: RoomId, seq: u64) -> Result<NotifyExplanation, Error> {
        let subject = self.subject(room, seq).await?.ok_or(ErrorCode::NotFound)?;
        // Read before the outcome, so that a processed message without an outcome certainly has none.
        let is_processed = crate::feed::stored_cursor(&self.host, consumer::NAME, room).await? >= Some(seq);
        let stored = self.outcomes(&subject, &[user]).await?.pop().unwrap_or_default();
        let recipient = self.recipients(&subject, &[user]).await?.pop().ok_or(ErrorCode::Internal)?;
        let is_too_old = subject.at < self.ready().await?.1.max(expiry::oldest_week(now_ms()) * NOTIFY_WEEK_MS);
        let (outcome, reason) = match stored.reason {
            Some(reason) => summarize(&stored, reason, now_ms() < subject.at + HOLD_MS),
            None if is_too_old => (Outcome::Skipped, Reason::Expired),
            None => infer(&subject, &recipient, is_processed),
        };
        let Stored { reason: recorded, mut deliveries, .. } = stored;
        for delivery in &mut deliveries {
            let device = recipient.subscriptions.iter().map(|live| &live.device).find(|device| device.id == delivery.subscription);
            delivery.label = device.map(|device| device.label.clone()).unwrap_or_default();
            let is_cancelled = outcome != Outcome::Pending && !recorded.is_some_and(notifies);
            if is_cancelled && delivery.retry_at.take().is_some() {
                delivery.status = PushStatus::Failed;
            }
        }
        Ok(NotifyExplanation { outcome, reason, recorded: recorded.is_some(), deliveries })
    }
}

fn summarize(stored: &Stored, reason: Reason, may_be_held: bool) -> (Outcome, Reason) {
    let outcome = match reason {
        _ if stored.sent_for.is_some() => Outcome::Sent,
        Reason::Active if may_be_held => Outcome::Pending,
        Reason::Expired if !stored.deliveries.is_empty() => Outcome::Failed,
        _ if !notifies(reason) => Outcome::Skipped,
        _ if stored.is_open() => Outcome::Pending,
        _ => Outcome::Failed,
    };
    (outcome, stored.sent_for.unwrap_or(reason))
}

/// An ordinary post stores nothing for members who did not ask for it.
fn infer(subject: &Subject, recipient: &Recipient, is_processed: bool) -> (Outcome, Reason) {
    // What the user is doing now says nothing about the time of the message.
    let has_device = recipient.subscriptions.iter().any(|live| live.device.created_at <= subject.at);
    let situation = Situation { has_device, has_read: false, is_active: false, is_busy: false, is_connected: false, ..recipient.situation };
    match decide(subject, &recipient.profile.account.preferences, &situation, subject.at) {
        Err(reason) => (Outcome::Skipped, reason),
        Ok(_) if is_processed => (Outcome::Skipped, Reason::NotSubscribed),
        Ok(reason) => (Outcome::Pending, reason),
    }
}
