//! Online backup of a database. Rows are read table by table, which is not a snapshot, so the journals are copied concurrently: from the
//! watermarks at the start until after the last of those rows is read. Opening the restored data projects these blocks again, as after a
//! crash, which yields the state at the time the last block was read.
//!
//! Invariant: anything that a row or block refers to is read after it, or is in a block. Names are read before users, and users after all
//! of their messages. Likewise, work that was pending is either still pending in the backup or has its events in a block.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::try_join;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::SlotId;
use schema::record::{BackupHold, Key, Mode, Table, Watermark};
use tokio::sync::mpsc::{Sender, channel};

use super::Cql;
use super::request_keys::logical;
use super::table_scan::TableScan;
use crate::clock::now_ms;
use crate::embedded::backup_stream::{self, Chunk};
use crate::{BackupSummary, Error, Expect, Journal, Range, Records, RecordsExt, Row, retry_bulk};

/// Chunks that are read but not yet written: 64 MB with the largest rows.
const CHUNKS_MAX: usize = 2;
/// Blocks per read of one slot.
const PAGE_BLOCKS: usize = 64;
const SLOTS_IN_FLIGHT_MAX: usize = 16;
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long each renewal suspends journal trimming.
const HOLD_MS: u64 = 120_000;

/// A scheduled message gets its job, is listed, is posted, leaves the list, and then loses its job. Reading the list, then the jobs and
/// then the last blocks therefore finds it posted, or listed with its job. If it is both, its cmid keeps it from being posted twice.
/// The other tables before the jobs also hold rows that would never finish without their job.
const PENDING_WORK: [Table; 8] = [
    Table::Erasures,
    Table::Exports,
    Table::Retention,
    Table::Reminders,
    Table::ScheduledMessages,
    Table::JobCursors,
    Table::JobIndexes,
    Table::Jobs,
];

/// Returns the tables to read while the journals are copied, and those to read afterwards, each in order. The first are projections, names
/// that refer to rows read later, and pending work.
fn read_order() -> (Vec<Table>, Vec<Table>) {
    let tables = Table::ALL.iter().copied().filter(|table| *table != Table::Watermarks && !PENDING_WORK.contains(table));
    let (mut first, last): (Vec<Table>, Vec<Table>) =
        tables.partition(|table| table.mode() != Mode::Conditional || matches!(table, Table::Usernames | Table::ChannelNames));
    first.extend(PENDING_WORK);
    (first, last)
}

impl Cql {
    /// Writes an online backup into `to`, an absent or empty directory. `slots` is the installation's slot count. An error leaves no files.
    pub async fn backup(&self, to: PathBuf, slots: u16) -> Result<BackupSummary, Error> {
        let Ok(_running) = self.backup_lock.try_lock() else {
            return Err(Error::Unusable("a backup is already running; wait for it to finish".into()));
        };
        let (chunks, receiver) = channel(CHUNKS_MAX);
        let writer = tokio::task::spawn_blocking(move || backup_stream::write(&to, receiver));
        let read = self.send_all(slots, &chunks).await;
        drop(chunks);
        let written =
            writer.await.unwrap_or_else(|_| Err(Error::Unusable("the backup is incomplete because of an internal error".into())))?;
        read.and_then(|()| written.ok_or_else(cancelled))
    }

    async fn send_all(&self, slots: u16, chunks: &Sender<Chunk>) -> Result<(), Error> {
        self.hold_trims().await?;
        let watermarks = self.watermarks(slots).await?;
        let mut heads = projected_blocks(&watermarks, slots);
        send(chunks, Chunk::Rows(watermarks)).await?;
        let (first_tables, last_tables) = read_order();
        let rows_done = AtomicBool::new(false);
        let rows = async {
            self.send_tables(&first_tables, chunks).await?;
            rows_done.store(true, Ordering::Release);
            Ok::<_, Error>(())
        };
        let journals = async {
            let mut ticks = tokio::time::interval(POLL_INTERVAL);
            loop {
                ticks.tick().await;
                let is_last = rows_done.load(Ordering::Acquire);
                let projected = if is_last { projected_blocks(&self.watermarks(slots).await?, slots) } else { Vec::new() };
                heads = self.send_blocks(std::mem::take(&mut heads), chunks).await?;
                if is_last {
                    // If an outage outlasts the hold, a journal can be trimmed to nothing, which looks like one without new blocks.
                    heads.sort_unstable_by_key(|(slot, _)| slot.0);
                    let is_whole = heads.iter().zip(&projected).all(|((_, copied), (_, projected))| copied >= projected);
                    return if is_whole { Ok(heads) } else { Err(trimmed()) };
                }
            }
        };
        let ((), heads) = tokio::select! {
            copied = try_join(rows, journals) => copied?,
            error = self.renew_hold() => return Err(error),
        };
        self.send_tables(&last_tables, chunks).await?;
        send(chunks, Chunk::End(heads)).await
    }

    /// Suspends trimming on all nodes. The hold expires instead of being released: another node may be backing up, and this one may crash.
    async fn hold_trims(&self) -> Result<(), Error> {
        let hold = BackupHold { until: now_ms() + HOLD_MS };
        retry_bulk(|| self.store(&hold, Expect::Any)).await.map(drop)
    }

    /// Runs beside the reads, so that the hold outlasts their retries.
    async fn renew_hold(&self) -> Error {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            if let Err(error) = self.hold_trims().await {
                return error;
            }
        }
    }

    async fn watermarks(&self, slots: u16) -> Result<Vec<Row>, Error> {
        let ranges: Vec<Range> = (0..slots).map(|slot| Range::all(Watermark::key_of(SlotId(slot)), 1)).collect();
        Ok(retry_bulk(|| self.scan_all(ranges.clone())).await?.into_iter().flatten().collect())
    }

    /// Sends the blocks after `heads` and returns the new heads.
    async fn send_blocks(&self, heads: Vec<(SlotId, u64)>, chunks: &Sender<Chunk>) -> Result<Vec<(SlotId, u64)>, Error> {
        let slots = stream::iter(heads).map(|(slot, head)| self.send_slot_blocks(slot, head, chunks));
        slots.buffer_unordered(SLOTS_IN_FLIGHT_MAX).try_collect().await
    }

    async fn send_slot_blocks(&self, slot: SlotId, mut head: u64, chunks: &Sender<Chunk>) -> Result<(SlotId, u64), Error> {
        loop {
            let blocks = retry_bulk(|| self.read(slot, head + 1, PAGE_BLOCKS)).await?;
            let Some(last) = blocks.last().map(|block| block.number) else { return Ok((slot, head)) };
            if blocks[0].number != head + 1 {
                return Err(trimmed());
            }
            head = last;
            send(chunks, Chunk::Blocks(slot, blocks)).await?;
        }
    }

    async fn send_tables(&self, tables: &[Table], chunks: &Sender<Chunk>) -> Result<(), Error> {
        for &table in tables {
            let mut scan = TableScan::new(self, table);
            while let Some(stored) = scan.next_page().await? {
                let rows = stored.into_iter().map(|row| Row { key: logical(row.key), ..row }).collect();
                send(chunks, Chunk::Rows(rows)).await?;
            }
        }
        Ok(())
    }
}

async fn send(chunks: &Sender<Chunk>, chunk: Chunk) -> Result<(), Error> {
    chunks.send(chunk).await.map_err(|_| cancelled())
}

/// Returns, for each slot in order, the last block that is certainly projected.
fn projected_blocks(watermarks: &[Row], slots: u16) -> Vec<(SlotId, u64)> {
    let stamp = |key: Key| watermarks.iter().find(|row| row.key == key).map_or(0, |row| row.stamp);
    (0..slots).map(SlotId).map(|slot| (slot, stamp(Watermark::key_of(slot)))).collect()
}

fn trimmed() -> Error {
    Error::Unusable("journals were trimmed before the backup could read them; retry when the database is under less load".into())
}

/// Reported only if the writer has no more specific error.
fn cancelled() -> Error {
    Error::Unusable("the backup was cancelled".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scheduled_messages_are_read_before_their_jobs_and_both_before_the_last_blocks() {
        let (first, last) = read_order();
        let position = |table| first.iter().position(|other| *other == table).unwrap();
        let order = [Table::History, Table::Erasures, Table::ScheduledMessages, Table::JobCursors, Table::JobIndexes, Table::Jobs];
        assert!(order.map(position).is_sorted());
        assert!(position(Table::Retention) < position(Table::JobIndexes));
        assert!(last.contains(&Table::Users));

        let mut read = [first, last, vec![Table::Watermarks]].concat();
        let mut all = Table::ALL.to_vec();
        read.sort_unstable();
        all.sort_unstable();
        assert_eq!(read, all, "every table is read once");
    }
}
