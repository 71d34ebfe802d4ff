//! Pure. Counts all violations and keeps descriptions of the first ones of each kind.

use schema::RoomId;
use serde::{Deserialize, Serialize};

use crate::report::{ReportedViolation, ViolationKind};

/// The limit applies to each kind.
const DESCRIBED_MAX: usize = 20;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Violations {
    /// The violations that are described in the report.
    #[serde(rename = "kept")]
    pub reported: Vec<ReportedViolation>,
    counts: [u64; 5],
}

impl Violations {
    pub fn add(&mut self, kind: ViolationKind, room: RoomId, seq: Option<u64>, description: String) {
        self.counts[kind as usize] += 1;
        if self.counts[kind as usize] <= DESCRIBED_MAX as u64 {
            self.reported.push(ReportedViolation { kind, room: room.to_string(), seq, description });
        }
    }

    pub fn count(&self, kind: ViolationKind) -> u64 {
        self.counts[kind as usize]
    }
    pub fn total(&self) -> u64 {
        self.counts.iter().sum()
    }
    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.total() == 0
    }

    pub fn merge(&mut self, other: Self) {
        self.reported.extend(other.reported);
        self.counts.iter_mut().zip(other.counts).for_each(|(own, other)| *own += other);
    }
}
