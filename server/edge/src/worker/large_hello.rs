//! `hello` lists the rooms to resume, so it may exceed the message limit. Its sender is not authenticated yet, so each I/O worker
//! buffers only a few such messages at a time.

use super::IoWorker;
use crate::parser::ParserLimits;
use crate::slab::Phase;

/// 10,000 rooms take about 650 KB as JSON.
const HELLO_BYTES_MAX: usize = 1024 * 1024;
/// Allows the largest `hello` in fragments of 1 KiB.
const HELLO_FRAGMENTS_MAX: u32 = 1024;
/// Per I/O worker. A permit is held until the connection is ready or closed.
const PERMITS: usize = 8;

impl IoWorker {
    pub(super) fn parser_limits(&mut self, index: u32) -> ParserLimits {
        let (bytes, fragments) =
            if self.slab.at(index).phase == Phase::AwaitingHello { (HELLO_BYTES_MAX, HELLO_FRAGMENTS_MAX) } else { (0, 0) };
        let limits = &self.shared.limits;
        ParserLimits { message_bytes_max: limits.message_bytes_max.max(bytes), fragments_max: limits.fragments_max.max(fragments) }
    }

    /// Whether the connection may keep a message of this size. Takes a permit if it needs one.
    pub(super) fn may_buffer(&mut self, index: u32, bytes: usize) -> bool {
        if bytes <= self.shared.limits.message_bytes_max || self.large_hellos.contains(&index) {
            return true;
        }
        let is_available = self.large_hellos.len() < PERMITS;
        if is_available {
            self.large_hellos.push(index);
        }
        is_available
    }

    pub(super) fn release_hello_permit(&mut self, index: u32) {
        self.large_hellos.retain(|holder| *holder != index);
    }
}
