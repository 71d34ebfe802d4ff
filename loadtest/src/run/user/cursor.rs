//! Pure. A device's position in one room: which seq must come next, which have arrived, and which were out of order. The node may omit only
//! events that it announced with `gap` or `behind`.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The event is new to this device and in order.
    New,
    /// The event is in order, but the device already has it. This is not a violation.
    AlreadyPaged,
    Duplicate,
    /// The event was due earlier on this connection.
    Reordered,
    /// The events from `from` up to this one were not sent.
    Skipped {
        from: u64,
    },
}

/// The seq that the connection must deliver next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Next {
    /// Any seq, because the node announced that it omits events.
    #[default]
    Anything,
    Exactly(u64),
    /// This seq or an earlier one, because the device only knows the announced head.
    UpTo(u64),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RoomCursor {
    /// The room's head when this device first saw it.
    base: u64,
    /// All events up to this seq have arrived.
    received: u64,
    /// The highest seq that this device knows of.
    head: u64,
    next: Next,
    /// A range of events that arrived while earlier ones were still missing.
    ahead: Option<(u64, u64)>,
    /// Ascending ranges of seqs that were skipped on this connection.
    holes: Vec<(u64, u64)>,
    /// Whether a page request is in flight. `fill_at_us` is when to retry a rejected one.
    pub filling: bool,
    pub fill_at_us: Option<u64>,
}

impl RoomCursor {
    pub fn base(&self) -> u64 {
        self.base
    }
    pub fn received(&self) -> u64 {
        self.received
    }
    pub fn is_caught_up(&self) -> bool {
        self.received >= self.head
    }
    /// Whether the device must request a page now.
    pub fn needs_page(&self, now_us: u64) -> bool {
        !self.is_caught_up() && !self.filling && self.stream_has_passed_gap() && self.fill_at_us.is_none_or(|at| at <= now_us)
    }

    /// Whether the live stream will not deliver the missing events.
    fn stream_has_passed_gap(&self) -> bool {
        match self.next {
            Next::Anything => true,
            Next::Exactly(expected) => expected > self.received + 1,
            Next::UpTo(_) => false,
        }
    }

    /// Starts tracking a room that is new to this device, after `head`.
    pub fn start(&mut self, head: u64) {
        (self.base, self.received, self.head, self.next) = (head, head, head, Next::UpTo(head + 1));
    }

    /// Handles `ready` after a resume. The node must deliver everything after the resume position or announce a gap.
    pub fn on_resume(&mut self, head: u64) {
        self.head = self.head.max(head);
        self.next = Next::Exactly(self.received + 1);
    }

    pub fn on_disconnect(&mut self) {
        (self.next, self.ahead, self.filling, self.fill_at_us) = (Next::Anything, None, false, None);
    }

    /// Returns the ranges that were skipped and have not been sent so far.
    pub fn take_holes(&mut self) -> Vec<(u64, u64)> {
        std::mem::take(&mut self.holes)
    }

    pub fn on_delivery(&mut self, seq: u64) -> Delivery {
        let expected = match self.next {
            Next::Anything => seq,
            Next::Exactly(expected) => expected,
            Next::UpTo(expected) => expected.min(seq),
        };
        if seq < expected {
            let hole = self.holes.iter().position(|(from, to)| (*from..=*to).contains(&seq));
            if let Some(index) = hole {
                let (from, to) = self.holes.remove(index);
                let parts = [(from, seq - 1), (seq + 1, to)].into_iter().filter(|(from, to)| from <= to);
                self.holes.splice(index..index, parts);
            }
            let is_new = self.mark_received(seq);
            return if hole.is_some() || is_new { Delivery::Reordered } else { Delivery::Duplicate };
        }
        self.next = Next::Exactly(seq + 1);
        let is_new = self.mark_received(seq);
        if seq > expected {
            self.holes.push((expected, seq - 1));
            return Delivery::Skipped { from: expected };
        }
        if is_new { Delivery::New } else { Delivery::AlreadyPaged }
    }

    /// Handles the announcement that `from` to `to` will not be delivered. Returns `false` if another seq was expected.
    pub fn on_gap(&mut self, from: u64, to: u64) -> bool {
        let is_expected = !matches!(self.next, Next::Exactly(expected) if expected != from);
        self.head = self.head.max(to);
        self.next = Next::Exactly(to + 1);
        is_expected
    }

    pub fn on_behind(&mut self, head: u64) {
        self.head = self.head.max(head);
        self.next = Next::Anything;
    }

    /// Returns whether the event is new to this device.
    pub fn on_paged_event(&mut self, seq: u64) -> bool {
        let is_ahead = self.ahead.is_some_and(|(from, to)| (from..=to).contains(&seq));
        self.mark_received(seq) && !is_ahead
    }

    /// `head` is the room's head that the page reported.
    pub fn on_page_end(&mut self, head: u64) {
        self.head = self.head.max(head);
        self.filling = false;
    }

    /// Returns whether the event is new to this device.
    fn mark_received(&mut self, seq: u64) -> bool {
        self.head = self.head.max(seq);
        if seq <= self.received {
            return false;
        }
        if seq > self.received + 1 {
            let (was_received, from, to) = match self.ahead {
                Some((from, to)) if seq == to + 1 => (false, from, seq),
                Some((from, to)) if (from..=to).contains(&seq) => (true, from, to),
                // Only one range is tracked; a page fetches any events outside it again.
                Some((from, to)) => (false, from, to),
                None => (false, seq, seq),
            };
            self.ahead = Some((from, to));
            return !was_received;
        }
        self.received = seq;
        if let Some((from, to)) = self.ahead
            && from <= self.received + 1
        {
            self.received = self.received.max(to);
            self.ahead = None;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor() -> RoomCursor {
        let mut cursor = RoomCursor::default();
        cursor.start(4);
        cursor
    }

    #[test]
    fn in_order_events_are_new() {
        let mut cursor = cursor();
        assert_eq!([5, 6, 7].map(|seq| cursor.on_delivery(seq)), [Delivery::New; 3]);
        assert!(cursor.is_caught_up() && cursor.received() == 7);
    }

    #[test]
    fn repeated_event_on_a_connection_is_a_duplicate() {
        let mut cursor = cursor();
        assert_eq!(
            [5, 6, 6, 5].map(|seq| cursor.on_delivery(seq)),
            [Delivery::New, Delivery::New, Delivery::Duplicate, Delivery::Duplicate]
        );
    }

    #[test]
    fn swapped_events_are_a_skip_and_a_reordering() {
        let mut cursor = cursor();
        cursor.on_delivery(5);
        assert_eq!([7, 6].map(|seq| cursor.on_delivery(seq)), [Delivery::Skipped { from: 6 }, Delivery::Reordered]);
        assert_eq!((cursor.received(), cursor.take_holes()), (7, vec![]));
    }

    #[test]
    fn skipped_events_are_reported_on_disconnect() {
        let mut cursor = cursor();
        assert_eq!([8, 6].map(|seq| cursor.on_delivery(seq)), [Delivery::Skipped { from: 5 }, Delivery::Reordered]);
        assert!(cursor.needs_page(0));
        assert_eq!([5, 6, 7].map(|seq| cursor.on_paged_event(seq)), [true, true, true]);
        assert_eq!(cursor.received(), 8);
        assert_eq!(cursor.take_holes(), [(5, 5), (7, 7)]);
    }

    #[test]
    fn announced_gap_is_filled_without_a_violation() {
        let mut cursor = cursor();
        cursor.on_disconnect();
        cursor.on_resume(20);
        assert!(!cursor.needs_page(0), "the node must send the missing events or announce a gap");
        assert!(cursor.on_gap(5, 20) && cursor.needs_page(0));
        assert_eq!(cursor.on_delivery(21), Delivery::New);
        cursor.filling = true;
        assert!(!cursor.needs_page(0));
        assert!((5..=20).all(|seq| cursor.on_paged_event(seq)) && !cursor.on_paged_event(21));
        cursor.on_page_end(21);
        assert_eq!((cursor.received(), cursor.is_caught_up(), cursor.needs_page(0)), (21, true, false));
        assert!(!cursor.on_gap(30, 40), "seq 22 was expected");
    }

    #[test]
    fn late_resume_skips_and_early_resume_duplicates() {
        let (mut late, mut early) = (cursor(), cursor());
        late.on_resume(9);
        assert_eq!(late.on_delivery(6), Delivery::Skipped { from: 5 });
        early.on_resume(9);
        assert_eq!(early.on_delivery(4), Delivery::Duplicate);
    }

    #[test]
    fn any_seq_may_follow_behind() {
        let mut cursor = cursor();
        cursor.on_behind(30);
        assert!(cursor.needs_page(0));
        assert!((5..=30).all(|seq| cursor.on_paged_event(seq)));
        assert_eq!([31, 33].map(|seq| cursor.on_delivery(seq)), [Delivery::New, Delivery::Skipped { from: 32 }]);
    }
}
