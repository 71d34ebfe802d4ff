//! Pure. The state machine of a slot's owner. It takes the slot over, batches the rooms' events into blocks with one append in flight, and
//! reports the outcomes. It does not interpret events. The `journal` and `slot` modules describe the protocol.

mod append;
mod gap;
mod invariants;
mod takeover;

use std::collections::VecDeque;
use std::sync::Arc;

use schema::block::Block;
use schema::{Event, RoomId, SlotId};
use store::{Append, Appended, Error, Fenced};

use super::block::OpenBlock;
use gap::Gap;

/// Blocks per read during a takeover.
pub const READ_BLOCKS: usize = 64;

#[derive(Clone, Copy, Debug)]
pub struct TailLimits {
    /// Appends wait while the tail is at either limit.
    pub tail_events_max: usize,
    pub tail_bytes_max: usize,
}

#[derive(Debug)]
pub enum Input {
    /// Takes the slot over with this epoch, which must never have been used before.
    Start {
        epoch: u64,
    },
    WatermarkRead(Result<u64, Error>),
    Fenced(Result<Fenced, Error>),
    TailRead(Result<Vec<(u64, Block)>, Error>),
    /// A room's next events, in their order.
    Submit(Vec<Arc<Event>>),
    Appended(Result<Appended, Error>),
    /// All blocks up to this one are durably projected.
    Projected {
        block: u64,
    },
    /// The room's actor has stopped. Its events in the open block were never visible and must not be journalled.
    RoomLost(RoomId),
}

#[derive(Debug, PartialEq, Eq)]
pub enum Effect {
    ReadWatermark,
    Fence {
        epoch: u64,
    },
    ReadTail {
        from: u64,
    },
    /// `is_retry` marks an identical retry, which must be sent after a backoff.
    Append {
        append: Append,
        is_retry: bool,
    },
    /// Retry this takeover step after a backoff.
    Retry(Box<Effect>),
    /// The takeover is complete. `tail` holds the blocks above the watermark.
    Serving {
        watermark: u64,
        tail: Vec<(u64, Vec<Arc<Event>>)>,
    },
    /// The events are durable and may be broadcast.
    Applied {
        block: u64,
        events: Vec<Arc<Event>>,
    },
    /// The activation has ended, and its rooms must be dropped. Serving again needs a new activation.
    Stopped(Stop),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The journal's head is not the expected one, although no higher epoch exists. A new activation reads it again,
    /// and finds out whether the journal has gone backwards.
    Moved,
    /// A higher epoch owns the slot.
    Superseded {
        epoch: u64,
    },
    ReadOnly,
    Internal(Error),
}

#[derive(Debug, PartialEq, Eq)]
enum Mode {
    Idle,
    /// The watermark and the journal's head are requested concurrently.
    Fencing {
        watermark: Option<u64>,
        head: Option<u64>,
    },
    Replaying {
        upto: u64,
    },
    Serving,
    Stopped,
}

#[derive(Debug)]
struct InFlight {
    append: Append,
    events: Vec<Arc<Event>>,
    bytes: usize,
}

#[derive(Debug)]
pub struct Core {
    slot: SlotId,
    limits: TailLimits,
    mode: Mode,
    epoch: u64,
    /// Invariant: blocks up to `head` are known to be in the journal. The next append writes `head + 1`.
    head: u64,
    watermark: u64,
    /// The submitted events that wait for the next append.
    open: OpenBlock,
    in_flight: Option<InFlight>,
    /// Set while the gap after the latest append is running.
    gap: Option<Gap>,
    replayed: Vec<(u64, Vec<Arc<Event>>)>,
    /// Whether a missing block has already restarted this takeover once.
    has_refenced: bool,
    /// The highest block that was acknowledged before this activation, as far as this node knows.
    acknowledged: u64,
    /// Whether the fence in flight was requested after the watermark and `acknowledged` were known, so that its head cannot be stale.
    is_confirming: bool,
    has_regressed: bool,
    /// (block, events, bytes) above the watermark.
    tail: VecDeque<(u64, usize, usize)>,
    tail_events: usize,
    tail_bytes: usize,
}

impl Core {
    pub fn new(slot: SlotId, limits: TailLimits) -> Self {
        Self {
            slot,
            limits,
            mode: Mode::Idle,
            epoch: 0,
            head: 0,
            watermark: 0,
            open: OpenBlock::default(),
            in_flight: None,
            gap: None,
            replayed: Vec::new(),
            has_refenced: false,
            acknowledged: 0,
            is_confirming: false,
            has_regressed: false,
            tail: VecDeque::new(),
            tail_events: 0,
            tail_bytes: 0,
        }
    }

    /// Tells the takeover that the journal must reach this block. Call it before each `Input::WatermarkRead`.
    pub fn expect_block(&mut self, block: u64) {
        self.acknowledged = self.acknowledged.max(block);
    }
    /// Whether the activation stopped because the journal has lost acknowledged blocks. No other activation may follow.
    pub fn has_regressed(&self) -> bool {
        self.has_regressed
    }
    pub fn is_serving(&self) -> bool {
        self.mode == Mode::Serving
    }
    pub fn epoch(&self) -> u64 {
        self.epoch
    }
    pub(crate) fn tail_events(&self) -> usize {
        self.tail_events
    }
    /// Returns the bytes that the append in flight will add to the tail.
    pub(crate) fn in_flight_bytes(&self) -> usize {
        self.in_flight.as_ref().map_or(0, |f| f.bytes)
    }
    pub fn in_flight(&self) -> &[Arc<Event>] {
        self.in_flight.as_ref().map_or(&[], |f| &f.events)
    }
    /// Returns whether the room has events in flight. It must not be activated until their outcome is known.
    pub fn is_in_flight(&self, room: RoomId) -> bool {
        self.in_flight.as_ref().is_some_and(|f| f.events.iter().any(|e| e.room == room))
    }

    pub fn handle(&mut self, input: Input, effects: &mut Vec<Effect>) {
        if self.mode == Mode::Stopped {
            return;
        }
        let earlier = effects.len();
        match input {
            Input::Start { epoch } => {
                assert!(self.mode == Mode::Idle && epoch > self.epoch, "an activation starts once, with a fresh epoch");
                self.epoch = epoch;
                self.fence(effects);
            }
            Input::WatermarkRead(result) => self.on_watermark_read(result, effects),
            Input::Fenced(result) => self.on_fenced(result, effects),
            Input::TailRead(result) => self.on_tail_read(result, effects),
            Input::Submit(events) => {
                for event in events {
                    self.open.push(event);
                }
                self.append_next(effects);
            }
            Input::Appended(result) => self.on_appended(result, effects),
            Input::Projected { block } => {
                self.on_projected(block);
                self.append_next(effects);
            }
            Input::RoomLost(room) => self.open.remove_room(room),
        }
        self.assert_invariants(&effects[earlier..]);
    }

    fn stop(&mut self, stop: Stop, effects: &mut Vec<Effect>) {
        self.mode = Mode::Stopped;
        effects.push(Effect::Stopped(stop));
    }
}
