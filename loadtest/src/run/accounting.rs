//! Pure. The accounting that all users of a worker share: room numbers, room contents, latencies and counts.

use std::collections::HashMap;

use schema::RoomId;
use serde::{Deserialize, Serialize};

use super::batch::BatchSplitter;
use super::ledger::Ledger;
use crate::measure::Tally;

#[derive(Debug)]
pub struct Accounting {
    pub rooms: HashMap<RoomId, u32>,
    pub ledger: Ledger,
    pub tally: Tally,
    pub counts: Counts,
    /// Ordered WebSocket requests that have no final response yet.
    pub in_flight: u64,
    pub splitter: BatchSplitter,
    /// Whether posts contain varied words instead of a fixed filler.
    pub prose: bool,
}

/// Totals for a whole run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Ordered requests submitted, and how many of them were acknowledged or rejected.
    #[serde(rename = "asked")]
    pub submitted: u64,
    pub acked: u64,
    pub refused: u64,
    /// Events that a device first received in a history page.
    pub paged: u64,
}

impl Counts {
    pub fn merge(&mut self, other: Self) {
        self.submitted += other.submitted;
        self.acked += other.acked;
        self.refused += other.refused;
        self.paged += other.paged;
    }
}

impl Accounting {
    /// `rooms` is indexed by room number and holds each room's head before the run.
    pub fn new(rooms: &[(RoomId, u64)], entries_max: usize) -> Self {
        let numbers = rooms.iter().enumerate().map(|(number, (room, _))| (*room, number as u32)).collect();
        Self {
            rooms: numbers,
            ledger: Ledger::new(rooms, entries_max),
            tally: Tally::default(),
            counts: Counts::default(),
            in_flight: 0,
            splitter: BatchSplitter::default(),
            prose: false,
        }
    }
}
