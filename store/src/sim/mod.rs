//! A deterministic in-memory store for tests: `SimCore` behind `Journal` and `Records`, with injected faults. Clones share one store.

mod core;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::SlotId;
use schema::record::{Key, Table};
use tokio::sync::{oneshot, watch};

pub use self::core::{Fault, Outcome, SimCore, Ticket};
use crate::op::{Done, Op};
use crate::{Append, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};

type Faults = Box<dyn FnMut(&Op) -> Fault + Send>;

#[derive(Clone)]
pub struct SimStore {
    inner: Arc<Mutex<Inner>>,
    /// Reads wait while it is true.
    stalled: watch::Sender<bool>,
    /// Scans of this table wait.
    stalled_table: watch::Sender<Option<Table>>,
}

struct Inner {
    core: SimCore,
    faults: Faults,
    waiting: HashMap<Ticket, oneshot::Sender<Done>>,
    failing_reads: usize,
    scans: HashMap<Table, usize>,
    gets: HashMap<Table, usize>,
}

impl Default for SimStore {
    fn default() -> Self {
        Self::new(|_| Fault::None)
    }
}

impl SimStore {
    /// `faults` is called once for every write, in order.
    pub fn new(faults: impl FnMut(&Op) -> Fault + Send + 'static) -> Self {
        let inner = Inner {
            core: SimCore::default(),
            faults: Box::new(faults),
            waiting: HashMap::new(),
            failing_reads: 0,
            scans: HashMap::new(),
            gets: HashMap::new(),
        };
        Self { inner: Arc::new(Mutex::new(inner)), stalled: watch::Sender::new(false), stalled_table: watch::Sender::new(None) }
    }

    pub fn set_faults(&self, faults: impl FnMut(&Op) -> Fault + Send + 'static) {
        self.inner.lock().faults = Box::new(faults);
    }

    /// Makes the next `count` journal or record reads time out.
    pub fn fail_reads(&self, count: usize) {
        self.inner.lock().failing_reads = count;
    }

    /// Blocks journal and record reads until this is called with `false`.
    pub fn stall_reads(&self, stall: bool) {
        self.stalled.send_replace(stall);
    }

    /// Blocks scans of the table until this is called with another or `None`.
    pub fn stall_scans(&self, table: Option<Table>) {
        self.stalled_table.send_replace(table);
    }

    /// How many single rows of the table were requested so far.
    pub fn get_count(&self, table: Table) -> usize {
        self.inner.lock().gets.get(&table).copied().unwrap_or(0)
    }

    /// How many scans of the table were requested so far.
    pub fn scan_count(&self, table: Table) -> usize {
        self.inner.lock().scans.get(&table).copied().unwrap_or(0)
    }

    /// Held calls, oldest first.
    pub fn held(&self) -> Vec<(Ticket, Op)> {
        self.inner.lock().core.held().map(|(ticket, op)| (ticket, op.clone())).collect()
    }

    /// Executes a held call and completes its waiter, if any.
    pub fn release(&self, ticket: Ticket) -> Option<Done> {
        let mut inner = self.inner.lock();
        let done = inner.core.release(ticket)?;
        if let Some(waiting) = inner.waiting.remove(&ticket) {
            // The call is executed even if its caller was cancelled.
            let _ = waiting.send(done);
        }
        Some(done)
    }

    pub fn release_all(&self) {
        for (ticket, _) in self.held() {
            self.release(ticket);
        }
    }

    /// Discards a held call. Its waiter gets `Unknown`.
    pub fn forget(&self, ticket: Ticket) {
        let mut inner = self.inner.lock();
        inner.core.forget(ticket);
        inner.waiting.remove(&ticket);
    }

    /// Gives access to the core, for example to set its clock or to simulate a crash or restart.
    pub fn with<T>(&self, f: impl FnOnce(&mut SimCore) -> T) -> T {
        f(&mut self.inner.lock().core)
    }

    async fn run_read<T>(&self, read: impl FnOnce(&SimCore) -> T) -> Result<T, Error> {
        // This cannot fail, because `self` owns the sender.
        drop(self.stalled.subscribe().wait_for(|stalled| !stalled).await);
        let mut inner = self.inner.lock();
        if let Some(remaining) = inner.failing_reads.checked_sub(1) {
            inner.failing_reads = remaining;
            return Err(Error::Unknown("the store did not answer in time".into()));
        }
        Ok(read(&inner.core))
    }

    async fn submit(&self, op: Op) -> Result<Done, Error> {
        let receiver = {
            let mut inner = self.inner.lock();
            let fault = (inner.faults)(&op);
            match inner.core.apply(op, fault) {
                Outcome::Answered(result) => return result,
                Outcome::Waiting(ticket) => {
                    let (reply, receiver) = oneshot::channel();
                    inner.waiting.insert(ticket, reply);
                    receiver
                }
            }
        };
        receiver.await.map_err(|_| Error::Unknown("the store never answered".into()))
    }
}

impl Journal for SimStore {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Fence { slot, epoch }).await?.fenced()) })
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Append(append)).await?.appended()) })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(async move { self.run_read(|core| core.read(slot, from, limit)).await })
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Trim { slot, upto }).await.map(drop) })
    }
    fn grant(&self) -> u64 {
        self.with(|core| core.grant())
    }
}

impl Records for SimStore {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        *self.inner.lock().gets.entry(key.table).or_default() += 1;
        Box::pin(async move { self.run_read(|core| core.get(&key)).await })
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        // One room's head and summary are a lookup, unlike a scan of a slot's heads.
        if range.partition.table == Table::RoomHeads && range.to.strip_prefix(&range.from[..]) == Some(&b"s\0"[..]) {
            *self.inner.lock().gets.entry(range.partition.table).or_default() += 1;
            return Box::pin(async move { self.run_read(|core| core.scan(&range)).await });
        }
        *self.inner.lock().scans.entry(range.partition.table).or_default() += 1;
        Box::pin(async move {
            if *self.stalled_table.borrow() == Some(range.partition.table) {
                drop(self.stalled_table.subscribe().wait_for(|table| *table != Some(range.partition.table)).await);
            }
            self.run_read(|core| core.scan(&range)).await
        })
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        Box::pin(async move { self.run_read(|core| core.partitions(&after, limit)).await })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        Box::pin(async move { Ok(self.submit(Op::Put { key, value, expect }).await?.put()) })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::PutMany(writes)).await.map(drop) })
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::PutMax { key, value, stamp }).await.map(drop) })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Delete(key)).await.map(drop) })
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.submit(Op::Sync).await.map(drop) })
    }
}
