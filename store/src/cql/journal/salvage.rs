//! The journals of a restored snapshot, in which the blocks and the lists of segments may have different ages.
//!
//! Such a journal cannot be continued. Its blocks are read wherever they exist, and a trim replaces all its segments with an empty one.

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};

use schema::SlotId;
use schema::record::Watermark;

use super::read::PAGE_BLOCKS;
use super::segments::SegmentState;
use super::{column, signed, unsigned};
use crate::cql::Cql;
use crate::cql::reply::is_tombstone_overflow;
use crate::{Append, Appended, Error, Fenced, Journal, Records, StoreFuture, StoredBlock, retry_unknown};

/// The new segment starts this many blocks after the last known one. A newer table may hold the tombstones of later segments, which cannot
/// be read and would hide new segments with the same numbers.
const SKIPPED_BLOCKS: u64 = 1 << 24;
/// The table is read in 256 token ranges of this size, because it consists mostly of dropped segments.
const RANGE_TOKENS: i64 = 1 << 56;

/// For `store resume`. Reads skip missing blocks, a fence returns the head of the new journal, and a trim up to that head starts it.
pub struct SalvagedJournal {
    cql: Cql,
    /// Each slot's segments that have rows, listed or not.
    stored: HashMap<i32, BTreeSet<u64>>,
    /// The highest epoch that this process has fenced with.
    epoch: AtomicU64,
}

impl SalvagedJournal {
    pub async fn open(cql: Cql) -> Result<Self, Error> {
        let mut stored: HashMap<i32, BTreeSet<u64>> = HashMap::new();
        for (slot, segment) in stored_segments(&cql).await? {
            stored.entry(slot).or_default().insert(unsigned(segment));
        }
        Ok(Self { cql, stored, epoch: AtomicU64::new(0) })
    }

    /// The segments that either table knows.
    async fn segments(&self, slot: SlotId) -> Result<BTreeSet<u64>, Error> {
        let listed = self.cql.segments(slot).await?;
        let mut segments = self.stored.get(&column(slot)).cloned().unwrap_or_default();
        segments.extend(listed.live.iter().map(|segment| segment.first).chain(listed.dropped));
        Ok(segments)
    }

    async fn fence_all(&self, slot: SlotId, epoch: u64) -> Result<Fenced, Error> {
        self.epoch.fetch_max(epoch, Ordering::Relaxed);
        let mut last = self.cql.get(Watermark::key_of(slot)).await?.map_or(0, |row| row.stamp);
        let mut fenced = BTreeSet::new();
        // A node that was left running can add segments until its last one is fenced.
        while let Some(segment) = self.segments(slot).await?.into_iter().rfind(|segment| !fenced.contains(segment)) {
            let values = (signed(epoch), column(slot), signed(segment), signed(epoch));
            let refusal = self.cql.urgent(slot, &self.cql.statements.journal.fence, values).await?;
            if let Some(epoch) = refusal.and_then(|refusal| refusal.number("epoch")) {
                return Ok(Fenced::Stale { epoch });
            }
            let state = self.cql.settled_segment_state(slot, segment).await?;
            last = last.max(segment).max(state.map_or(0, |state| state.head));
            // Its owner would otherwise create the successor with the old epoch.
            if let Some(state) = state.filter(|state| state.is_sealed && fenced.last() < Some(&segment)) {
                self.cql.create_segment(slot, state.head + 1, SegmentState { epoch, is_sealed: false, ..state }).await?;
                self.cql.list_segment(slot, state.head + 1).await?;
            }
            fenced.insert(segment);
        }
        Ok(Fenced::Ok { head: last + SKIPPED_BLOCKS })
    }

    async fn read_existing(&self, slot: SlotId, from: u64, limit: usize) -> Result<Vec<StoredBlock>, Error> {
        let segments = self.segments(slot).await?;
        let first = segments.range(..=from).next_back().copied().unwrap_or(0);
        for segment in segments.range(first..) {
            let blocks = self.cql.blocks(slot, *segment, from, limit.clamp(1, PAGE_BLOCKS)).await?;
            if !blocks.is_empty() {
                return Ok(blocks);
            }
        }
        Ok(Vec::new())
    }

    async fn restart(&self, slot: SlotId, head: u64) -> Result<(), Error> {
        let state = SegmentState { epoch: self.epoch.load(Ordering::Relaxed), head, last_batch: None, is_sealed: false };
        assert_ne!(state.epoch, 0, "a journal is fenced before it is trimmed");
        self.cql.create_segment(slot, head + 1, state).await?;
        self.cql.list_segment(slot, head + 1).await?;
        let old: Vec<u64> = self.segments(slot).await?.range(..=head).copied().collect();
        self.cql.drop_segments(slot, &old).await
    }
}

/// The slot and segment of every partition. A token range with more tombstones than the database allows is halved.
async fn stored_segments(cql: &Cql) -> Result<Vec<(i32, i64)>, Error> {
    let table = cql.config.table("journal");
    let text = format!("SELECT DISTINCT slot, segment FROM {table} WHERE token(slot, segment) >= ? AND token(slot, segment) <= ?");
    let statement = &cql.prepare_read(text).await?;
    let mut pending: Vec<(i64, i64)> = (-128..128).map(|part| (part * RANGE_TOKENS, part * RANGE_TOKENS + (RANGE_TOKENS - 1))).collect();
    let mut segments = Vec::new();
    while let Some((first, last)) = pending.pop() {
        let read = || async move {
            match cql.select::<(i32, i64)>(statement, (first, last)).await {
                Err(error) if is_tombstone_overflow(&error) && first < last => Ok(None),
                found => found.map(Some),
            }
        };
        let middle = first + (last - first) / 2;
        match retry_unknown(read).await? {
            Some(found) => segments.extend(found),
            None => pending.extend([(first, middle), (middle + 1, last)]),
        }
    }
    Ok(segments)
}

impl Journal for SalvagedJournal {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        Box::pin(self.fence_all(slot, epoch))
    }
    fn append(&self, _: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        Box::pin(async { Err(Error::Unusable("a salvaged journal accepts no blocks".into())) })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(self.read_existing(slot, from, limit))
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(self.restart(slot, upto))
    }
    fn grant(&self) -> u64 {
        self.cql.grant
    }
}
