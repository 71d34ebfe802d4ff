//! Deletes inbox entries and outcomes a week at a time, once nothing reads that week any more.

use schema::record::{InboxRow, NOTIFY_WEEK_MS, NotifiedUser, NotifySweep, OutcomeRow, Record};
use schema::{RoomId, UserId};
use store::{Expect, Put, Range, RecordsExt, Write};

use super::tasks::Task;
use super::{Notifier, after};
use crate::now_ms;

/// Whole weeks kept besides the current one.
const WEEKS_KEPT: u64 = 4;
/// Lets writers that started before the week expired finish.
const GRACE_MS: u64 = 3600 * 1000;
const RUN_MS: u64 = 1_000;
const USERS_PER_STEP: usize = 50;
const ROWS_PER_PAGE: usize = 500;

pub fn oldest_week(now: u64) -> u64 {
    (now / NOTIFY_WEEK_MS).saturating_sub(WEEKS_KEPT)
}

impl Notifier {
    pub(super) async fn schedule_expiry(&self, week: u64) -> anyhow::Result<()> {
        if self.expiries.get(&week).is_none() {
            self.schedule((week + WEEKS_KEPT + 1) * NOTIFY_WEEK_MS + GRACE_MS, Task::Expire { week }).await?;
            self.expiries.insert(week, ());
        }
        Ok(())
    }

    /// Works briefly and schedules the rest, because push retries share the queue.
    pub(super) async fn expire(&self, week: u64) -> anyhow::Result<()> {
        let deadline = now_ms() + RUN_MS;
        while self.expire_page(week).await? {
            if now_ms() > deadline {
                return self.schedule(now_ms(), Task::Expire { week }).await;
            }
        }
        Ok(())
    }

    /// Returns whether to continue. Every node schedules the job; all but one stop when they lose a race for the cursor.
    async fn expire_page(&self, week: u64) -> Result<bool, store::Error> {
        let (records, start) = (self.host.records(), NotifySweep { week, ..NotifySweep::default() });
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
        for partition in [InboxRow::partition(user, week), OutcomeRow::key_of(user, week, RoomId::default(), 0, "")] {
            let mut range = Range::all(partition, ROWS_PER_PAGE);
            loop {
                let rows = self.host.records().scan(range.clone()).await?;
                let Some(last) = rows.last() else { break };
                range = range.from(after(&last.key.sort));
                let deletions = rows.into_iter().map(|row| Write::delete(row.key, row.stamp)).collect();
                self.host.records().put_many(deletions).await?;
            }
        }
        Ok(())
    }
}
