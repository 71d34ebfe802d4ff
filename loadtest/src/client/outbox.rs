//! Pure. A device's unanswered requests, in order for each room.
//!
//! `after` and `prev` are fixed when a request is first sent, so a retry is the same request. The one exception is a `prev` that was
//! permanently refused: it is replaced by its own predecessor, because the request could otherwise never be admitted.

use std::collections::{HashMap, VecDeque};

use schema::client::{RequestHeader, RoomCommand};
use schema::timing::Backoff;
use schema::{ClientEvent, Cmid, RoomId};

use super::request;

/// The delays after temporary refusals that specify none.
const BACKOFF_US: Backoff<u64> = Backoff::new(10_000, 1_000_000);

#[derive(Debug)]
pub struct Outbox {
    rooms: HashMap<RoomId, Queue>,
    in_flight: HashMap<u32, (RoomId, Cmid)>,
    in_flight_max: usize,
    next_id: u32,
}

#[derive(Debug, Default)]
struct Queue {
    items: VecDeque<Item>,
    /// No request to this room is sent before this time, in microseconds.
    not_before: u64,
    consecutive_refusals: u32,
}

#[derive(Debug)]
struct Item {
    cmid: Cmid,
    command: RoomCommand,
    /// `after` and `prev`, set when the request is first sent.
    fixed: Option<(u64, Option<Cmid>)>,
    in_flight: bool,
    /// The seq of the request's event, if it arrived before the response. Later requests then need not name this one as `prev`.
    seen: Option<u64>,
}

impl Default for Outbox {
    fn default() -> Self {
        Self { rooms: HashMap::new(), in_flight: HashMap::new(), in_flight_max: 16, next_id: 1 }
    }
}

impl Outbox {
    pub(crate) fn set_in_flight_max(&mut self, max: usize) {
        self.in_flight_max = max.max(1);
    }

    pub fn next_id(&mut self) -> u32 {
        let id = self.next_id;
        self.next_id = self.next_id.checked_add(1).unwrap_or(1);
        id
    }

    pub fn push(&mut self, room: RoomId, cmid: Cmid, command: RoomCommand) {
        let item = Item { cmid, command, fixed: None, in_flight: false, seen: None };
        self.rooms.entry(room).or_default().items.push_back(item);
    }

    /// Returns the number of unanswered requests.
    pub fn count(&self) -> usize {
        self.rooms.values().map(|queue| queue.items.len()).sum()
    }
    pub fn unanswered(&self) -> impl Iterator<Item = (RoomId, Cmid)> {
        self.rooms.iter().flat_map(|(room, queue)| queue.items.iter().map(|item| (*room, item.cmid)))
    }

    /// Appends the requests that may be sent now. `last_seq` returns the device's last contiguous seq of a room. Every unanswered request
    /// lies above that seq, so `prev` is always above `after`.
    pub fn send_due(&mut self, now_us: u64, last_seq: impl Fn(RoomId) -> u64, out: &mut Vec<ClientEvent>) {
        let mut next_id = self.next_id;
        for (room, queue) in &mut self.rooms {
            if queue.not_before > now_us {
                continue;
            }
            let mut prev = None;
            for item in &mut queue.items {
                if !item.in_flight {
                    if self.in_flight.len() >= self.in_flight_max {
                        break;
                    }
                    let (after, prev) = *item.fixed.get_or_insert_with(|| (last_seq(*room), prev));
                    let header = RequestHeader { id: next_id, room: *room, cmid: item.cmid, after, prev };
                    next_id = next_id.checked_add(1).unwrap_or(1);
                    item.in_flight = true;
                    self.in_flight.insert(header.id, (*room, item.cmid));
                    out.push(request::frame(header, item.command.clone()));
                }
                if item.seen.is_none() {
                    prev = Some(item.cmid);
                }
            }
        }
        self.next_id = next_id;
    }

    /// Returns the time at which `send_due` next has something to send, or `None` if that takes a response.
    pub fn due_us(&self) -> Option<u64> {
        if self.in_flight.len() >= self.in_flight_max {
            return None;
        }
        let waiting = |queue: &&Queue| queue.items.iter().any(|item| !item.in_flight);
        self.rooms.values().filter(waiting).map(|queue| queue.not_before).min()
    }

    pub(crate) fn has_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Returns `None` if the request was already answered.
    pub(crate) fn request_by_id(&self, id: u32) -> Option<(RoomId, Cmid)> {
        self.in_flight.get(&id).copied()
    }

    /// Records that the request's event arrived. Returns whether the request is in flight on this connection, so a response will follow.
    pub(crate) fn mark_seen(&mut self, room: RoomId, cmid: Cmid, seq: u64) -> bool {
        let item = self.rooms.get_mut(&room).and_then(|queue| queue.items.iter_mut().find(|item| item.cmid == cmid));
        item.is_some_and(|item| {
            item.seen = Some(seq);
            item.in_flight
        })
    }

    /// Removes a committed request. Returns `false` if it was not in the outbox.
    pub(crate) fn on_committed(&mut self, room: RoomId, cmid: Cmid) -> bool {
        if let Some(queue) = self.rooms.get_mut(&room) {
            queue.consecutive_refusals = 0;
        }
        self.remove(room, cmid).is_some()
    }

    /// Removes a permanently refused request. Requests that named it as `prev` now name its predecessor.
    pub(crate) fn on_refused(&mut self, room: RoomId, cmid: Cmid) -> bool {
        let Some(removed) = self.remove(room, cmid) else { return false };
        let predecessor = removed.fixed.and_then(|(_, prev)| prev);
        for item in self.rooms.get_mut(&room).into_iter().flat_map(|queue| &mut queue.items) {
            if let Some((_, prev)) = &mut item.fixed
                && *prev == Some(cmid)
            {
                *prev = predecessor;
            }
        }
        true
    }

    /// Handles a temporary refusal: the request and those queued behind it are sent later.
    pub fn defer(&mut self, id: u32, now_us: u64, retry_after_ms: Option<u32>) {
        let Some((room, cmid)) = self.in_flight.remove(&id) else { return };
        let Some(queue) = self.rooms.get_mut(&room) else { return };
        let backoff_us = BACKOFF_US.delay(queue.consecutive_refusals);
        queue.consecutive_refusals += 1;
        let wait = retry_after_ms.map_or(backoff_us, |ms| u64::from(ms) * 1000);
        queue.not_before = queue.not_before.max(now_us + wait);
        if let Some(item) = queue.items.iter_mut().find(|item| item.cmid == cmid) {
            item.in_flight = false;
        }
    }

    /// Marks all requests in flight for resending, except those whose event has arrived. Those are removed and returned.
    pub(crate) fn on_disconnect(&mut self) -> Vec<(RoomId, Cmid, u64)> {
        self.in_flight.clear();
        let seen = |(room, queue): (&RoomId, &Queue)| {
            queue.items.iter().filter_map(|item| Some((*room, item.cmid, item.seen?))).collect::<Vec<_>>()
        };
        let committed: Vec<_> = self.rooms.iter().flat_map(seen).collect();
        for (room, cmid, _) in &committed {
            self.remove(*room, *cmid);
        }
        for queue in self.rooms.values_mut() {
            queue.not_before = 0;
            queue.consecutive_refusals = 0;
            queue.items.iter_mut().for_each(|item| item.in_flight = false);
        }
        committed
    }

    fn remove(&mut self, room: RoomId, cmid: Cmid) -> Option<Item> {
        self.in_flight.retain(|_, key| *key != (room, cmid));
        let queue = self.rooms.get_mut(&room)?;
        let position = queue.items.iter().position(|item| item.cmid == cmid)?;
        let item = queue.items.remove(position);
        if queue.items.is_empty() {
            self.rooms.remove(&room);
        }
        item
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cmid(n: u8) -> Cmid {
        Cmid::from_bytes([n; 16])
    }
    fn room() -> RoomId {
        RoomId::from_bytes([1; 16])
    }
    fn post(text: &str) -> RoomCommand {
        RoomCommand::Post { text: text.to_owned(), reply: None, origin: None }
    }
    /// Returns `(id, cmid, after, prev)` of each request that `send_due` sends.
    fn sent(outbox: &mut Outbox, now_us: u64, head: u64) -> Vec<(u32, u8, u64, Option<u8>)> {
        let mut out = Vec::new();
        outbox.send_due(now_us, |_| head, &mut out);
        let headers = out.iter().map(|frame| request::parts(frame).unwrap().0);
        headers.map(|o| (o.id, o.cmid.as_bytes()[0], o.after, o.prev.map(|p| p.as_bytes()[0]))).collect()
    }
    fn with_posts(count: u8) -> Outbox {
        let mut outbox = Outbox::default();
        (1..=count).for_each(|n| outbox.push(room(), cmid(n), post("x")));
        outbox
    }

    #[test]
    fn retry_is_identical_even_if_the_head_has_moved() {
        let mut outbox = with_posts(2);
        assert_eq!(sent(&mut outbox, 0, 5), [(1, 1, 5, None), (2, 2, 5, Some(1))]);
        outbox.on_disconnect();
        assert_eq!(sent(&mut outbox, 0, 9), [(3, 1, 5, None), (4, 2, 5, Some(1))]);
    }

    #[test]
    fn temporary_refusal_backs_off_and_preserves_order() {
        let mut outbox = with_posts(3);
        sent(&mut outbox, 0, 0);
        outbox.defer(1, 0, Some(20));
        outbox.defer(2, 0, None);
        assert_eq!(sent(&mut outbox, 19_999, 0), []);
        assert_eq!(outbox.due_us(), Some(20_000));
        assert_eq!(sent(&mut outbox, 20_000, 0), [(4, 1, 0, None), (5, 2, 0, Some(1))]);
        outbox.defer(3, 20_000, Some(1));
        assert_eq!(sent(&mut outbox, 21_000, 0), [(6, 3, 0, Some(2))]);
    }

    #[test]
    fn prev_skips_a_permanently_refused_request() {
        let mut outbox = with_posts(3);
        sent(&mut outbox, 0, 0);
        assert!(outbox.on_refused(room(), cmid(2)));
        outbox.on_disconnect();
        assert_eq!(sent(&mut outbox, 0, 0), [(4, 1, 0, None), (5, 3, 0, Some(1))]);
    }

    #[test]
    fn request_whose_event_arrived_is_neither_prev_nor_resent() {
        let mut outbox = with_posts(1);
        sent(&mut outbox, 0, 0);
        assert!(outbox.mark_seen(room(), cmid(1), 8));
        outbox.push(room(), cmid(2), post("x"));
        assert_eq!(sent(&mut outbox, 0, 8), [(2, 2, 8, None)]);
        assert_eq!(outbox.on_disconnect(), [(room(), cmid(1), 8)]);
        assert_eq!(sent(&mut outbox, 0, 8), [(3, 2, 8, None)]);
    }

    #[test]
    fn requests_in_flight_respect_the_limit() {
        let mut outbox = with_posts(5);
        outbox.set_in_flight_max(2);
        assert_eq!(sent(&mut outbox, 0, 0).len(), 2);
        assert_eq!(sent(&mut outbox, 0, 0).len(), 0);
        assert_eq!(outbox.due_us(), None, "a timer that is already due would spin");
        assert!(outbox.on_committed(room(), cmid(1)) && !outbox.on_committed(room(), cmid(1)));
        assert_eq!(sent(&mut outbox, 0, 1), [(3, 3, 1, Some(2))]);
        assert_eq!(outbox.count(), 4);
    }
}
