//! Answers "why was I not notified?".

use schema::error::RequestError;
use schema::record::{NOTIFY_WEEK_MS, Record, RoomWatcher};
use schema::rest::{NotifyExplanation, NotifyOutcome as Outcome, NotifyReason as Reason, PushStatus};
use schema::{ErrorCode, RoomId, UserId};

use super::decide::{Situation, Subject, decide, notifies};
use super::plan::{HOLD_MS, Stored};
use super::recipients::Recipient;
use super::{Notifier, consumer, expiry};
use crate::now_ms;

impl Notifier {
    /// The caller must check permissions. Errors: `not_found` if there is no such message.
    pub async fn explain(&self, user: UserId, room: RoomId, seq: u64) -> Result<NotifyExplanation, RequestError> {
        let subject = self.subject(room, seq, &[user]).await?.ok_or(ErrorCode::NotFound)?;
        // Read before the outcome, so that a processed message without an outcome certainly has none.
        let is_processed = crate::feed::stored_cursor(&self.host, consumer::NAME, room).await? >= Some(seq);
        let stored = self.outcomes(&subject, &[user]).await?.pop().unwrap_or_default();
        let recipient = self.recipients(&subject, &[user]).await?.pop().ok_or(ErrorCode::Internal)?;
        let is_too_old = subject.at < self.ready().await?.1.max(expiry::oldest_week(now_ms()) * NOTIFY_WEEK_MS);
        let (outcome, reason) = match stored.reason {
            // Release 0.6.0 stored `Imported` for a user whom an edit of a silent message named.
            _ if subject.silent => self.infer(&subject, &recipient, is_processed).await?,
            Some(Reason::Active) if stored.sent_for.is_none() => self.explain_active(&subject, &recipient).await?,
            Some(reason) => summarize(&stored, reason),
            None if is_too_old => (Outcome::Skipped, Reason::Expired),
            None => self.infer(&subject, &recipient, is_processed).await?,
        };
        let Stored { reason: recorded, mut deliveries, page, .. } = stored;
        for delivery in &mut deliveries {
            let device = recipient.subscriptions.iter().map(|live| &live.device).find(|device| device.id == delivery.subscription);
            delivery.label = device.map(|device| device.label.clone()).unwrap_or_default();
            let is_cancelled = outcome != Outcome::Pending && !recorded.is_some_and(notifies);
            if is_cancelled && delivery.retry_at.take().is_some() {
                delivery.status = PushStatus::Failed;
            }
        }
        Ok(match page {
            Some((reason, delivery)) if notifies(reason) => {
                deliveries.push(delivery);
                NotifyExplanation { outcome: Outcome::Sent, reason, recorded: true, deliveries }
            }
            Some((refusal, _)) if reason == Reason::NoDevice => NotifyExplanation { outcome, reason: refusal, recorded: true, deliveries },
            _ => NotifyExplanation { outcome, reason, recorded: recorded.is_some(), deliveries },
        })
    }

    /// Nothing watches a held push, so a read or a deletion shows only in the current state.
    async fn explain_active(&self, subject: &Subject, recipient: &Recipient) -> Result<(Outcome, Reason), RequestError> {
        let now = now_ms();
        if now >= subject.at + HOLD_MS {
            return Ok((Outcome::Skipped, Reason::Active));
        }
        let has_read = self.has_read(subject, recipient.situation.user).await?;
        let situation = Situation { has_read, is_active: true, ..recipient.situation };
        let (Ok(reason) | Err(reason)) = decide(subject, &recipient.profile.account.preferences, &situation, now);
        Ok((if reason == Reason::Active { Outcome::Pending } else { Outcome::Skipped }, reason))
    }

    /// An ordinary post stores nothing for members who are active or did not ask for it.
    async fn infer(&self, subject: &Subject, recipient: &Recipient, is_processed: bool) -> Result<(Outcome, Reason), RequestError> {
        // What the user is doing now says nothing about the time of the message.
        let has_device = recipient.subscriptions.iter().any(|live| live.device.created_at <= subject.at);
        let situation =
            Situation { has_device, has_read: false, is_active: false, is_busy: false, is_connected: false, ..recipient.situation };
        let reason = match decide(subject, &recipient.profile.account.preferences, &situation, subject.at) {
            Ok(reason) => reason,
            Err(reason) => return Ok((Outcome::Skipped, reason)),
        };
        let watcher = self.host.records().get(RoomWatcher { room: subject.room, user: situation.user }.key()).await?;
        let was_watching = watcher.is_some_and(|row| row.stamp <= subject.at);
        let was_active = recipient.situation.is_active || recipient.was_active(subject);
        if (was_watching && is_processed) || (was_active && (was_watching || subject.followers.contains(&situation.user))) {
            return self.explain_active(subject, recipient).await;
        }
        Ok(if is_processed { (Outcome::Skipped, Reason::NotSubscribed) } else { (Outcome::Pending, reason) })
    }
}

fn summarize(stored: &Stored, reason: Reason) -> (Outcome, Reason) {
    let outcome = match reason {
        _ if stored.sent_for.is_some() => Outcome::Sent,
        Reason::Expired if !stored.deliveries.is_empty() => Outcome::Failed,
        _ if !notifies(reason) => Outcome::Skipped,
        _ if stored.is_open() => Outcome::Pending,
        _ => Outcome::Failed,
    };
    (outcome, stored.sent_for.unwrap_or(reason))
}
