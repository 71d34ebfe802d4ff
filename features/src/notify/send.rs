//! Sends pushes in the background and stores their results.
//!
//! A first attempt starts without a stored record, and holds back the feed's cursors instead. If it succeeds promptly, its result is
//! the only write. Otherwise its state and a follow-up job are stored, and the cursors move on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use metrics::{Histogram, histogram};
use schema::record::OutcomeRow;
use schema::rest::{PushDelivery, PushStatus};
use schema::timing::Backoff;
use schema::{RoomId, UserId};
use store::Write;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

use super::decide::Subject;
use super::plan::{finish, next_check};
use super::subscription::Subscription;
use super::tasks::Task;
use super::unstored::Ticket;
use super::{Notifier, clear};
use crate::now_ms;
use crate::push::{Payload, PayloadKind};

/// How long a first attempt may hold back the cursors before it gets a job.
pub(crate) const PROMPT: Duration = Duration::from_secs(3);
const STORE_BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(10));

#[derive(Clone)]
pub struct Push {
    pub outcome: OutcomeRow,
    pub delivery: PushDelivery,
    pub subscription: Subscription,
    pub hide_preview: bool,
    /// The push has a stored state and a follow-up job.
    pub is_stored: bool,
}

/// Yields its index and the push with its result.
type Attempt = JoinHandle<(usize, Push)>;

impl Notifier {
    /// Returns without waiting for a push service. After an error no push has started.
    pub(super) async fn start_pushes(self: &Arc<Self>, subject: &Subject, pushes: Vec<Push>) -> anyhow::Result<()> {
        if pushes.is_empty() {
            return Ok(());
        }
        let room = subject.room;
        let seq = subject.seq;
        let preview = self.push_preview(subject).await?;
        let gateway = self.gateway().await?.clone();
        let hidden = Payload::new(PayloadKind::Message, room, seq);
        let full = hidden.clone().with_preview(&preview.title, &preview.text);
        clear::announce(&self.host, subject, pushes.iter().map(|push| push.outcome.user).collect());
        let mut attempts = Vec::new();
        let mut first = BTreeMap::new();
        for (index, mut push) in pushes.into_iter().enumerate() {
            if !push.is_stored {
                first.insert(index, push.clone());
            }
            let gateway = gateway.clone();
            let posted = subject.at;
            let payload = if push.hide_preview { hidden.clone() } else { full.clone() };
            attempts.push(crate::task::spawn(async move {
                let result = push.subscription.send(&gateway, &payload).await;
                push.delivery = finish(push.delivery, result, now_ms());
                if push.delivery.status == PushStatus::Sent {
                    delivery_time().record(Duration::from_millis(push.delivery.at.saturating_sub(posted)));
                }
                (index, push)
            }));
            // Encrypting a whole page at once would delay other tasks.
            tokio::task::yield_now().await;
        }
        let ticket = self.unstored.begin(room, seq, first.values().map(|push| push.outcome.user));
        crate::task::spawn(self.clone().record_results((room, seq), attempts, first, ticket));
        Ok(())
    }

    /// `first` holds the pushes that are not stored, by index.
    async fn record_results(
        self: Arc<Self>,
        (room, seq): (RoomId, u64),
        attempts: Vec<Attempt>,
        mut first: BTreeMap<usize, Push>,
        ticket: Ticket,
    ) {
        let mut attempts: FuturesUnordered<Attempt> = attempts.into_iter().collect();
        let deadline = Instant::now() + PROMPT;
        let mut unanswered = first.len();
        while unanswered > 0 {
            let Ok(Some(ended)) = timeout_at(deadline, attempts.next()).await else { break };
            // An attempt that panicked counts as unanswered.
            let Ok((index, push)) = ended else { continue };
            if push.is_stored {
                self.record_result(&push).await;
            } else {
                first.insert(index, push);
                unanswered -= 1;
            }
        }
        let first = first.into_values().collect::<Vec<_>>();
        let mut failures = 0;
        while let Err(error) = self.store_first_attempts(room, seq, &first).await {
            tracing::warn!(%error, "cannot store the state of a push; retrying");
            sleep(STORE_BACKOFF.delay(failures)).await;
            failures += 1;
        }
        drop(ticket);
        while let Some(ended) = attempts.next().await {
            if let Ok((_, push)) = ended {
                self.record_result(&push).await;
            }
        }
    }

    async fn store_first_attempts(&self, room: RoomId, seq: u64, pushes: &[Push]) -> anyhow::Result<()> {
        if pushes.is_empty() {
            return Ok(());
        }
        // Devices are removed first, so that a user who sees the result no longer sees the subscription.
        for push in pushes {
            self.remove_if_gone(push).await;
        }
        let mut writes = Vec::new();
        let mut decided = BTreeSet::new();
        for push in pushes {
            if decided.insert(push.outcome.user) {
                writes.push(Write::put(&push.outcome, push.delivery.at));
            }
            writes.push(delivery_write(&push.outcome, &push.delivery));
        }
        self.host.records().put_many(writes).await?;
        let now = now_ms();
        let checks: Vec<(u64, UserId)> =
            pushes.iter().filter_map(|push| Some((next_check(&push.delivery, now)?, push.outcome.user))).collect();
        self.schedule_follow_up(room, seq, &checks).await
    }

    /// Schedules one job for all users, at the earliest of their times.
    pub(super) async fn schedule_follow_up(&self, room: RoomId, seq: u64, checks: &[(u64, UserId)]) -> anyhow::Result<()> {
        let Some(&(due, _)) = checks.iter().min() else { return Ok(()) };
        let users: BTreeSet<UserId> = checks.iter().map(|(_, user)| *user).collect();
        self.schedule(due, Task::FollowUp { room, seq, users: users.into_iter().collect() }).await
    }

    /// For a push that has a follow-up job.
    async fn record_result(&self, push: &Push) {
        if let Err(error) = self.host.records().put_many(vec![delivery_write(&push.outcome, &push.delivery)]).await {
            tracing::warn!(%error, "cannot store the result of a push; it will be repeated");
        }
        self.remove_if_gone(push).await;
    }

    async fn remove_if_gone(&self, push: &Push) {
        if push.delivery.status == PushStatus::Removed
            && let Err(error) = self.remove_dead_device(push.outcome.user, &push.subscription.device).await
        {
            tracing::warn!(%error, "cannot remove an ended push subscription; its next push will try again");
        }
    }
}

pub(crate) fn delivery_write(outcome: &OutcomeRow, delivery: &PushDelivery) -> Write {
    Write::put(&OutcomeRow { delivery: Some(delivery.clone()), ..outcome.clone() }, delivery.at)
}

fn delivery_time() -> Histogram {
    histogram!(
        description: "Time from a message's commit until a push service accepted its push, including retries and holds for active users.",
        "hubbub_push_delivery_seconds"
    )
}

pub fn register_metrics() {
    let _registered = delivery_time();
}
