//! Pure. The rules of one slot's journal: which epoch may append, the next block number, where segments start, and what may be trimmed. The
//! embedded and simulated backends both use it. It holds no blocks and performs no I/O.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use uuid::Uuid;

use crate::{Append, Appended, Fenced, SegmentLimits};

/// Invariant: `segments` are ordered and contiguous, and the last one ends at `head`. Epoch 0 means that the slot was never fenced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ledger {
    epoch: u64,
    head: u64,
    last_batch: Option<Uuid>,
    segments: VecDeque<Segment>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    /// Number of its first block.
    pub first: u64,
    /// Milliseconds since 1970, by the clock of the process that appended the first block.
    pub opened_at: u64,
}

/// An accepted append: the block's number, and the segment that it opens, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    pub number: u64,
    pub opens: Option<Segment>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trimmed {
    pub blocks: RangeInclusive<u64>,
    /// First blocks of the dropped segments.
    pub segments: Vec<u64>,
}

impl Ledger {
    pub fn load(epoch: u64, head: u64, last_batch: Option<Uuid>, segments: VecDeque<Segment>) -> Self {
        Self { epoch, head, last_batch, segments }
    }

    pub fn epoch(&self) -> u64 {
        self.epoch
    }
    pub fn head(&self) -> u64 {
        self.head
    }
    pub fn last_batch(&self) -> Option<Uuid> {
        self.last_batch
    }
    /// The first block that was not trimmed; `head + 1` if there is none.
    pub fn first_retained(&self) -> u64 {
        self.segments.front().map_or(self.head + 1, |segment| segment.first)
    }

    pub(crate) fn segments(&self) -> &VecDeque<Segment> {
        &self.segments
    }

    /// Restores the next block, which was accepted before a restart. The block proves that its epoch was fenced.
    pub(crate) fn replay(&mut self, epoch: u64, batch: Uuid, opened_at: Option<u64>) {
        (self.epoch, self.head, self.last_batch) = (self.epoch.max(epoch), self.head + 1, Some(batch));
        if opened_at.is_some() || self.segments.is_empty() {
            self.segments.push_back(Segment { first: self.head, opened_at: opened_at.unwrap_or(0) });
        }
        debug_assert!(self.has_valid_segments(), "replaying block {} leaves the segments out of order", self.head);
    }

    /// Panics on epoch 0, which means "never fenced".
    pub fn fence(&mut self, epoch: u64) -> Fenced {
        assert_ne!(epoch, 0, "epochs start at 1");
        if epoch < self.epoch {
            return Fenced::Stale { epoch: self.epoch };
        }
        self.epoch = epoch;
        Fenced::Ok { head: self.head }
    }

    /// `Err` holds the rejection to return to the caller.
    pub fn append(&mut self, append: &Append, now_ms: u64) -> Result<Entry, Appended> {
        let is_owner = self.epoch != 0 && append.epoch == self.epoch;
        let is_next = append.head == self.head && self.last_batch != Some(append.batch);
        if !(is_owner && is_next) {
            return Err(Appended::Moved { epoch: self.epoch, head: self.head, last_batch: self.last_batch });
        }
        let number = self.head + 1;
        let opens = match self.segments.back() {
            Some(last) if !self.is_sealed(last, now_ms) => None,
            _ => Some(Segment { first: number, opened_at: now_ms }),
        };
        self.segments.extend(opens);
        self.head = number;
        self.last_batch = Some(append.batch);
        debug_assert!(self.has_valid_segments(), "block {number} leaves the segments out of order");
        Ok(Entry { number, opens })
    }

    /// Drops the whole sealed segments all of whose blocks are ≤ `upto`.
    pub fn trim(&mut self, upto: u64, now_ms: u64) -> Option<Trimmed> {
        let first = self.first_retained();
        let mut segments = Vec::new();
        while let Some(front) = self.segments.front() {
            let (end, sealed) = match self.segments.get(1) {
                Some(next) => (next.first - 1, true),
                None => (self.head, self.is_sealed(front, now_ms)),
            };
            if !sealed || end > upto {
                break;
            }
            segments.extend(self.segments.pop_front().map(|segment| segment.first));
        }
        debug_assert!(segments.is_empty() || self.first_retained() - 1 <= upto, "a trim drops a block above {upto}");
        (!segments.is_empty()).then(|| Trimmed { blocks: first..=self.first_retained() - 1, segments })
    }

    /// The segments start in ascending order, and the last one holds the head.
    fn has_valid_segments(&self) -> bool {
        self.segments.iter().is_sorted_by(|a, b| a.first < b.first) && self.segments.back().is_some_and(|last| last.first <= self.head)
    }

    /// Returns whether the last segment is full or too old. A clock that was set back keeps it open.
    fn is_sealed(&self, last: &Segment, now_ms: u64) -> bool {
        let limits = SegmentLimits::current();
        self.head + 1 - last.first >= limits.blocks || now_ms.saturating_sub(last.opened_at) >= limits.age_ms
    }
}
