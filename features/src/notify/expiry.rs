//! Deletes inbox entries and outcomes a week at a time, once nothing reads that week any more.
//!
//! A sharded index lists each week's users, and each shard is expired by jobs of its own.

use std::time::Duration;

use schema::record::{InboxRow, NOTIFY_WEEK_MS, NotifiedUser, NotifyExpiryRow, NotifySweep, OutcomeRow, Record, ReplyRunRow};
use schema::{RoomId, UserId};
use store::{Expect, Put, Range, RecordsExt, Write};
use tokio::time::Instant;

use super::tasks::Task;
use super::{Notifier, after};
use crate::now_ms;
use crate::platform::rows;

/// Whole weeks kept besides the current one.
const WEEKS_RETAINED: u64 = 4;
/// Lets writers that started before the week expired finish.
const GRACE_MS: u64 = 3600 * 1000;
/// Every node schedules a week's expiry, at a random time within this period, so that later runs find the shards empty.
const STAGGER_MS: u64 = 12 * 3600 * 1000;
/// An index row is written again after this long, in case a power cut has lost it.
pub(crate) const REINDEX_AFTER: Duration = Duration::from_secs(3600);
const SHARDS_PER_STEP: u16 = 64;
const RUN_MS: u64 = 1_000;
const USERS_PER_STEP: usize = 50;

pub(crate) fn oldest_week(now: u64) -> u64 {
    (now / NOTIFY_WEEK_MS).saturating_sub(WEEKS_RETAINED)
}

impl Notifier {
    /// Makes the users' rows of the week expire. It must precede their writes.
    pub(super) async fn index_for_expiry(&self, week: u64, users: &[UserId]) -> anyhow::Result<()> {
        let users: Vec<UserId> = users.iter().copied().filter(|user| self.indexed.get(&(week, *user)).is_none()).collect();
        if users.is_empty() {
            return Ok(());
        }
        if self.expiries.get(&week).is_none() {
            let due = (week + WEEKS_RETAINED + 1) * NOTIFY_WEEK_MS + GRACE_MS + rand::random_range(0..STAGGER_MS);
            self.schedule(due, Task::ExpireShards { week, first: 0 }).await?;
            self.expiries.insert(week, ());
        }
        let writes: Vec<Write> = users.iter().map(|&user| Write::put(&NotifyExpiryRow { week, user }, 1)).collect();
        self.host.records().put_many(writes).await?;
        for user in users {
            self.indexed.insert((week, user), (), Instant::now());
        }
        Ok(())
    }

    /// Schedules a job for each shard that has rows. Works briefly and schedules the rest.
    pub(super) async fn schedule_shards(&self, week: u64, first: u16) -> anyhow::Result<()> {
        let deadline = now_ms() + RUN_MS;
        for first in (first..NotifyExpiryRow::SHARDS).step_by(SHARDS_PER_STEP.into()) {
            if now_ms() > deadline {
                return self.schedule(0, Task::ExpireShards { week, first }).await;
            }
            let shards = first..NotifyExpiryRow::SHARDS.min(first + SHARDS_PER_STEP);
            let ranges: Vec<Range> = shards.clone().map(|shard| Range::all(NotifyExpiryRow::partition(week, shard), 1)).collect();
            let found = self.host.records().scan_all(ranges).await?;
            for (shard, rows) in shards.zip(found) {
                if !rows.is_empty() {
                    self.schedule(0, Task::ExpireShard { week, shard, after: None }).await?;
                }
            }
        }
        Ok(())
    }

    /// Expires a few users and schedules the rest, because push retries share the queue.
    pub(super) async fn expire_shard(&self, week: u64, shard: u16, last: Option<UserId>) -> anyhow::Result<()> {
        let records = self.host.records();
        let from = last.map(|user| after(user.as_bytes())).unwrap_or_default();
        let rows = records.list::<NotifyExpiryRow>(Range::all(NotifyExpiryRow::partition(week, shard), USERS_PER_STEP).from(from)).await?;
        for (row, stamp) in &rows {
            self.delete_week(row.user, week).await?;
            records.put_many(vec![Write::delete(row.key(), *stamp)]).await?;
        }
        match rows.get(USERS_PER_STEP - 1) {
            Some((row, _)) => self.schedule(0, Task::ExpireShard { week, shard, after: Some(row.user) }).await,
            None => Ok(()),
        }
    }

    /// Expires the index of earlier releases. Works briefly and schedules the rest, because push retries share the queue.
    pub(super) async fn expire(&self, week: u64) -> anyhow::Result<()> {
        let deadline = now_ms() + RUN_MS;
        while self.expire_page(week).await? {
            if now_ms() > deadline {
                return self.schedule(0, Task::Expire { week }).await;
            }
        }
        Ok(())
    }

    /// Returns whether to continue. Every node schedules the job; all but one stop when they lose a race for the cursor.
    async fn expire_page(&self, week: u64) -> Result<bool, store::Error> {
        let records = self.host.records();
        let start = NotifySweep { week, ..NotifySweep::default() };
        let (sweep, version) = records.fetch::<NotifySweep>(start.key()).await?.unzip();
        let NotifySweep { shard, from, .. } = sweep.unwrap_or(start);
        if shard >= NotifiedUser::SHARDS {
            return Ok(false);
        }
        let rows = records.list::<NotifiedUser>(Range::all(NotifiedUser::partition(week, shard), USERS_PER_STEP).from(from)).await?;
        for (row, stamp) in &rows {
            self.delete_week(row.user, week).await?;
            records.put_many(vec![Write::delete(row.key(), *stamp)]).await?;
        }
        let next = match rows.get(USERS_PER_STEP - 1) {
            Some((last, _)) => NotifySweep { week, shard, from: after(last.user.as_bytes()) },
            None => NotifySweep { week, shard: shard + 1, ..NotifySweep::default() },
        };
        Ok(matches!(records.store(&next, version.map_or(Expect::Absent, Expect::Version)).await?, Put::Done { .. }))
    }

    pub(super) async fn delete_week(&self, user: UserId, week: u64) -> Result<(), store::Error> {
        let outcomes = OutcomeRow::key_of(user, week, RoomId::default(), 0, "");
        for partition in [InboxRow::partition(user, week), ReplyRunRow::partition(user, week), outcomes] {
            rows::delete_stamped(self.host.records(), partition).await?;
        }
        Ok(())
    }
}
