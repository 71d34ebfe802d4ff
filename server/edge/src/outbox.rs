//! Pure. One connection's output that the kernel has not accepted yet, limited in bytes and frames.
//!
//! At the limit, ephemeral events are dropped first. Then the room whose events do not fit switches to *pull* mode: its events are
//! withheld, and the client receives `behind` once and catches up through `history` at its own pace. No durable event is lost. Room events
//! and pages may not use the last sixteenth of the limit, which leaves space for small responses and `behind` itself. A page that does not
//! fit is refused, and the client requests it again.

use std::collections::{BTreeMap, VecDeque};
use std::io::IoSlice;

use bytes::Bytes;

use super::heartbeat::Tick;

/// The `behind` notices that are queued at a time. Those of further rooms wait until the queue is empty.
const NOTICES_AT_ONCE: usize = 32;

#[derive(Clone, Copy, Debug)]
pub struct OutboxLimits {
    pub bytes_max: usize,
    pub frames_max: usize,
}

impl OutboxLimits {
    /// The part that room events and pages may use.
    fn without_reserve(&self) -> Self {
        Self { bytes_max: self.bytes_max - self.bytes_max / 16, frames_max: self.frames_max - self.frames_max / 16 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// A response, initial sync, notice or control frame, which must be delivered.
    Direct,
    /// Events of the room with the worker-local number `room`, up to the seq `head`.
    Durable {
        room: u32,
        head: u64,
    },
    Ephemeral,
}

/// Frames that are written and dropped as one.
#[derive(Clone, Debug)]
pub struct Chunk {
    pub bytes: Bytes,
    pub frames: u16,
    pub class: Class,
}

/// A room whose events are withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pull {
    pub room: u32,
    /// The last seq that was withheld.
    pub head: u64,
    /// Events after `head` may have been dropped before reaching the worker, so only a page up to the room's head ends pull mode.
    pub open: bool,
}

/// Not even a response fits, so the connection must be closed.
#[derive(Debug, PartialEq, Eq)]
pub struct Overflow;

/// The results of a push, which the I/O worker applies and counts.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// The room numbers and heads for which to send `behind`.
    pub behind: Vec<(u32, u64)>,
    pub ephemerals_dropped: u32,
}

#[derive(Debug)]
pub struct Outbox {
    chunks: VecDeque<Chunk>,
    bytes: usize,
    frames: usize,
    /// Bytes already written of the front chunk. Invariant: a partly written chunk is never dropped.
    written: usize,
    /// The last time anything could be written.
    pub since: Tick,
    /// Nothing may be written, because the initial sync has not arrived.
    pub held: bool,
    /// The front chunk is the initial sync. It grows with the number of rooms and does not count against the limits.
    has_initial_sync: bool,
    /// The close frame has been queued, so later output is discarded.
    is_closed: bool,
    pulls: BTreeMap<u32, Pull>,
    /// Notices that wait outside the limits, at most as many as the connection has rooms. Invariant: empty if `chunks` is.
    deferred: VecDeque<Chunk>,
}

impl Outbox {
    pub fn new(now: Tick, held: bool) -> Self {
        let chunks = VecDeque::new();
        let pulls = BTreeMap::new();
        let deferred = VecDeque::new();
        Self { chunks, bytes: 0, frames: 0, written: 0, since: now, held, has_initial_sync: false, is_closed: false, pulls, deferred }
    }
    pub fn bytes(&self) -> usize {
        self.bytes
    }
    pub fn frames(&self) -> usize {
        self.frames
    }
    pub(crate) fn has_bytes(&self) -> bool {
        !self.chunks.is_empty()
    }
    /// Returns whether nothing is queued or withheld.
    pub fn is_idle(&self) -> bool {
        self.chunks.is_empty() && self.pulls.is_empty() && !self.held
    }

    pub fn push(&mut self, chunk: Chunk, limits: &OutboxLimits, effects: &mut Effects) -> Result<(), Overflow> {
        if self.is_closed {
            return Ok(());
        }
        if let Class::Durable { room, head } = chunk.class
            && let Some(pull) = self.pulls.get_mut(&room)
        {
            pull.head = pull.head.max(head);
            return Ok(());
        }
        if !self.fits(&chunk, limits) {
            effects.ephemerals_dropped += self.drop_ephemerals();
        }
        if self.fits(&chunk, limits) {
            self.append(chunk);
            return Ok(());
        }
        match chunk.class {
            Class::Ephemeral => effects.ephemerals_dropped += 1,
            Class::Durable { room, head } => self.pull(Pull { room, head, open: false }, effects),
            Class::Direct => {
                self.withhold_durables(effects);
                if !self.fits(&chunk, limits) && self.has_bytes() {
                    return Err(Overflow);
                }
                self.append(chunk);
            }
        }
        Ok(())
    }

    /// Queues a page, at the expense of queued events if necessary. Returns false if earlier responses leave no space for it. An empty
    /// outbox takes a page of any size, so a client that reads always makes progress.
    pub fn try_push_page(&mut self, page: Chunk, limits: &OutboxLimits, effects: &mut Effects) -> bool {
        let limits = limits.without_reserve();
        if self.has_bytes() && !self.fits_within(&page, &limits, limits.bytes_max) {
            let response_bytes = self.response_bytes();
            if response_bytes > 0 && response_bytes + page.bytes.len() > limits.bytes_max {
                return false;
            }
            effects.ephemerals_dropped += self.drop_ephemerals();
            if !self.fits_within(&page, &limits, limits.bytes_max) {
                self.withhold_durables(effects);
            }
            if self.has_bytes() && !self.fits_within(&page, &limits, limits.bytes_max) {
                return false;
            }
        }
        self.append(page);
        true
    }

    /// The unwritten bytes that cannot be dropped or withheld, without the initial sync.
    pub fn response_bytes(&self) -> usize {
        let chunks = self.chunks.iter().enumerate().skip(usize::from(self.has_initial_sync));
        let responses = chunks.filter(|(_, chunk)| chunk.class == Class::Direct);
        responses.map(|(position, chunk)| chunk.bytes.len() - if position == 0 { self.written } else { 0 }).sum()
    }

    /// Queues a `behind` notice. More rooms can fall behind than the outbox holds frames, for example during a bot's long initial sync.
    pub fn push_notice(&mut self, notice: Chunk, limits: &OutboxLimits, effects: &mut Effects) -> Result<(), Overflow> {
        if self.has_bytes() && self.pulls.len() > NOTICES_AT_ONCE.max(self.deferred.len()) {
            self.deferred.push_back(notice);
            return Ok(());
        }
        self.push(notice, limits, effects)
    }

    /// Queues a chunk whose first `written` bytes have been sent, regardless of the limits.
    pub(crate) fn push_partial(&mut self, chunk: Chunk, written: usize) {
        debug_assert!(self.chunks.is_empty() && written < chunk.bytes.len());
        self.append(chunk);
        self.bytes -= written;
        self.written = written;
    }

    /// Queues the initial sync before the held output. Held events up to a room's `synced_head` are dropped, because the sync covers them.
    /// They exist if the connection was subscribed before this sync, as when the session owner has just changed.
    pub(crate) fn push_initial_sync(&mut self, sync: Chunk, synced_head: impl Fn(u32) -> u64) {
        debug_assert!(self.held && self.written == 0);
        self.retain(|chunk| !matches!(chunk.class, Class::Durable { room, head } if head <= synced_head(room)));
        self.held = false;
        self.has_initial_sync = true;
        self.bytes += sync.bytes.len();
        self.frames += usize::from(sync.frames);
        self.chunks.push_front(sync);
    }

    /// Withholds a room's events from now on. Those already queued stay.
    pub fn pull(&mut self, pull: Pull, effects: &mut Effects) {
        match self.pulls.get_mut(&pull.room) {
            Some(existing) => {
                existing.head = existing.head.max(pull.head);
                existing.open |= pull.open;
            }
            None => {
                self.pulls.insert(pull.room, pull);
                effects.behind.push((pull.room, pull.head));
            }
        }
    }

    /// Records a page sent for a withheld room. Delivery resumes if it covers the withheld events; otherwise `behind` is repeated.
    pub fn page(&mut self, room: u32, to: u64, head: u64, effects: &mut Effects) {
        let Some(&pull) = self.pulls.get(&room) else { return };
        if to >= pull.head && (!pull.open || to >= head) {
            self.pulls.remove(&room);
        } else {
            effects.behind.push((room, pull.head.max(head)));
        }
    }

    pub(crate) fn is_pulling(&self, room: u32) -> bool {
        self.pulls.contains_key(&room)
    }

    /// Resumes delivery for a room whose subscription has restarted.
    pub(crate) fn end_pull(&mut self, room: u32) {
        self.pulls.remove(&room);
    }

    /// Forgets a room that the connection has left, because its number may soon be reused.
    pub(crate) fn leave_room(&mut self, room: u32) {
        self.end_pull(room);
        for chunk in &mut self.chunks {
            if matches!(chunk.class, Class::Durable { room: of, .. } if of == room) {
                chunk.class = Class::Direct;
            }
        }
    }

    /// Trims the queue before a close frame. With `keep_queued`, queued output is still sent, except for room events before the initial
    /// sync. Otherwise only the rest of a partly written chunk remains.
    pub fn prepare_close(&mut self, keep_queued: bool) {
        if self.is_closed {
            return;
        }
        self.pulls.clear();
        self.deferred.clear();
        let should_keep = |chunk: &Chunk, held: bool| keep_queued && (!held || chunk.class == Class::Direct);
        let held = std::mem::take(&mut self.held);
        self.retain(|chunk| should_keep(chunk, held));
    }
    /// Queues the close frame. It must follow `prepare_close`. Whatever is pushed after it is discarded.
    pub fn push_last(&mut self, chunk: Chunk) {
        self.append(chunk);
        self.is_closed = true;
    }

    /// The next bytes to write; returns how many slices were filled.
    pub fn slices<'a>(&'a self, out: &mut [IoSlice<'a>]) -> usize {
        let mut skip = self.written;
        let mut filled = 0;
        for (slice, chunk) in out.iter_mut().zip(&self.chunks) {
            *slice = IoSlice::new(&chunk.bytes[skip..]);
            skip = 0;
            filled += 1;
        }
        filled
    }

    pub fn advance(&mut self, bytes: usize, now: Tick) {
        if bytes > 0 {
            self.since = now;
        }
        self.bytes -= bytes;
        self.written += bytes;
        while let Some(front) = self.chunks.front()
            && self.written >= front.bytes.len()
        {
            self.written -= front.bytes.len();
            self.frames -= usize::from(front.frames);
            self.chunks.pop_front();
            self.has_initial_sync = false;
        }
        self.queue_deferred();
    }

    fn queue_deferred(&mut self) {
        if self.has_bytes() {
            return;
        }
        while self.chunks.len() < NOTICES_AT_ONCE
            && let Some(notice) = self.deferred.pop_front()
        {
            self.append(notice);
        }
    }

    fn append(&mut self, chunk: Chunk) {
        if self.is_closed {
            return;
        }
        self.bytes += chunk.bytes.len();
        self.frames += usize::from(chunk.frames);
        self.chunks.push_back(chunk);
    }

    fn fits(&self, chunk: &Chunk, limits: &OutboxLimits) -> bool {
        let unreserved = limits.without_reserve();
        // Even behind a response that is larger than the outbox, the reserve stays available.
        self.fits_within(chunk, if chunk.class == Class::Direct { limits } else { &unreserved }, unreserved.bytes_max)
    }

    /// The front chunk counts as at most `front_bytes_max`.
    fn fits_within(&self, chunk: &Chunk, limits: &OutboxLimits, front_bytes_max: usize) -> bool {
        let (free_bytes, free_frames) = match self.chunks.front() {
            Some(sync) if self.has_initial_sync => (sync.bytes.len() - self.written, usize::from(sync.frames)),
            Some(front) => ((front.bytes.len() - self.written).saturating_sub(front_bytes_max), 0),
            None => (0, 0),
        };
        self.bytes - free_bytes + chunk.bytes.len() <= limits.bytes_max
            && self.frames - free_frames + usize::from(chunk.frames) <= limits.frames_max
    }

    fn drop_ephemerals(&mut self) -> u32 {
        let before = self.chunks.len();
        self.retain(|chunk| chunk.class != Class::Ephemeral);
        (before - self.chunks.len()) as u32
    }

    fn withhold_durables(&mut self, effects: &mut Effects) {
        let mut withheld = Vec::new();
        self.retain(|chunk| match chunk.class {
            Class::Durable { room, head } => {
                withheld.push(Pull { room, head, open: false });
                false
            }
            _ => true,
        });
        // A room's last chunk has its highest seq, which `behind` must name.
        withheld.reverse();
        for pull in withheld {
            self.pull(pull, effects);
        }
    }

    fn retain(&mut self, mut keep: impl FnMut(&Chunk) -> bool) {
        let mut first = true;
        let written = self.written;
        let bytes = &mut self.bytes;
        let frames = &mut self.frames;
        self.chunks.retain(|chunk| {
            let is_partial = std::mem::take(&mut first) && written > 0;
            let stays = is_partial || keep(chunk);
            if !stays {
                *bytes -= chunk.bytes.len();
                *frames -= usize::from(chunk.frames);
            }
            stays
        });
        self.queue_deferred();
    }
}
