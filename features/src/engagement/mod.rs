//! Daily counts of active users, messages and shared files.
//!
//! Each node counts its own commits in memory and stores its totals periodically, so a post costs no store call.

mod active;
mod days;
mod sketch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metrics::{Counter, counter};
use schema::error::RequestError;
use schema::id::is_canary_id;
use schema::record::{EngagementRow, Record};
use schema::rest::{EngagementDay, EngagementSummary};
use schema::{Event, EventBody, SlotId};
use store::locks::NodeMutex;
use store::{Range, RecordsExt, Write};
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;

use crate::platform::host::{BatchListener, CommitListener};
use crate::{Host, now_ms};

pub use active::ActiveUserTracker;

const DAY_MS: u64 = 86_400_000;
const DAYS: u32 = 30;
const SAVE_EVERY: Duration = Duration::from_secs(10);
const PROCESSES_PER_DAY_MAX: usize = 5_000;

pub struct Engagement {
    host: Host,
    users: ActiveUserTracker,
    process: u64,
    /// Each day's totals, and how many of its messages are stored.
    days: NodeMutex<BTreeMap<u32, (EngagementRow, u64)>>,
    /// Notified when a day gets unsaved messages.
    changed: Notify,
    messages: Counter,
    media: Counter,
}

impl Engagement {
    /// Counts the commits from now on.
    pub fn new(host: Host, users: ActiveUserTracker) -> Arc<Self> {
        let engagement = Arc::new(Self {
            host,
            users,
            process: Uuid::new_v4().as_u64_pair().0,
            days: NodeMutex::default(),
            changed: Notify::new(),
            messages: counter!(description: "Messages posted, without imported and canary messages.", "hubbub_engagement_messages_total"),
            media: counter!(description: "Files attached to posted messages.", "hubbub_engagement_media_total"),
        });
        engagement.host.listen_batched(Arc::<Self>::downgrade(&engagement));
        engagement
    }

    pub async fn run(self: Arc<Self>) {
        loop {
            if self.unsaved().is_empty() {
                self.changed.notified().await;
            }
            tokio::time::sleep(SAVE_EVERY).await;
            self.save().await;
        }
    }

    fn unsaved(&self) -> Vec<EngagementRow> {
        self.days.lock().values().filter(|(row, saved)| row.messages > *saved).map(|(row, _)| *row).collect()
    }

    /// Stores the totals that have changed.
    pub async fn save(&self) {
        self.host.drain_commits();
        let changed = self.unsaved();
        if changed.is_empty() {
            return;
        }
        let writes: Vec<Write> = changed.iter().map(|row| Write::put(row, row.messages)).collect();
        if let Err(error) = self.host.records().put_many(writes).await {
            tracing::warn!(%error, "failed to save engagement counts; will retry");
            return;
        }
        let mut days = self.days.lock();
        for row in changed {
            days.entry(row.day).and_modify(|(_, saved)| *saved = row.messages);
        }
        days.retain(|day, _| day + DAYS > today());
    }

    pub async fn summary(&self) -> Result<EngagementSummary, RequestError> {
        self.save().await;
        let active = self.users.counts().await?;
        let today = today();
        let mut days = Vec::new();
        for day in today.saturating_sub(DAYS - 1)..=today {
            let partition = EngagementRow { day, ..EngagementRow::default() }.key();
            let rows = self.host.records().list::<EngagementRow>(Range::all(partition, PROCESSES_PER_DAY_MAX)).await?;
            days.push(EngagementDay {
                at: u64::from(day) * DAY_MS,
                active_users: active.days.get(&day).copied().unwrap_or(0),
                messages: rows.iter().map(|(row, _)| row.messages).sum(),
                media: rows.iter().map(|(row, _)| row.media).sum(),
            });
        }
        Ok(EngagementSummary { days, active_week: active.week, active_month: active.month })
    }
}

impl BatchListener for Engagement {
    fn committed(&self, _: Instant, events: &[(SlotId, Arc<Event>)]) {
        self.count(events.iter().map(|(_, event)| &**event));
    }
}

/// Released, for programs that pass commits on themselves.
impl CommitListener for Engagement {
    fn committed(&self, _: SlotId, events: &[Arc<Event>]) {
        self.count(events.iter().map(|event| &**event));
    }

    fn opened(&self, _: SlotId) {}
}

impl Engagement {
    fn count<'a>(&self, events: impl Iterator<Item = &'a Event>) {
        let mut messages = 0;
        let mut media = 0;
        for event in events {
            if let EventBody::Message(message) = &event.body
                && message.origin.is_none()
                && !is_canary_id(event.user.0)
            {
                messages += 1;
                media += message.attachments.len() as u64;
            }
        }
        if messages > 0 {
            self.messages.increment(messages);
            self.media.increment(media);
            let day = today();
            let mut days = self.days.lock();
            let (row, _) = days.entry(day).or_insert((EngagementRow { day, process: self.process, messages: 0, media: 0 }, 0));
            row.messages += messages;
            row.media += media;
            self.changed.notify_one();
        }
    }
}

fn today() -> u32 {
    (now_ms() / DAY_MS) as u32
}
