//! Reads one shard of an audit log, newest first.

use std::collections::VecDeque;

use schema::record::{AuditDay, AuditRow, Record};
use schema::rest::AuditEntry;
use store::{Range, Records, RecordsExt};

use crate::platform::shard::Shard;

const PAGE: usize = 50;

pub(super) struct ShardReader {
    shard: Shard,
    days: VecDeque<AuditDay>,
    /// The exclusive end of the days that are not listed yet; `None` if there are no more.
    days_end: Option<Vec<u8>>,
    /// The id of the last entry that was read from the store.
    cursor: String,
    pub entries: VecDeque<AuditEntry>,
}

impl ShardReader {
    /// Both bounds are exclusive, and empty for no bound.
    pub async fn open(records: &dyn Records, shard: Shard, days_end: Vec<u8>, cursor: String) -> Result<Self, store::Error> {
        let mut reader = Self { shard, days: VecDeque::new(), days_end: Some(days_end), cursor, entries: VecDeque::new() };
        reader.fill(records).await?;
        Ok(reader)
    }

    /// Leaves `entries` empty only at the end of the shard.
    pub async fn fill(&mut self, records: &dyn Records) -> Result<(), store::Error> {
        while self.entries.is_empty() {
            let Some(day) = self.current_day(records).await? else { break };
            let range = Range::all(self.shard.key(AuditRow::key_of(day, "")), PAGE).to(self.cursor.clone()).newest_first();
            self.entries = records.list::<AuditRow>(range).await?.into_iter().map(|(row, _)| row.entry).collect();
            if let Some(last) = self.entries.back() {
                self.cursor.clone_from(&last.id);
            }
            if self.entries.len() < PAGE {
                self.days.pop_front();
            }
        }
        Ok(())
    }

    async fn current_day(&mut self, records: &dyn Records) -> Result<Option<AuditDay>, store::Error> {
        if self.days.is_empty()
            && let Some(end) = self.days_end.take()
        {
            let range = Range::all(self.shard.key(AuditDay { scope: self.shard.scope, day: 0 }.key()), PAGE).to(end).newest_first();
            self.days = records.list::<AuditDay>(range).await?.into_iter().map(|(day, _)| day).collect();
            self.days_end = self.days.get(PAGE - 1).map(|last| last.day.to_be_bytes().to_vec());
        }
        Ok(self.days.front().copied())
    }
}
