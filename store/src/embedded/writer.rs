//! The single writer thread. It decides the queued operations in order, commits them as one batch with one fsync, and then responds. Later
//! arrivals form the next group. Plain writes join in small shares, so that a flood of projections delays no message.
//!
//! A failed commit is never retried, because the disk's state is unknown. The process stops, and the next start recovers what is there.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;

use fjall::{OwnedWriteBatch, PersistMode, Slice};
use schema::SlotId;
use schema::record::Key;

use super::OnFatal;
use super::disk::{Disk, SpaceStatus};
use super::layout::{self, StoredHead};
use super::mark::Mark;
use super::open::{Opened, Tables, storage_error};
use super::queue::{Job, Queue};
use super::replies::{self, Completion};
use crate::cell::{self, Cell};
use crate::clock::now_ms;
use crate::ledger::Ledger;
use crate::metrics::Metrics;
use crate::op::{Done, Op};
use crate::{Append, Appended, Error, Expect, Fenced, Put, Write};

pub struct Writer {
    tables: Tables,
    ledgers: BTreeMap<SlotId, Ledger>,
    group: u64,
    mark: Mark,
    disk: Disk,
    metrics: Metrics,
    group_bytes_max: usize,
    /// Rows were committed without an fsync since the last one.
    is_dirty: bool,
    /// Jobs taken from the queue. Users wait for the urgent ones.
    urgent: VecDeque<Job>,
    plain: VecDeque<Job>,
    /// The results of the group that is being written.
    completions: Vec<Completion>,
}

/// The share of plain writes in a group, with or without urgent ones. It is small because later arrivals wait for the group.
const PLAIN_SHARE_BYTES: usize = 64 << 10;
/// The plain share grows with the urgent bytes: an event's rows are larger than the event, and projections must keep pace.
const PLAIN_PER_URGENT: usize = 2;

/// The contents of one commit.
struct Group {
    batch: OwnedWriteBatch,
    /// Rows written by this group, which are not yet visible in the tables.
    rows: HashMap<Slice, Option<Cell>>,
    bytes: usize,
    rows_written: u64,
    needs_sync: bool,
    space_status: SpaceStatus,
    now_ms: u64,
}

impl Writer {
    pub fn new(opened: Opened, disk: Disk, metrics: Metrics, group_bytes_max: usize) -> Self {
        let Opened { tables, ledgers, group, mark, .. } = opened;
        let (urgent, plain, completions) = (VecDeque::new(), VecDeque::new(), Vec::new());
        Self { tables, ledgers, group, mark, disk, metrics, group_bytes_max, is_dirty: false, urgent, plain, completions }
    }

    /// Runs until the queue is closed and empty, or a commit fails.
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
        while queue.drain_into(&mut jobs, !(self.urgent.is_empty() && self.plain.is_empty())) {
            for job in jobs.drain(..) {
                if job.op.is_plain() { self.plain.push_back(job) } else { self.urgent.push_back(job) }
            }
            self.metrics.queue_ops.set((self.urgent.len() + self.plain.len()) as f64);
            self.metrics.queue_bytes.set(queue.bytes() as f64);
            self.write_group()?;
        }
        self.tables.db.persist(PersistMode::SyncAll).map_err(|error| storage_error("the last fsync", error))
    }

    fn write_group(&mut self) -> Result<(), Error> {
        let mut group = Group {
            batch: self.tables.db.batch(),
            rows: HashMap::new(),
            bytes: 0,
            rows_written: 0,
            needs_sync: false,
            space_status: self.disk.status(Instant::now()),
            now_ms: now_ms(),
        };
        while group.bytes < self.group_bytes_max
            && let Some(job) = self.urgent.pop_front()
        {
            self.admit(&mut group, job);
        }
        let urgent_bytes = group.bytes;
        let plain_bytes_max = PLAIN_SHARE_BYTES.max(urgent_bytes * PLAIN_PER_URGENT);
        while group.bytes - urgent_bytes < plain_bytes_max
            && let Some(job) = self.plain.pop_front()
        {
            self.admit(&mut group, job);
        }
        self.commit(group)?;
        replies::send(std::mem::take(&mut self.completions));
        Ok(())
    }

    fn admit(&mut self, group: &mut Group, job: Job) {
        group.bytes += job.op.bytes();
        let result = self.decide(group, job.op);
        self.completions.push((job.reply, result));
    }

    fn commit(&mut self, mut group: Group) -> Result<(), Error> {
        let sync = group.needs_sync && (self.is_dirty || !group.batch.is_empty());
        if group.batch.is_empty() && !sync {
            return Ok(());
        }
        if sync {
            self.group += 1;
            let key = layout::counter_key("group");
            let value = layout::encode_number(&key, self.group);
            group.batch.insert(&self.tables.journal, key, value);
        }
        let started = Instant::now();
        let mode = if sync { PersistMode::SyncData } else { PersistMode::Buffer };
        group.batch.durability(Some(mode)).commit().map_err(|error| storage_error("committing a batch", error))?;
        if sync {
            self.metrics.fsync_seconds.record(started.elapsed());
            self.mark.set(self.group).map_err(|error| Error::Unusable(format!("recording a committed batch: {error}")))?;
        }
        self.is_dirty = !sync;
        self.disk.record_write(group.bytes);
        self.metrics.rows.increment(group.rows_written);
        self.metrics.group_ops.record(self.completions.len() as f64);
        self.metrics.group_bytes.record(group.bytes as f64);
        Ok(())
    }

    fn decide(&mut self, group: &mut Group, op: Op) -> Result<Done, Error> {
        let required_status = match op {
            Op::Append(_) | Op::Put { .. } => SpaceStatus::Open,
            _ => SpaceStatus::Finishing,
        };
        if group.space_status > required_status && op != Op::Sync {
            return Err(self.disk.refusal());
        }
        match op {
            Op::Fence { slot, epoch } => Ok(Done::Fenced(self.fence(group, slot, epoch))),
            Op::Append(append) => Ok(Done::Appended(self.append(group, &append))),
            Op::Trim { slot, upto } => {
                self.trim(group, slot, upto);
                Ok(Done::Written)
            }
            Op::Put { key, value, expect } => self.put(group, &key, &value, expect).map(Done::Put),
            Op::PutMany(writes) => writes.iter().try_for_each(|write| self.put_stamped(group, write)).map(|()| Done::Written),
            Op::PutMax { key, value, stamp } => self.put_max(group, &key, &value, stamp).map(|()| Done::Written),
            Op::Delete(key) => self.delete(group, &key).map(|()| Done::Written),
            Op::Sync => {
                group.needs_sync = true;
                Ok(Done::Written)
            }
        }
    }

    fn fence(&mut self, group: &mut Group, slot: SlotId, epoch: u64) -> Fenced {
        let ledger = self.ledgers.entry(slot).or_default();
        let before = ledger.epoch();
        let fenced = ledger.fence(epoch);
        if ledger.epoch() != before {
            write_head(&self.tables, group, slot, ledger);
        }
        fenced
    }

    fn append(&mut self, group: &mut Group, append: &Append) -> Appended {
        let entry = match self.ledgers.entry(append.slot).or_default().append(append, group.now_ms) {
            Ok(entry) => entry,
            Err(moved) => {
                self.metrics.appends_refused.increment(1);
                return moved;
            }
        };
        let key = layout::block_key(append.slot, entry.number);
        let value = layout::encode_block(&key, append.epoch, append.batch, &append.block);
        group.batch.insert(&self.tables.journal, key, value);
        if let Some(segment) = entry.opens {
            let key = layout::segment_key(append.slot, segment.first);
            group.batch.insert(&self.tables.journal, key, layout::encode_number(&key, segment.opened_at));
        }
        group.needs_sync = true;
        self.metrics.appends.increment(1);
        Appended::Applied
    }

    fn trim(&mut self, group: &mut Group, slot: SlotId, upto: u64) {
        let Some(ledger) = self.ledgers.get_mut(&slot) else { return };
        let Some(trimmed) = ledger.trim(upto, group.now_ms) else { return };
        for first in trimmed.segments {
            group.batch.remove(&self.tables.journal, layout::segment_key(slot, first));
        }
        for number in trimmed.blocks {
            group.batch.remove(&self.tables.journal, layout::block_key(slot, number));
        }
        write_head(&self.tables, group, slot, ledger);
    }

    fn put(&self, group: &mut Group, key: &Key, value: &[u8], expect: Expect) -> Result<Put, Error> {
        let key = Slice::from(layout::record_key(key));
        let current = self.current(group, &key)?;
        let put = cell::conditional(current.as_ref(), expect);
        if let Put::Done { version } = put {
            self.store(group, key, version, Some(value));
            group.needs_sync = true;
        }
        Ok(put)
    }

    fn put_stamped(&self, group: &mut Group, write: &Write) -> Result<(), Error> {
        let key = Slice::from(layout::record_key(&write.key));
        let current = self.current(group, &key)?;
        if cell::stamped_wins(current.as_ref(), write.stamp, write.value.is_none()) {
            self.store(group, key, write.stamp, write.value.as_deref());
        }
        Ok(())
    }

    fn put_max(&self, group: &mut Group, key: &Key, value: &[u8], stamp: u64) -> Result<(), Error> {
        let key = Slice::from(layout::record_key(key));
        if cell::max_wins(self.current(group, &key)?.as_ref(), stamp) {
            self.store(group, key, stamp, Some(value));
        }
        Ok(())
    }

    fn delete(&self, group: &mut Group, key: &Key) -> Result<(), Error> {
        let key = Slice::from(layout::record_key(key));
        if self.current(group, &key)?.is_some() {
            group.batch.remove(&self.tables.records, key.clone());
            group.rows.insert(key, None);
            group.rows_written += 1;
            group.needs_sync = true;
        }
        Ok(())
    }

    fn current(&self, group: &Group, key: &[u8]) -> Result<Option<Cell>, Error> {
        if let Some(cell) = group.rows.get(key) {
            return Ok(cell.clone());
        }
        let value = self.tables.records.get(key).map_err(|error| storage_error(&layout::record_name(key), error))?;
        value.map(|value| layout::decode_cell(key, &value)).transpose()
    }

    fn store(&self, group: &mut Group, key: Slice, stamp: u64, value: Option<&[u8]>) {
        group.batch.insert(&self.tables.records, key.clone(), layout::encode_cell(&key, stamp, value));
        group.rows_written += 1;
        // The write modes compare only stamps and the presence of a value, so the bytes are not needed.
        group.rows.insert(key, Some(Cell { stamp, value: value.map(|_| bytes::Bytes::new()) }));
    }
}

fn write_head(tables: &Tables, group: &mut Group, slot: SlotId, ledger: &Ledger) {
    let key = layout::slot_key(slot);
    let head = StoredHead { epoch: ledger.epoch(), head: ledger.head(), last_batch: ledger.last_batch() };
    group.batch.insert(&tables.journal, key, layout::encode_head(&key, &head));
    group.needs_sync = true;
}
