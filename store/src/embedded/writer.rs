//! The single writer thread. It decides the queued operations in order, as a group. It writes the group's blocks to the journal log and
//! responds to those appends, and then commits everything else to the tables and responds to the rest. Later arrivals form the next group.
//! Plain writes join in small shares, so that a flood of projections delays no message.
//!
//! A failed write is never retried, because the disk's state is unknown. The process stops, and the next start recovers what is there.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;

use fjall::PersistMode;
use schema::record::{Record, StoredLevel, Table};

use super::commit::{Batch, Committed};
use super::disk::{Disk, SpaceStatus};
use super::journals::{Journals, State};
use super::memory::TableMemory;
use super::open::{FORMAT_COUNTER, Tables, format_of, storage_error};
use super::queue::{Job, Queue};
use super::replies::{self, Completion};
use super::rows::RowWriter;
use super::used_tables::UsedTables;
use super::{OnFatal, log};
use crate::clock::now_ms;
use crate::metrics::Metrics;
use crate::op::{Done, Op};
use crate::{Appended, Error, Put};

pub struct Writer {
    tables: Tables,
    journals: Arc<Journals>,
    rows: RowWriter,
    disk: Disk,
    memory: TableMemory,
    metrics: Metrics,
    group_bytes_max: usize,
    /// Jobs taken from the queue. Users wait for the urgent ones.
    urgent: VecDeque<Job>,
    plain: VecDeque<Job>,
    syncs: Vec<Job>,
    /// The groups that the oldest of `syncs` was left out of.
    sync_delays: u32,
    /// The results of the group's applied appends, which only wait for the log.
    logged: Vec<Completion>,
    /// The group's other results. Those of rejected appends are among them, because they may reveal a fence of the same group.
    others: Vec<Completion>,
}

/// The share of plain writes in a group, with or without urgent ones. It is small because later arrivals wait for the group.
const PLAIN_SHARE_BYTES: usize = 64 << 10;
/// The plain share grows with the urgent bytes: an event's rows are larger than the event, and projections must keep pace.
const PLAIN_PER_URGENT: usize = 2;
/// A sync is left out of this many consecutive groups with appends. The store process syncs after every row write, so most appends would
/// otherwise wait for the tables' fsync as well as the log's.
const SYNC_DELAYS_MAX: u32 = 3;

struct Group<'a> {
    journals: &'a mut State,
    batch: Batch,
    bytes: usize,
    space_status: SpaceStatus,
    now_ms: u64,
    has_watermark: bool,
}

impl Writer {
    pub fn new(
        tables: Tables,
        used_tables: Arc<UsedTables>,
        journals: Arc<Journals>,
        disk: Disk,
        metrics: Metrics,
        group_bytes_max: usize,
    ) -> Self {
        let rows = RowWriter::new(tables.records.clone(), used_tables);
        let group_bytes_max = group_bytes_max.min(log::GROUP_BYTES_MAX);
        let urgent = VecDeque::new();
        let plain = VecDeque::new();
        let logged = Vec::new();
        let others = Vec::new();
        let memory = TableMemory::new(tables.clone());
        Self {
            tables,
            journals,
            rows,
            disk,
            memory,
            metrics,
            group_bytes_max,
            urgent,
            plain,
            syncs: Vec::new(),
            sync_delays: 0,
            logged,
            others,
        }
    }

    /// Runs until the queue is closed and empty, or a write fails.
    pub fn run(mut self, queue: &Arc<Queue>, on_fatal: OnFatal) {
        let result = catch_unwind(AssertUnwindSafe(|| self.write_all(queue)));
        let reason = match result {
            Ok(Ok(())) => return,
            Ok(Err(error)) => format!("disk write failed, stopping the process: {error}; {}", self.disk.describe_free_space()),
            Err(_) => "internal error in the store writer, stopping the process".into(),
        };
        // This comes first, so that the process ends before any caller gets a response.
        on_fatal(reason);
        queue.abandon();
    }

    fn write_all(&mut self, queue: &Arc<Queue>) -> Result<(), Error> {
        let mut jobs = Vec::new();
        let journals = self.journals.clone();
        while queue.drain_into(&mut jobs, self.waiting_jobs() > 0) {
            for job in jobs.drain(..) {
                match &job.op {
                    Op::Sync => self.syncs.push(job),
                    op if op.is_plain() => self.plain.push_back(job),
                    _ => self.urgent.push_back(job),
                }
            }
            self.metrics.queue_ops.set(self.waiting_jobs() as f64);
            self.metrics.queue_bytes.set(queue.bytes() as f64);
            let now = Instant::now();
            let space_status = self.disk.status(now);
            self.write_group(&mut *journals.lock()?, space_status)?;
            replies::send(std::mem::take(&mut self.others));
            self.memory.check(now, space_status == SpaceStatus::Open)?;
        }
        self.tables.db.persist(PersistMode::SyncAll).map_err(|error| storage_error("the last fsync", error))
    }

    fn waiting_jobs(&self) -> usize {
        self.urgent.len() + self.plain.len() + self.syncs.len()
    }

    fn write_group(&mut self, journals: &mut State, space_status: SpaceStatus) -> Result<(), Error> {
        journals.is_uncommitted = true;
        let mut group = Group { journals, batch: Batch::new(&self.tables), bytes: 0, space_status, now_ms: now_ms(), has_watermark: false };
        self.logged.reserve(self.urgent.len());
        while group.bytes < self.group_bytes_max
            && let Some(job) = self.urgent.pop_front()
        {
            self.admit(&mut group, job);
        }
        let appends = self.logged.len();
        let urgent_bytes = group.bytes;
        if appends > 0 {
            self.write_log(group.journals)?;
        }
        let plain_bytes_max = PLAIN_SHARE_BYTES.max(urgent_bytes * PLAIN_PER_URGENT);
        while group.bytes - urgent_bytes < plain_bytes_max
            && let Some(job) = self.plain.pop_front()
        {
            self.admit(&mut group, job);
        }
        self.admit_syncs(&mut group, appends > 0);
        let Group { journals, mut batch, bytes, has_watermark, .. } = group;
        if has_watermark {
            journals.checkpoint(&mut batch);
        }
        if self.commit(journals, batch)? != Committed::Nothing || appends > 0 {
            self.disk.record_write(bytes);
            self.metrics.group_ops.record((appends + self.others.len()) as f64);
            self.metrics.group_bytes.record(bytes as f64);
        }
        journals.is_uncommitted = false;
        if space_status == SpaceStatus::Open {
            self.disk.record_write(journals.limit_log(appends, urgent_bytes)?);
        }
        if space_status == SpaceStatus::Closed { Ok(()) } else { journals.release_log() }
    }

    fn write_log(&mut self, journals: &mut State) -> Result<(), Error> {
        let started = Instant::now();
        self.disk.record_write(journals.write_log()?);
        self.metrics.fsync_seconds.record(started.elapsed());
        self.metrics.appends.increment(self.logged.len() as u64);
        replies::send(std::mem::take(&mut self.logged));
        Ok(())
    }

    fn commit(&mut self, journals: &mut State, batch: Batch) -> Result<Committed, Error> {
        let started = batch.needs_sync.then(Instant::now);
        let committed = journals.commit(batch)?;
        if let (Committed::Synced, Some(started)) = (committed, started) {
            self.metrics.fsync_seconds.record(started.elapsed());
        }
        if committed != Committed::Nothing {
            self.metrics.rows.increment(self.rows.finish_batch());
        }
        Ok(committed)
    }

    fn admit_syncs(&mut self, group: &mut Group<'_>, has_appends: bool) {
        if has_appends && !group.batch.needs_sync && self.sync_delays < SYNC_DELAYS_MAX {
            self.sync_delays += u32::from(!self.syncs.is_empty());
            return;
        }
        self.sync_delays = 0;
        for job in std::mem::take(&mut self.syncs) {
            self.admit(group, job);
        }
    }

    fn admit(&mut self, group: &mut Group<'_>, job: Job) {
        group.bytes += job.op.bytes();
        let result = self.decide(group, job.op);
        let completions = if matches!(result, Ok(Done::Appended(Appended::Applied))) { &mut self.logged } else { &mut self.others };
        completions.push((job.reply, result));
    }

    fn decide(&mut self, group: &mut Group<'_>, op: Op) -> Result<Done, Error> {
        let required_status = if op.adds_content() { SpaceStatus::Open } else { SpaceStatus::Finishing };
        if group.space_status > required_status && op != Op::Sync {
            return Err(self.disk.refusal());
        }
        group.has_watermark |= match &op {
            Op::PutMax { key, .. } => key.table == Table::Watermarks,
            Op::PutMany(writes) => writes.iter().any(|write| write.key.table == Table::Watermarks),
            _ => false,
        };
        let Group { journals, batch, now_ms, .. } = group;
        let rows = &mut self.rows;
        match op {
            Op::Fence { slot, epoch } => Ok(Done::Fenced(journals.fence(batch, slot, epoch))),
            Op::Append(append) => {
                let appended = journals.append(&append, *now_ms);
                if appended != Appended::Applied {
                    self.metrics.appends_refused.increment(1);
                }
                Ok(Done::Appended(appended))
            }
            Op::Trim { slot, upto } => {
                journals.trim(batch, slot, upto, *now_ms);
                Ok(Done::Written)
            }
            Op::Put { key, value, expect } => {
                let put = rows.put(batch, &key, &value, expect)?;
                if matches!(put, Put::Done { .. })
                    && key.table == StoredLevel::TABLE
                    && key == StoredLevel::key_of()
                    && let Ok(StoredLevel { level }) = StoredLevel::decode_row(&value)
                {
                    self.tables.set_counter(&mut batch.rows, FORMAT_COUNTER, format_of(level));
                }
                Ok(Done::Put(put))
            }
            Op::PutMany(writes) => writes.iter().try_for_each(|write| rows.put_stamped(batch, write)).map(|()| Done::Written),
            Op::PutMax { key, value, stamp } => rows.put_max(batch, &key, &value, stamp).map(|()| Done::Written),
            Op::Delete(key) => rows.delete(batch, &key).map(|()| Done::Written),
            Op::Sync => {
                batch.needs_sync = true;
                Ok(Done::Written)
            }
        }
    }
}
