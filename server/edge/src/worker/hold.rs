//! Holds small writes back while the worker is busy, and makes them when they are due. `edge::load` decides how long that is.

use std::io::IoSlice;
use std::time::Duration;

use super::IoWorker;
use super::batch::{FrameBatch, Kind};
use super::deliver::{is_tls_flushed, is_transient, transmit};
use crate::deliveries::Deliveries;
use crate::load::{WRITE_DELAY_MIN_US, absorbed_age_us};
use crate::outbox::{Chunk, Class};
use crate::slab::Phase;

/// Holding a delivery takes about this many times less than writing it.
const HOLDS_PER_WRITE: usize = 8;
/// The worker sleeps for at least this fraction of the delay, so that each wake-up has many writes to make.
const WAKEUPS_PER_DELAY: u64 = 16;
/// What a connection holds is at most this fraction of its outbox, to which the bytes move if the kernel refuses them.
const OUTBOX_SHARE: usize = 4;

impl IoWorker {
    /// Adds the batches to the connection's held output, unless they must be written now. The connection must have no outbox.
    pub(super) fn try_hold<'a>(&mut self, index: u32, batches: impl Iterator<Item = &'a FrameBatch> + Clone) -> bool {
        if self.write_delay_us < WRITE_DELAY_MIN_US {
            return false;
        }
        let entry = self.slab.at(index);
        let limits = &self.shared.limits;
        // A few clients that each wait for their last response would only be slowed down.
        let may_hold_responses = self.read_window.has_many_senders() && !entry.draining;
        let may_hold = |batch: &FrameBatch| match batch.kind {
            Kind::Chunk(Class::Direct) => may_hold_responses,
            Kind::Chunk(_) => !batch.skips_hold.get(),
            _ => false,
        };
        if entry.phase != Phase::Live || !batches.clone().all(may_hold) {
            return false;
        }
        let bytes: usize = batches.clone().map(|batch| batch.bytes(entry.format, entry.level).len()).sum();
        if self.held.bytes_of(index) + bytes > limits.coalesce_bytes_max.min(limits.outbox_bytes_max / OUTBOX_SHARE) {
            return false;
        }
        let deliveries = batches.clone().map(|batch| batch.deliveries).fold(Deliveries::NONE, Deliveries::merge);
        let age_us = self.wall_ms.saturating_sub(deliveries.accepted_ms).saturating_mul(1_000);
        let since_us = self.now_us.saturating_sub(age_us.min(absorbed_age_us(self.write_delay_us)));
        let buffer = self.held.buffer(index, since_us, deliveries);
        for batch in batches {
            buffer.extend_from_slice(batch.bytes(entry.format, entry.level));
            self.tally.frames_out += u64::from(batch.frames(entry.level));
        }
        true
    }

    /// Records new events of the room with this number, and returns whether they are exempt from the delay.
    pub(super) fn is_quiet(&mut self, number: u32, events: usize) -> bool {
        let room = self.rooms.at(number);
        self.write_delay_us >= WRITE_DELAY_MIN_US
            && self.quiet_rooms.admit(&mut room.event_rate, events as u64, room.members.len() as u64, self.now_us)
    }

    /// Makes a slice of the writes that are due. Waiting commands get as much time as the writes, because their output may share those.
    pub(super) fn write_due(&mut self) {
        let budget = if self.has_commands() { self.slice().div_ceil(HOLDS_PER_WRITE) } else { self.slice() };
        let Some(since_us) = self.now_us.checked_sub(self.write_delay_us) else { return };
        for _ in 0..budget {
            let Some((index, bytes, deliveries)) = self.held.pop(since_us) else { break };
            self.backlog.work += 1;
            self.write_held(index, bytes, deliveries);
        }
        if self.write_delay_us == 0 {
            self.held.shrink();
        }
    }

    /// Writes the connection's held output now, because other output follows it.
    pub(super) fn release_held(&mut self, index: u32) {
        if let Some((bytes, deliveries)) = self.held.take(index) {
            self.write_held(index, bytes, deliveries);
        }
    }

    fn write_held(&mut self, index: u32, bytes: Vec<u8>, deliveries: Deliveries) {
        let Some(entry) = self.slab.get(index) else { return };
        debug_assert!(entry.outbox.is_none(), "held output precedes an outbox");
        self.tally.writes += 1;
        self.written.add(deliveries);
        let written = match transmit(entry, &[IoSlice::new(&bytes)]) {
            Ok(written) => written,
            Err(error) if is_transient(&error) => 0,
            Err(_) => return self.drop_socket(index, None),
        };
        self.tally.bytes_out += written as u64;
        if written < bytes.len() || !is_tls_flushed(entry) {
            let rest = (written < bytes.len()).then(|| (Chunk { bytes: bytes.into(), frames: 1, class: Class::Direct }, written));
            self.open_outbox(index, rest);
            self.continue_tls_write(index);
        }
    }

    pub(super) fn has_due_write(&self) -> bool {
        self.held.oldest_us().is_some_and(|since_us| since_us + self.write_delay_us <= self.now_us)
    }

    /// How long the worker may sleep before it makes the next held writes.
    pub(super) fn held_timeout(&self, now_us: u64) -> Option<Duration> {
        let due_us = self.held.oldest_us()? + self.write_delay_us;
        let wait_us = due_us.saturating_sub(now_us);
        Some(Duration::from_micros(if self.has_due_write() { 0 } else { wait_us.max(self.write_delay_us / WAKEUPS_PER_DELAY) }))
    }
}
