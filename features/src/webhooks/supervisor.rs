//! Starts and stops a feed consumer for each webhook in the registry.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::FutureExt;
use schema::record::{DeadLetterList, ERASURE_STAMP, FeedCursor, Record, WebhookRecord};
use schema::{IntegrationId, RoomId, SlotId};
use store::{Range, Write};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::dead_letters::DeadLetterSender;
use super::notices::NoticeSender;
use super::subscriber::Subscriber;
use super::{Webhooks, log};
use crate::{Host, feed, jobs};

/// Requests in flight per webhook and node, each for a different room.
const CONCURRENCY: usize = 64;
const CURSORS_PER_PAGE: usize = 500;

pub(crate) fn consumer_name(webhook: IntegrationId) -> String {
    format!("webhook:{webhook}")
}

impl Webhooks {
    /// Delivers the events of this node's rooms. It does nothing until the first webhook exists.
    pub async fn run(self) {
        let _ = self.registry.watch().wait_for(|snapshot| !snapshot.webhooks.is_empty()).await.is_ok();
        let send_notices = |queue: &jobs::Queue| jobs::run(queue.clone(), NoticeSender(self.clone())).boxed();
        let run_jobs = async {
            self.outbound.resumed().await;
            tokio::join!(
                jobs::run(self.replays.clone(), self.clone()),
                jobs::run(self.dead_letter_replays.clone(), DeadLetterSender(self.clone())).boxed(),
                send_notices(&self.notices.accounts),
                send_notices(&self.notices.clicks)
            );
        };
        tokio::join!(self.supervise(), self.log.run(&self.registry), run_jobs);
    }

    async fn supervise(&self) {
        let mut running: HashMap<IntegrationId, watch::Sender<Arc<WebhookRecord>>> = HashMap::new();
        let mut snapshots = self.registry.watch();
        let mut tasks = JoinSet::new();
        loop {
            let snapshot = snapshots.borrow_and_update().clone();
            running.retain(|id, _| snapshot.webhooks.contains_key(id));
            for (id, record) in &snapshot.webhooks {
                let sender = running.entry(*id).or_insert_with(|| {
                    let (sender, receiver) = watch::channel(record.clone());
                    tasks.spawn(self.clone().consume(*id, receiver).boxed());
                    sender
                });
                sender.send_if_modified(|current| std::mem::replace(current, record.clone()) != *record);
            }
            while tasks.try_join_next().is_some() {}
            if snapshots.changed().await.is_err() {
                return;
            }
        }
    }

    /// Runs until the sender of `record` is dropped.
    async fn consume(self, id: IntegrationId, mut record: watch::Receiver<Arc<WebhookRecord>>) {
        // The feed needs a static name. This leaks 44 bytes for each webhook that an administrator creates.
        let name: &'static str = consumer_name(id).leak();
        // A change of rooms restarts the consumer, whose scan then covers the new ones.
        loop {
            let rooms = record.borrow_and_update().webhook.rooms.clone();
            let subscriber = Subscriber::new(name, self.clone(), record.clone(), rooms.clone());
            let limits = feed::Limits { concurrency: CONCURRENCY, ..feed::Limits::default() };
            let is_changed = tokio::select! {
                () = feed::run(self.registry.host.clone(), subscriber, limits) => false,
                is_changed = async { record.wait_for(|stored| stored.webhook.rooms != rooms).await.is_ok() } => is_changed,
            };
            if !is_changed {
                break;
            }
        }
        // Otherwise the last values would keep an alert firing.
        metrics::gauge!("hubbub_feed_lag_seconds", "consumer" => name).set(0.0);
        metrics::gauge!("hubbub_feed_pending_scans", "consumer" => name).set(0.0);
        metrics::gauge!("hubbub_feed_failing_rooms", "consumer" => name).set(0.0);
        if let Err(error) = clean_up(&self.registry.host, id, name).await {
            tracing::warn!(webhook = %id, %error, "cannot remove the cursors of a deleted webhook");
        }
    }
}

/// Removes a deleted webhook's log and dead letters, and its cursors in this node's slots. Rows left by a crash are never read.
async fn clean_up(host: &Host, id: IntegrationId, consumer: &str) -> Result<(), store::Error> {
    let records = host.records();
    // The sender is also dropped when the node stops.
    if records.get(WebhookRecord::key_of(&id)).await?.is_some() {
        return Ok(());
    }
    for slot in (0..host.slots()).map(SlotId) {
        let mut from = Vec::new();
        while host.serves(slot) {
            let rows = records.scan(Range::all(FeedCursor::key_of(consumer, slot, RoomId::default()), CURSORS_PER_PAGE).from(from)).await?;
            let Some(last) = rows.last() else { break };
            from = [&last.key.sort[..], &[0]].concat();
            let deletions: Vec<Write> = rows.into_iter().map(|row| Write::delete(row.key, ERASURE_STAMP)).collect();
            records.put_many(deletions).await?;
        }
    }
    let found = records.scan_all(log::keys(id).into_iter().chain([DeadLetterList::empty(id).key()]).map(Range::one).collect()).await?;
    for row in found.into_iter().flatten() {
        records.delete(row.key).await?;
    }
    Ok(())
}
