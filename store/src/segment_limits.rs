//! The size and age at which this process closes journal segments. Processes that share a store need not agree on them.

use std::sync::OnceLock;

use schema::limits::{SEGMENT_BLOCKS_MAX, SEGMENT_MS_MAX};

static INSTALLED: OnceLock<SegmentLimits> = OnceLock::new();

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentLimits {
    pub blocks: u64,
    pub age_ms: u64,
}

impl Default for SegmentLimits {
    fn default() -> Self {
        Self { blocks: SEGMENT_BLOCKS_MAX, age_ms: SEGMENT_MS_MAX }
    }
}

impl SegmentLimits {
    /// Sets the limits for every store of this process. Only the first call has an effect.
    pub fn install(self) {
        INSTALLED.get_or_init(|| self);
    }

    pub fn current() -> Self {
        INSTALLED.get().copied().unwrap_or_default()
    }
}
