//! A backup of the database while nodes write to it. Its rows are read table by table, which is no moment of anything; so the journals are
//! read beside them, from where the rows were when it began until after the last one was read. Whoever opens the restored data carries
//! those blocks into the rows again, as after a crash, and has the moment at which the last block was read.
//!
//! Invariant: whatever a row or a block names is read after it, or is in a block: names before people, people after all that they said.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::SlotId;
use schema::cql::table_name;
use schema::record::{BackupHold, Key, Mode, Table, Watermark};
use scylla::response::{PagingState, PagingStateResponse};
use scylla::statement::prepared::PreparedStatement;
use tokio::sync::mpsc::{Sender, channel};

use super::Cql;
use super::records::row;
use super::reply::sentence;
use crate::clock::now_ms;
use crate::embedded::draft::{self, Piece};
use crate::{BackupSummary, Error, Expect, Journal, Range, Records, RecordsExt, Row, insist};

/// Rows of one page; the largest have 64 KiB.
const PAGE_ROWS: i32 = 500;
/// Read and not written yet: 64 MB of the largest rows.
const PIECES_MAX: usize = 2;
/// Blocks of one slot that are read at once.
const BLOCKS: usize = 64;
const SLOTS_AT_ONCE: usize = 16;
/// Between two looks at the journals.
const EVERY: Duration = Duration::from_secs(2);
/// For so long after each look nothing of them is dropped.
const HELD_MS: u64 = 120_000;

/// Read while the journals are followed: what follows from them, and whatever stands for somebody or something that comes later.
fn goes_first(table: Table) -> bool {
    table.mode() != Mode::Conditional || matches!(table, Table::Usernames | Table::ChannelNames)
}

impl Cql {
    /// Writes everything into `to`, a folder that is absent or empty, while everything goes on. `slots`: of the installation.
    /// Errors: one sentence; then nothing is left there.
    pub async fn backup(&self, to: PathBuf, slots: u16) -> Result<BackupSummary, Error> {
        let Ok(_running) = self.backups.try_lock() else {
            return Err(Error::Unusable("a backup is already running; wait for it to finish".into()));
        };
        let (pieces, taken) = channel(PIECES_MAX);
        let writer = tokio::task::spawn_blocking(move || draft::write(&to, taken));
        let read = self.send_all(slots, &pieces).await;
        drop(pieces);
        let written =
            writer.await.unwrap_or_else(|_| Err(Error::Unusable("the backup is incomplete because of an internal error".into())))?;
        read.and_then(|()| written.ok_or_else(gone))
    }

    async fn send_all(&self, slots: u16, pieces: &Sender<Piece>) -> Result<(), Error> {
        self.hold().await?;
        let mut heads = self.watermarks(slots, pieces).await?;
        let is_read = AtomicBool::new(false);
        let rows = async {
            self.send_tables(goes_first, pieces).await?;
            is_read.store(true, Ordering::Release);
            Ok::<_, Error>(())
        };
        let journals = async {
            let mut looks = tokio::time::interval(EVERY);
            loop {
                looks.tick().await;
                let is_last = is_read.load(Ordering::Acquire);
                self.hold().await?;
                heads = self.follow(std::mem::take(&mut heads), pieces).await?;
                if is_last {
                    return Ok(heads);
                }
            }
        };
        let ((), heads) = tokio::try_join!(rows, journals)?;
        self.send_tables(|table| !goes_first(table), pieces).await?;
        send(pieces, Piece::End(heads)).await
    }

    /// Nobody drops a part of the journals for a while. It ends by itself: another node may make a backup too, and this one may die.
    async fn hold(&self) -> Result<(), Error> {
        let hold = BackupHold { until: now_ms() + HELD_MS };
        insist(|| self.store(&hold, Expect::Any)).await.map(drop)
    }

    /// Up to where each slot's journal is in the rows for certain.
    async fn watermarks(&self, slots: u16, pieces: &Sender<Piece>) -> Result<Vec<(SlotId, u64)>, Error> {
        let ranges: Vec<Range> = (0..slots).map(|slot| Range::all(Watermark::key_of(SlotId(slot)), 1)).collect();
        let rows: Vec<Row> = insist(|| self.scan_all(ranges.clone())).await?.into_iter().flatten().collect();
        let at = |slot: u16| rows.iter().find(|row| row.key == Watermark::key_of(SlotId(slot))).map_or(0, |row| row.stamp);
        let heads = (0..slots).map(|slot| (SlotId(slot), at(slot))).collect();
        send(pieces, Piece::Rows(rows)).await?;
        Ok(heads)
    }

    /// What came after these blocks, and the last ones by now.
    async fn follow(&self, heads: Vec<(SlotId, u64)>, pieces: &Sender<Piece>) -> Result<Vec<(SlotId, u64)>, Error> {
        let slots = stream::iter(heads).map(|(slot, head)| self.follow_slot(slot, head, pieces));
        slots.buffer_unordered(SLOTS_AT_ONCE).try_collect().await
    }

    async fn follow_slot(&self, slot: SlotId, mut head: u64, pieces: &Sender<Piece>) -> Result<(SlotId, u64), Error> {
        loop {
            let blocks = insist(|| self.read(slot, head + 1, BLOCKS)).await?;
            let Some(last) = blocks.last().map(|block| block.number) else { return Ok((slot, head)) };
            if blocks[0].number != head + 1 {
                let why = "journals were trimmed before the backup could read them; retry when the database is under less load";
                return Err(Error::Unusable(why.into()));
            }
            head = last;
            send(pieces, Piece::Blocks(slot, blocks)).await?;
        }
    }

    async fn send_tables(&self, which: fn(Table) -> bool, pieces: &Sender<Piece>) -> Result<(), Error> {
        for table in Table::ALL.iter().copied().filter(|table| which(*table) && *table != Table::Watermarks) {
            let statement = self.whole_table(table).await?;
            let mut at = PagingState::start();
            loop {
                let (rows, next) = insist(|| self.page(&statement, table, at.clone())).await?;
                send(pieces, Piece::Rows(rows)).await?;
                match next.into_paging_control_flow() {
                    ControlFlow::Continue(next) => at = next,
                    ControlFlow::Break(()) => break,
                }
            }
        }
        Ok(())
    }

    /// Made when it is needed: nobody else asks for more than a partition.
    async fn whole_table(&self, table: Table) -> Result<PreparedStatement, Error> {
        let stamp = if table.mode() == Mode::Conditional { "version" } else { "WRITETIME(value)" };
        let text = format!("SELECT partition_key, sort_key, value, {stamp} FROM {}", self.config.table(&table_name(table)));
        let mut statement = self.session.prepare(text).await.map_err(|error| Error::Unknown(sentence(&error)))?;
        statement.set_page_size(PAGE_ROWS.min(self.statements.paging.rows as i32));
        statement.set_is_idempotent(true);
        Ok(statement)
    }

    async fn page(&self, statement: &PreparedStatement, table: Table, at: PagingState) -> Result<(Vec<Row>, PagingStateResponse), Error> {
        self.metrics.reads.increment(1);
        let (result, next) = self.session.execute_single_page(statement, (), at).await.map_err(|error| self.failed(error))?;
        let found: Vec<(Bytes, Bytes, Option<Bytes>, Option<i64>)> = super::send::rows(result)?;
        let of = |partition, sort| super::request_keys::logical(Key { table, partition, sort });
        let rows = found.into_iter().filter_map(|(partition, sort, value, stamp)| row(of(partition, sort), (value, stamp)));
        Ok((rows.collect(), next))
    }
}

async fn send(pieces: &Sender<Piece>, piece: Piece) -> Result<(), Error> {
    pieces.send(piece).await.map_err(|_| gone())
}

/// Told only where the writer has no better word.
fn gone() -> Error {
    Error::Unusable("the backup was cancelled".into())
}
