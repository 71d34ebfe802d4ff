//! The network between the nodes and the simulated store. Each call waits until the simulation picks it and chooses its fault. The calls of
//! a crashed node are executed later or never.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::try_join_all;
use parking_lot::Mutex;
use schema::SlotId;
use schema::record::{ERASURE_STAMP, HistoryRow, Key, Table, Watermark};
use store::op::{Done, Op};
use store::records::decode;
use store::sim::{Fault, Outcome, SimCore};
use store::{Append, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};

use crate::sim::bugs::Bug;
use crate::sim::invariants;
use crate::sim::oracle::Oracle;
use crate::sim::rng::Rng;

/// Chooses the fault for a faulty call. `read_only` out of sixteen writes find a full disk.
pub fn draw_fault(rng: &mut Rng, write: bool, read_only: usize) -> Fault {
    match rng.below(16) {
        _ if !write => Fault::Dropped,
        0..5 => Fault::ResponseLost,
        5..9 => Fault::Dropped,
        n if n < 16 - read_only => Fault::Delayed,
        _ => Fault::ReadOnly,
    }
}

#[derive(Clone)]
pub enum StoreCall {
    Write(Op),
    Blocks { slot: SlotId, from: u64, limit: usize },
    Get(Key),
    Scan(Range),
}

pub enum StoreResponse {
    Done(Done),
    Blocks(Vec<StoredBlock>),
    Row(Option<Row>),
    Rows(Vec<Row>),
}

struct Pending {
    task: u64,
    node: usize,
    request: StoreCall,
    response: Option<Result<StoreResponse, Error>>,
    orphan: bool,
}

pub struct StoreNet {
    pub core: SimCore,
    pub bug: Option<Bug>,
    pub oracle: Oracle,
    /// The task being polled, to which new calls belong.
    pub task: u64,
    pub node: usize,
    calls: BTreeMap<u64, Pending>,
    last_call: u64,
    /// For a store without stamps: the order in which writes arrive.
    arrivals: u64,
    /// Blocks that a buggy store wrote over existing ones.
    overlay: BTreeMap<(SlotId, u64), Bytes>,
}

pub type SharedNet = Arc<Mutex<StoreNet>>;

/// Blocks after which a slot counts as rolled, for `Bug::NoFenceOnRoll`.
const ROLLED: u64 = 4;

impl StoreNet {
    pub fn new(bug: Option<Bug>) -> Self {
        let (core, oracle) = (SimCore::default(), Oracle::default());
        Self { core, bug, oracle, task: 0, node: 0, calls: BTreeMap::new(), last_call: 0, arrivals: 0, overlay: BTreeMap::new() }
    }

    /// The waiting calls in order, as (ID, task to resume, whether it is a write). The task is `None` if the caller has crashed.
    pub fn waiting(&self) -> Vec<(u64, Option<u64>, bool)> {
        let open = self.calls.iter().filter(|(_, call)| call.response.is_none());
        open.map(|(id, call)| (*id, (!call.orphan).then_some(call.task), matches!(call.request, StoreCall::Write(_)))).collect()
    }
    pub fn is_waiting(&self, task: u64) -> bool {
        self.calls.values().any(|call| call.task == task && call.response.is_none() && !call.orphan)
    }

    /// Whether the call raises a watermark, the most revealing moment for a power cut or a clock jump.
    pub fn is_watermark_raise(&self, call: u64) -> bool {
        let request = self.calls.get(&call).map(|call| &call.request);
        matches!(request, Some(StoreCall::Write(Op::PutMax { key, .. })) if key.table == Table::Watermarks)
    }

    pub fn perform(&mut self, call: u64, fault: Fault) {
        let Some(pending) = self.calls.get(&call) else { return };
        let node = pending.node;
        let response = match pending.request.clone() {
            StoreCall::Write(op) => self.write(op, fault, node).map(StoreResponse::Done),
            _ if fault != Fault::None => Err(Error::Unknown("the store did not answer in time".into())),
            StoreCall::Blocks { slot, from, limit } => Ok(StoreResponse::Blocks(self.blocks(slot, from, limit))),
            StoreCall::Get(key) => Ok(StoreResponse::Row(self.core.get(&key))),
            StoreCall::Scan(range) => Ok(StoreResponse::Rows(self.core.scan(&range))),
        };
        let pending = self.calls.get_mut(&call).expect("the call exists");
        pending.response = Some(response);
        if pending.orphan {
            self.calls.remove(&call);
        }
    }

    /// Executes a held write, or drops it if `lost`.
    pub fn release_held(&mut self, ticket: u64, lost: bool) {
        if let Some(op) = self.core.forget(ticket)
            && !lost
        {
            // The node is unknown; the epoch identifies the owner.
            self.execute(op, 0);
        }
    }

    fn write(&mut self, op: Op, fault: Fault, node: usize) -> Result<Done, Error> {
        let done = match fault {
            Fault::None | Fault::ResponseLost => self.execute(op, node),
            _ => match self.core.apply(op, fault) {
                Outcome::Answered(response) => return response,
                Outcome::Waiting(_) => unreachable!("a slow call is modelled as one that is not picked"),
            },
        };
        if fault == Fault::None { Ok(done) } else { Err(Error::Unknown("the answer was lost".into())) }
    }

    fn apply(&mut self, op: Op) -> Done {
        match self.core.apply(op, Fault::None) {
            Outcome::Answered(Ok(done)) => done,
            other => unreachable!("without a fault: {other:?}"),
        }
    }

    fn execute(&mut self, op: Op, node: usize) -> Done {
        match op {
            Op::Append(append) => Done::Appended(self.append(append, node)),
            Op::PutMany(writes) => self.put_many(writes),
            Op::Fence { slot, epoch } => {
                let done = self.apply(op);
                if let Done::Fenced(Fenced::Ok { .. }) = done {
                    let journaled = self.oracle.slots.entry(slot).or_default();
                    journaled.fenced = journaled.fenced.max(epoch);
                }
                done
            }
            Op::Trim { slot, .. } => {
                let done = self.apply(op);
                let first = self.core.read(slot, 1, 1).first().map(|block| block.number);
                let journaled = self.oracle.slots.entry(slot).or_default();
                journaled.trimmed = first.map_or(journaled.blocks.len() as u64, |first| first - 1);
                let check = invariants::trimmed::check(&self.oracle, &self.core, slot);
                self.oracle.record(check);
                done
            }
            Op::PutMax { ref key, .. } if key.table == Table::Watermarks => {
                let key = key.clone();
                let done = self.apply(op);
                self.check_watermark(&key);
                done
            }
            Op::Sync => {
                let erased = std::mem::take(&mut self.oracle.erased_unsynced);
                self.oracle.erased.extend(erased);
                self.apply(op)
            }
            op => self.apply(op),
        }
    }

    fn check_watermark(&mut self, key: &Key) {
        let Some(row) = self.core.get(key) else { return };
        let Watermark { slot, block } = decode(&row).expect("a watermark");
        let before = std::mem::replace(&mut self.oracle.slots.entry(slot).or_default().watermark, block);
        let check = invariants::watermark::check(&self.oracle, &self.core, slot, before.min(block));
        self.oracle.record(check);
    }

    fn append(&mut self, append: Append, node: usize) -> Appended {
        let (slot, block, batch_id) = (append.slot, append.block.clone(), append.batch);
        let mut effective_epoch = append.epoch;
        let mut done = self.apply(Op::Append(append.clone())).appended();
        if let Appended::Moved { epoch, head, last_batch } = done {
            let forced = match self.bug {
                Some(Bug::EpochOnly) => append.epoch == epoch,
                Some(Bug::EpochUnchecked) => append.epoch < epoch && append.head == head && last_batch != Some(batch_id),
                Some(Bug::NoFenceOnRoll) => head >= ROLLED && head == append.head && last_batch != Some(batch_id),
                Some(Bug::PlainWrite) => true,
                _ => false,
            };
            if forced && self.bug == Some(Bug::PlainWrite) && append.head < head {
                self.overlay.insert((slot, append.head + 1), block.clone());
                self.oracle.on_overwritten(slot, append.head + 1, append.epoch, &block);
                return Appended::Applied;
            }
            if forced {
                self.arrivals += 1;
                let batch = uuid::Uuid::from_u128(u128::from(self.arrivals));
                done = self.apply(Op::Append(Append { epoch, head, batch, ..append })).appended();
                effective_epoch = effective_epoch.min(epoch);
            }
        }
        if done == Appended::Applied {
            self.oracle.on_appended(slot, effective_epoch, &block);
            let check = invariants::owners::check(&self.oracle, slot, effective_epoch, node);
            self.oracle.record(check);
        }
        done
    }

    fn blocks(&self, slot: SlotId, from: u64, limit: usize) -> Vec<StoredBlock> {
        let mut blocks = self.core.read(slot, from, limit);
        for block in &mut blocks {
            if let Some(overwrite) = self.overlay.get(&(slot, block.number)) {
                block.block = overwrite.clone();
            }
        }
        blocks
    }

    fn put_many(&mut self, mut writes: Vec<Write>) -> Done {
        let history: Vec<(Key, bool)> = writes
            .iter()
            .filter(|write| write.key.table == Table::History)
            .map(|write| (write.key.clone(), write.stamp >= ERASURE_STAMP))
            .collect();
        writes.iter_mut().for_each(|write| self.inject_write_bug(write));
        let done = self.apply(Op::PutMany(writes));
        for (key, erasure) in history {
            if erasure && !self.oracle.erased.contains(&key) {
                self.oracle.erased_unsynced.insert(key.clone());
            }
            let check = invariants::erased::check(&self.oracle, &self.core, &key);
            self.oracle.record(check);
        }
        done
    }

    fn inject_write_bug(&mut self, write: &mut Write) {
        let erasure = write.key.table == Table::History && write.stamp >= ERASURE_STAMP;
        match self.bug {
            Some(Bug::NoTimestamps) if write.key.table == Table::History => {
                self.arrivals += 1;
                write.stamp = (1 << 50) + self.arrivals;
            }
            Some(Bug::ErasureDropsCmid) if erasure => {
                let value = write.value.take().expect("an erasure is a row");
                let HistoryRow(mut event) = schema::wire::from_msgpack(&value).expect("a history row");
                event.cmid = Default::default();
                write.value = Some(schema::wire::to_msgpack(&HistoryRow(event)));
            }
            Some(Bug::LowStamp) if erasure => {
                let seq = write.key.sort.as_ref().try_into().expect("a seq");
                write.stamp = u64::from_be_bytes(seq);
            }
            _ => {}
        }
    }

    /// The store shares the nodes' machine, so calls in flight are lost. Unsynced rows survive at random. Rechecks the invariants.
    pub fn power_cut(&mut self, mut survives: impl FnMut() -> bool) {
        self.calls.clear();
        let held: Vec<u64> = self.core.held().map(|(ticket, _)| ticket).collect();
        held.into_iter().for_each(|ticket| drop(self.core.forget(ticket)));
        self.core.crash(|_| survives());
        self.oracle.erased_unsynced.clear();
        let keys: Vec<Key> = self.oracle.erased.iter().cloned().collect();
        let mut check = keys.iter().try_for_each(|key| invariants::erased::check(&self.oracle, &self.core, key));
        for slot in self.oracle.slots.keys().copied().collect::<Vec<_>>() {
            let row = self.core.get(&Watermark::key_of(slot));
            let block = row.map_or(0, |row| decode::<Watermark>(&row).expect("a watermark").block);
            self.oracle.slots.get_mut(&slot).expect("a key").watermark = block;
            check = check.and_then(|()| invariants::watermark::check(&self.oracle, &self.core, slot, 0));
            check = check.and_then(|()| invariants::trimmed::check(&self.oracle, &self.core, slot));
        }
        self.oracle.record(check);
    }
}

/// One node's handle to the store.
#[derive(Clone)]
pub struct StoreClient(pub SharedNet);

struct Call {
    net: SharedNet,
    request: Option<StoreCall>,
    id: u64,
}

impl StoreClient {
    fn call(&self, request: StoreCall) -> Call {
        Call { net: self.0.clone(), request: Some(request), id: 0 }
    }
    async fn write(&self, op: Op) -> Result<Done, Error> {
        match self.call(StoreCall::Write(op)).await? {
            StoreResponse::Done(done) => Ok(done),
            _ => unreachable!("wrong response type for a write"),
        }
    }
}

impl Future for Call {
    type Output = Result<StoreResponse, Error>;
    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Self::Output> {
        let request = self.request.take();
        let shared = self.net.clone();
        let mut net = shared.lock();
        if let Some(request) = request {
            net.last_call += 1;
            self.id = net.last_call;
            let (task, node) = (net.task, net.node);
            net.calls.insert(self.id, Pending { task, node, request, response: None, orphan: false });
            return Poll::Pending;
        }
        match net.calls.get_mut(&self.id).expect("a pending call").response.take() {
            Some(response) => {
                net.calls.remove(&self.id);
                Poll::Ready(response)
            }
            None => Poll::Pending,
        }
    }
}

impl Drop for Call {
    /// The caller crashed. Its response is discarded, but a write stays in flight.
    fn drop(&mut self) {
        let mut net = self.net.lock();
        let Some(call) = net.calls.get_mut(&self.id) else { return };
        call.orphan = true;
        if call.response.is_some() || !matches!(call.request, StoreCall::Write(_)) {
            net.calls.remove(&self.id);
        }
    }
}

impl Journal for StoreClient {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        Box::pin(async move { Ok(self.write(Op::Fence { slot, epoch }).await?.fenced()) })
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        Box::pin(async move { Ok(self.write(Op::Append(append)).await?.appended()) })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(async move {
            match self.call(StoreCall::Blocks { slot, from, limit }).await? {
                StoreResponse::Blocks(blocks) => Ok(blocks),
                _ => unreachable!("wrong response type for a read"),
            }
        })
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.write(Op::Trim { slot, upto }).await.map(drop) })
    }
    fn grant(&self) -> u64 {
        self.0.lock().core.grant()
    }
}

impl Records for StoreClient {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(async move {
            match self.call(StoreCall::Get(key)).await? {
                StoreResponse::Row(row) => Ok(row),
                _ => unreachable!("wrong response type for a get"),
            }
        })
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(async move {
            match self.call(StoreCall::Scan(range)).await? {
                StoreResponse::Rows(rows) => Ok(rows),
                _ => unreachable!("wrong response type for a scan"),
            }
        })
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(async move {
            let mut results = Vec::new();
            // Beyond 30 futures, `try_join_all` polls only those that were woken, and a simulated call wakes nothing.
            for part in ranges.chunks(30) {
                let scans: Vec<_> = part.iter().map(|range| self.scan(range.clone())).collect();
                results.extend(try_join_all(scans).await?);
            }
            Ok(results)
        })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        Box::pin(async move { Ok(self.write(Op::Put { key, value, expect }).await?.put()) })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.write(Op::PutMany(writes)).await.map(drop) })
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.write(Op::PutMax { key, value, stamp }).await.map(drop) })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.write(Op::Delete(key)).await.map(drop) })
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.write(Op::Sync).await.map(drop) })
    }
}
