//! Pure. When the TypeScript SDK sends read markers, delivery receipts, typing notices and drafts. Rooms are indexes into the user's list.
//!
//! The tests of both replay `loadtest/tests/sdk.trace`, so a change to either one fails until the other follows.

const READ_EVERY_US: u64 = 800_000;
const DELIVERED_EVERY_US: u64 = 2_500_000;
const TYPING_EVERY_US: u64 = 3_000_000;
const DRAFT_PAUSE_US: u64 = 1_000_000;

#[derive(Debug)]
pub struct SdkTimers {
    rooms: Vec<Room>,
    reads: Batch,
    receipts: Batch,
    saves_drafts: bool,
    /// The rooms whose drafts must be uploaded, each with its due time and whether it has text.
    drafts: Vec<(usize, u64, bool)>,
}

#[derive(Clone, Debug, Default)]
struct Room {
    read_seq: u64,
    read_ordinal: u64,
    typed_at_us: Option<u64>,
    has_saved_draft: bool,
}

/// The rooms that share one timer, which the first of them started.
#[derive(Debug, Default)]
struct Batch {
    rooms: Vec<usize>,
    due_us: Option<u64>,
}

impl Batch {
    fn add(&mut self, room: usize, due_us: u64) {
        self.due_us.get_or_insert(due_us);
        if !self.rooms.contains(&room) {
            self.rooms.push(room);
        }
    }

    /// Returns each room with the time at which it was due.
    fn take_due(&mut self, now_us: u64) -> Vec<(usize, u64)> {
        let Some(due_us) = self.due_us.take_if(|due_us| *due_us <= now_us) else { return Vec::new() };
        self.rooms.drain(..).map(|room| (room, due_us)).collect()
    }
}

#[derive(Debug)]
pub struct ReadMarker {
    pub room: usize,
    pub seq: u64,
    pub ordinal: u64,
    pub due_us: u64,
}

impl SdkTimers {
    pub fn new(rooms: usize) -> Self {
        Self {
            rooms: vec![Room::default(); rooms],
            reads: Batch::default(),
            receipts: Batch::default(),
            saves_drafts: false,
            drafts: Vec::new(),
        }
    }

    pub(crate) fn with_drafts(self, saves_drafts: bool) -> Self {
        Self { saves_drafts, ..self }
    }

    pub fn due_us(&self) -> Option<u64> {
        self.drafts.iter().map(|(_, due_us, _)| *due_us).chain(self.reads.due_us).chain(self.receipts.due_us).min()
    }

    /// Another user's event has arrived.
    pub fn on_event(&mut self, room: usize, now_us: u64) {
        self.receipts.add(room, now_us + DELIVERED_EVERY_US);
    }

    /// `ready` has listed the room with this marker. Receipts that fell due while offline are dropped, and markers are sent at once.
    pub fn on_ready(&mut self, room: usize, read_seq: u64, now_us: u64) {
        self.receipts.take_due(now_us);
        if self.rooms[room].read_seq > read_seq {
            self.reads.add(room, now_us);
        } else {
            self.rooms[room].read_seq = read_seq;
        }
        self.reads.due_us = self.reads.due_us.map(|_| now_us);
    }

    /// The user has read the room up to `seq`.
    pub fn read(&mut self, room: usize, seq: u64, ordinal: u64, now_us: u64) {
        if seq > self.rooms[room].read_seq {
            self.rooms[room].read_seq = seq;
            self.rooms[room].read_ordinal = ordinal;
            self.reads.add(room, now_us + READ_EVERY_US);
        }
    }

    /// The user has pressed a key, or sent the message. Returns whether a notice must be sent.
    pub fn typing(&mut self, room: usize, on: bool, now_us: u64) -> bool {
        self.drafts.retain(|(other, ..)| *other != room);
        if self.saves_drafts && (on || self.rooms[room].has_saved_draft) {
            self.drafts.push((room, if on { now_us + DRAFT_PAUSE_US } else { now_us }, on));
        }
        let typed_at_us = &mut self.rooms[room].typed_at_us;
        let is_sent = typed_at_us.map_or(on, |at_us| !on || now_us >= at_us + TYPING_EVERY_US);
        if is_sent {
            *typed_at_us = on.then_some(now_us);
        }
        is_sent
    }

    /// Returns the due entries of `drafts`.
    pub(crate) fn take_drafts(&mut self, now_us: u64) -> Vec<(usize, u64, bool)> {
        let due: Vec<_> = self.drafts.extract_if(.., |(_, due_us, _)| *due_us <= now_us).collect();
        due.iter().for_each(|(room, _, has_text)| self.rooms[*room].has_saved_draft = *has_text);
        due
    }

    pub fn take_reads(&mut self, now_us: u64) -> Vec<ReadMarker> {
        let due = self.reads.take_due(now_us);
        let marker = |(room, due_us): (usize, u64)| {
            let Room { read_seq, read_ordinal, .. } = self.rooms[room];
            ReadMarker { room, seq: read_seq, ordinal: read_ordinal, due_us }
        };
        due.into_iter().map(marker).collect()
    }

    /// Returns rooms and seqs. `received` gives a room's last contiguous seq. A read marker makes a receipt unnecessary.
    pub fn take_receipts(&mut self, now_us: u64, received: impl Fn(usize) -> u64) -> Vec<(usize, u64)> {
        let due = self.receipts.take_due(now_us);
        let receipts = due.into_iter().map(|(room, _)| (room, received(room)));
        receipts.filter(|(room, seq)| *seq > self.rooms[*room].read_seq).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draft_is_saved_after_a_pause_and_cleared_only_if_it_was_saved() {
        let mut sdk = SdkTimers::new(1);
        sdk.typing(0, true, 0);
        assert_eq!(sdk.due_us(), None, "drafts are off by default");
        let mut sdk = sdk.with_drafts(true);
        sdk.typing(0, true, 1);
        sdk.typing(0, false, 2);
        assert_eq!(sdk.due_us(), None, "the post came before the pause");
        sdk.typing(0, true, 3);
        sdk.typing(0, true, 4);
        assert_eq!(sdk.take_drafts(DRAFT_PAUSE_US + 3), []);
        assert_eq!(sdk.take_drafts(DRAFT_PAUSE_US + 4), [(0, DRAFT_PAUSE_US + 4, true)]);
        sdk.typing(0, false, 2_000_000);
        assert_eq!(sdk.take_drafts(2_000_000), [(0, 2_000_000, false)]);
    }
}
