//! Pure. Advances one user's notification from its stored state: what to store, what to push, and when to look again.

use std::time::Duration;

use schema::record::{OutcomeRow, PushDevice};
use schema::rest::{NotifyReason as Reason, PushDelivery, PushStatus};
use schema::timing::Backoff;

use super::decide::notifies;
use super::subscription::Subscription;
use crate::push::{Failure, SEND_TIME_MAX};

/// An active user who leaves within this time without reading the message is notified after all.
pub const HOLD_MS: u64 = 120_000;
/// Stands for the user's open pages in a delivery.
pub(crate) const PAGE_SUBSCRIPTION: &str = "page";
/// After this long, a push without a result is taken to have died with its node.
const LEASE_MS: u64 = SEND_TIME_MAX.as_millis() as u64 + 2_000;
const CHECK_MIN_MS: u64 = 2_000;
const CHECK_MAX_MS: u64 = 30_000;
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(600));

/// What is stored about one message and one user.
#[derive(Default)]
pub struct Stored {
    pub reason: Option<Reason>,
    /// The reason at the time of a push that was accepted.
    pub sent_for: Option<Reason>,
    pub deliveries: Vec<PushDelivery>,
    /// The decision for an open page that asked to show a notification. It does not affect pushes.
    pub page: Option<(Reason, PushDelivery)>,
}

#[derive(Default)]
pub struct Plan {
    /// Deliveries to store, each with the subscription to push to, if any.
    pub deliveries: Vec<(PushDelivery, Option<Subscription>)>,
    pub check_at: Option<u64>,
    pub is_held: bool,
}

impl Stored {
    pub fn add(&mut self, row: OutcomeRow) {
        match row.delivery {
            None => self.reason = Some(row.reason),
            Some(delivery) if delivery.subscription == PAGE_SUBSCRIPTION => self.page = Some((row.reason, delivery)),
            Some(delivery) => {
                self.sent_for = self.sent_for.or((delivery.status == PushStatus::Sent).then_some(row.reason));
                self.deliveries.push(delivery);
            }
        }
    }

    /// Whether a push can still follow. An edit can add a mention.
    pub fn is_open(&self) -> bool {
        let may_change = |reason| notifies(reason) || matches!(reason, Reason::Active | Reason::NotMentioned | Reason::NotFollowing);
        let is_unfinished = self.deliveries.is_empty() || self.deliveries.iter().any(|delivery| delivery.retry_at.is_some());
        is_unfinished && self.reason.is_none_or(may_change)
    }
}

pub fn plan(reason: Reason, stored: &Stored, subscriptions: &[Subscription], posted: u64, now: u64) -> Plan {
    if !notifies(reason) {
        return Plan { is_held: reason == Reason::Active && now < posted + HOLD_MS, ..Plan::default() };
    }
    let mut deliveries = Vec::new();
    let mut checks = Vec::new();
    for subscription in subscriptions {
        let device = &subscription.device;
        let earlier = stored.deliveries.iter().find(|delivery| delivery.subscription == device.id);
        match earlier.map(|earlier| (earlier, earlier.retry_at)) {
            Some((_, None)) => {}
            Some((earlier, Some(due))) if now < due => checks.extend(next_check(earlier, now)),
            _ => {
                deliveries.push((begin(device, earlier, now), Some(subscription.clone())));
                checks.push(check_after(now, now));
            }
        }
    }
    for earlier in &stored.deliveries {
        if earlier.retry_at.is_some() && subscriptions.iter().all(|live| live.device.id != earlier.subscription) {
            deliveries.push((finish(earlier.clone(), Err(Failure::Gone("the subscription ended".into())), now), None));
        }
    }
    Plan { deliveries, check_at: checks.into_iter().min(), is_held: false }
}

/// When to look at the delivery again. `None` if it is final.
pub fn next_check(delivery: &PushDelivery, now: u64) -> Option<u64> {
    delivery.retry_at.map(|due| if delivery.status == PushStatus::Sending { check_after(delivery.at, now).min(due) } else { due })
}

fn check_after(since: u64, now: u64) -> u64 {
    now + now.saturating_sub(since).clamp(CHECK_MIN_MS, CHECK_MAX_MS)
}

pub fn begin(device: &PushDevice, earlier: Option<&PushDelivery>, now: u64) -> PushDelivery {
    PushDelivery {
        subscription: device.id.clone(),
        provider: device.provider,
        label: String::new(),
        status: PushStatus::Sending,
        detail: earlier.map(|earlier| earlier.detail.clone()).unwrap_or_default(),
        attempts: earlier.map_or(1, |earlier| earlier.attempts + 1),
        at: now,
        retry_at: Some(now + LEASE_MS),
    }
}

/// `at` is the row's stamp, so it must rise.
pub fn finish(delivery: PushDelivery, result: Result<(), Failure>, now: u64) -> PushDelivery {
    let (status, detail, delay) = match result {
        Ok(()) => (PushStatus::Sent, String::new(), None),
        Err(Failure::Rejected(detail)) => (PushStatus::Failed, detail, None),
        Err(Failure::Gone(detail)) => (PushStatus::Removed, detail, None),
        Err(Failure::Temporary { detail, after }) => (PushStatus::Retrying, detail, Some(BACKOFF.delay(delivery.attempts - 1)).max(after)),
    };
    PushDelivery { status, detail, at: now.max(delivery.at + 1), retry_at: delay.map(|delay| now + delay.as_millis() as u64), ..delivery }
}
