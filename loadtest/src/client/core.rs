//! Pure. The state machine of one device: handles frames, requests and disconnects, and returns effects for the driver.
//!
//! Invariant: a request stays unanswered until an `ok`, a permanent `error`, or its own event with the same cmid arrives.

use std::collections::HashMap;

use schema::client::{self, Resume, RoomCommand};
use schema::error::ErrorEvent;
use schema::server::{Behind, Done, Gap, History, Ready, RoomState};
use schema::{ClientEvent, Cmid, DeviceId, ErrorCode, Event, RoomId, ServerEvent, UserId};

use super::handshake;
use super::log::{OfferResult, RoomLog};
use super::outbox::Outbox;
use crate::history::{Entry, ObservedEvent, RequestKey};

/// Delay before a refused gap fill is retried, unless the refusal specifies one.
const FILL_RETRY_DELAY_US: u64 = 50_000;

/// The final outcome of an ordered request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request was committed. `seq` is `None` if it changed nothing.
    Committed {
        seq: Option<u64>,
    },
    Refused(ErrorEvent),
}

/// Where a device starts reading a room that is new to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// From seq 1.
    Beginning,
    /// From the current head.
    Head,
}

/// The parameters of a `history` request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageRequest {
    pub room: RoomId,
    pub before: Option<u64>,
    pub after: Option<u64>,
    pub limit: Option<u16>,
}

#[derive(Debug, Default)]
pub struct Effects {
    pub send: Vec<ClientEvent>,
    pub record: Vec<Entry>,
    /// Requests that reached their final outcome.
    pub finished: Vec<(Cmid, Outcome)>,
    pub pages: Vec<(u32, Result<History, ErrorEvent>)>,
    /// The node asked the client to reconnect after this delay.
    pub reconnect_ms: Option<u32>,
}

#[derive(Debug)]
pub struct Core {
    pub user: UserId,
    pub device: DeviceId,
    start: Start,
    rooms: HashMap<RoomId, RoomLog>,
    outbox: Outbox,
    /// Page requests in flight: the room, the request time, and whether the page fills a gap.
    pages: HashMap<u32, (RoomId, u64, bool)>,
    /// The retry times of deferred gap fills.
    fill_retries: HashMap<RoomId, u64>,
    ready: bool,
    page_max: u16,
    pub heartbeat_ms: u32,
    /// The number of events that the node pushed.
    pub delivered: u64,
    /// The number of pushed events that the device already had.
    pub duplicates: u64,
    /// The number of rooms that the device dropped because reading their history was permanently refused.
    pub given_up: u64,
}

impl Core {
    pub fn new(user: UserId, device: DeviceId, start: Start) -> Self {
        Self {
            user,
            device,
            start,
            rooms: HashMap::new(),
            outbox: Outbox::default(),
            pages: HashMap::new(),
            fill_retries: HashMap::new(),
            ready: false,
            page_max: 200,
            heartbeat_ms: 30_000,
            delivered: 0,
            duplicates: 0,
            given_up: 0,
        }
    }

    pub fn is_ready(&self) -> bool {
        self.ready
    }
    pub fn unanswered(&self) -> usize {
        self.outbox.count()
    }
    pub fn room(&self, room: RoomId) -> Option<&RoomLog> {
        self.rooms.get(&room)
    }
    pub fn last_seq(&self, room: RoomId) -> u64 {
        self.rooms.get(&room).map_or(0, RoomLog::last_seq)
    }
    pub fn rooms(&self) -> impl Iterator<Item = (RoomId, &RoomLog)> {
        self.rooms.iter().map(|(room, log)| (*room, log))
    }
    pub fn due_us(&self) -> Option<u64> {
        let due = self.outbox.due_us().into_iter().chain(self.fill_retries.values().copied()).min();
        if self.ready { due } else { None }
    }

    /// Sends the first frame of a connection.
    pub fn hello(&mut self, token: String, fx: &mut Effects) {
        let mut resume: Vec<_> = self.rooms.iter().map(|(room, log)| Resume { room: *room, seq: log.last_seq() }).collect();
        resume.sort_by_key(|it| it.room);
        fx.record.push(Entry::Hello { resume: resume.clone() });
        fx.send.push(handshake::hello(token, self.device, resume));
    }

    pub fn submit(&mut self, now_us: u64, room: RoomId, cmid: Cmid, command: RoomCommand, fx: &mut Effects) {
        self.outbox.push(room, cmid, command);
        self.send_due(now_us, fx);
    }

    /// Returns the ID under which the page will appear in `Effects::pages`.
    pub(crate) fn request_page(&mut self, now_us: u64, request: PageRequest, fx: &mut Effects) -> u32 {
        self.send_page_request(now_us, request, false, fx)
    }

    pub fn ping(&mut self, fx: &mut Effects) {
        let id = self.outbox.next_id();
        fx.send.push(ClientEvent::Ping(client::Ping { id }));
    }

    /// Sends queued requests and the retries that are due.
    pub fn send_due(&mut self, now_us: u64, fx: &mut Effects) {
        if !self.ready {
            return;
        }
        let due: Vec<_> = self.fill_retries.iter().filter(|(_, at)| **at <= now_us).map(|(room, _)| *room).collect();
        for room in due {
            self.fill_retries.remove(&room);
            self.fill(now_us, room, fx);
        }
        let mut frames = Vec::new();
        self.outbox.send_due(now_us, |room| self.rooms.get(&room).map_or(0, RoomLog::last_seq), &mut frames);
        for request in frames {
            fx.record.push(Entry::Sent { request: request.clone() });
            fx.send.push(request);
        }
    }

    pub(crate) fn on_disconnect(&mut self, fx: &mut Effects) {
        self.ready = false;
        for (room, cmid, seq) in self.outbox.on_disconnect() {
            record_commit(room, cmid, Some(seq), fx);
        }
        self.rooms.values_mut().for_each(RoomLog::on_disconnect);
        self.fill_retries.clear();
        for (id, (_, _, fill)) in self.pages.drain() {
            if !fill {
                fx.pages.push((id, Err(ErrorEvent::new(id, ErrorCode::Unavailable))));
            }
        }
        fx.record.push(Entry::Lost {});
    }

    /// Returns the final history entry: the unanswered requests and the last seq of each room.
    pub fn end(&self) -> Entry {
        let mut unknown: Vec<_> = self.outbox.unanswered().map(|(room, cmid)| RequestKey { room, cmid }).collect();
        let mut have: Vec<_> = self.rooms.iter().map(|(room, log)| Resume { room: *room, seq: log.last_seq() }).collect();
        unknown.sort();
        have.sort_by_key(|it| it.room);
        Entry::End { unknown, have }
    }

    pub fn handle_event(&mut self, now_us: u64, frame: ServerEvent, fx: &mut Effects) {
        match frame {
            ServerEvent::Ready(ready) => self.on_ready(now_us, ready, fx),
            ServerEvent::Event(event) => self.on_event(now_us, &event, fx),
            ServerEvent::Events(batch) => batch.events.iter().for_each(|event| self.on_event(now_us, event, fx)),
            ServerEvent::Ok(done) => self.on_ok(done, fx),
            ServerEvent::Error(ErrorEvent { id: 0, retry_after_ms, .. }) if !self.ready => fx.reconnect_ms = retry_after_ms,
            ServerEvent::Error(refusal) => self.on_error(now_us, refusal, fx),
            ServerEvent::Room(state) => self.on_room(now_us, &state, fx),
            ServerEvent::Gap(gap) => self.on_gap(now_us, gap, fx),
            ServerEvent::Behind(behind) => self.on_behind(now_us, behind, fx),
            ServerEvent::History(page) => self.on_page(now_us, page, fx),
            ServerEvent::Reconnect(it) => fx.reconnect_ms = Some(it.delay_ms),
            _ => {}
        }
        self.send_due(now_us, fx);
    }

    fn on_ready(&mut self, now_us: u64, ready: Ready, fx: &mut Effects) {
        self.ready = true;
        self.heartbeat_ms = ready.heartbeat_ms;
        self.page_max = ready.limits.page_max.max(1);
        self.outbox.set_in_flight_max(usize::from(ready.limits.requests_in_flight_max));
        fx.record.push(Entry::Ready { heads: ready.rooms.iter().map(|it| Resume { room: it.room, seq: it.head }).collect() });
        self.rooms.retain(|room, _| ready.rooms.iter().any(|it| it.room == *room));
        for state in &ready.rooms {
            self.open_room(now_us, state, fx);
        }
    }

    fn on_room(&mut self, now_us: u64, state: &RoomState, fx: &mut Effects) {
        fx.record.push(Entry::Joined { room: state.room, head: state.head });
        self.open_room(now_us, state, fx);
    }

    /// Starts tracking a room that is new to this device. For a known room, the node replays the missed events by itself.
    fn open_room(&mut self, now_us: u64, state: &RoomState, fx: &mut Effects) {
        let known = self.rooms.contains_key(&state.room);
        let start_seq = if self.start == Start::Head { state.head } else { 0 };
        let log = self.rooms.entry(state.room).or_insert_with(|| RoomLog::after(start_seq));
        log.raise_head(state.head);
        if !known && !log.is_caught_up() {
            self.fill(now_us, state.room, fx);
        }
    }

    fn on_event(&mut self, now_us: u64, event: &Event, fx: &mut Effects) {
        self.delivered += 1;
        let seen = ObservedEvent::of(event);
        fx.record.push(Entry::Delivered { room: event.room, event: seen });
        self.match_own_event(event, fx);
        let start_seq = if self.start == Start::Head { event.seq - 1 } else { 0 };
        let log = self.rooms.entry(event.room).or_insert_with(|| RoomLog::after(start_seq));
        match log.offer(seen) {
            OfferResult::Next => {}
            OfferResult::Double => self.duplicates += 1,
            OfferResult::Ahead => self.fill(now_us, event.room, fx),
        }
        if event.body.removed() == Some(self.user) {
            self.rooms.remove(&event.room);
        }
    }

    /// Resolves a request by its own event, unless it is in flight on this connection: the event may just have overtaken its `ok`.
    fn match_own_event(&mut self, event: &Event, fx: &mut Effects) {
        let is_own = event.user == self.user;
        if is_own && !self.outbox.mark_seen(event.room, event.cmid, event.seq) && self.outbox.on_committed(event.room, event.cmid) {
            record_commit(event.room, event.cmid, Some(event.seq), fx);
        }
    }

    fn on_ok(&mut self, done: Done, fx: &mut Effects) {
        let Some((room, cmid)) = self.outbox.request_by_id(done.id) else { return };
        if self.outbox.on_committed(room, cmid) {
            record_commit(room, cmid, done.seq, fx);
        }
    }

    fn on_error(&mut self, now_us: u64, refusal: ErrorEvent, fx: &mut Effects) {
        if let Some((room, _, fill)) = self.pages.remove(&refusal.id) {
            return self.on_page_refused(now_us, room, fill, refusal, fx);
        }
        let Some((room, cmid)) = self.outbox.request_by_id(refusal.id) else { return };
        if refusal.code.is_temporary() {
            fx.record.push(Entry::Deferred { room, cmid, code: refusal.code });
            self.outbox.defer(refusal.id, now_us, refusal.retry_after_ms);
        } else if self.outbox.on_refused(room, cmid) {
            fx.record.push(Entry::Refused { room, cmid, code: refusal.code });
            fx.finished.push((cmid, Outcome::Refused(refusal)));
        }
    }

    fn on_gap(&mut self, now_us: u64, gap: Gap, fx: &mut Effects) {
        fx.record.push(Entry::Gap { room: gap.room, from: gap.from, to: gap.to });
        if let Some(log) = self.rooms.get_mut(&gap.room) {
            log.raise_head(gap.to);
            self.fill(now_us, gap.room, fx);
        }
    }

    fn on_behind(&mut self, now_us: u64, behind: Behind, fx: &mut Effects) {
        fx.record.push(Entry::Behind { room: behind.room, head: behind.head });
        if let Some(log) = self.rooms.get_mut(&behind.room) {
            log.raise_head(behind.head);
            self.fill(now_us, behind.room, fx);
        }
    }

    fn on_page(&mut self, now_us: u64, page: History, fx: &mut Effects) {
        let Some((room, requested, fill)) = self.pages.remove(&page.id) else { return };
        let events: Vec<_> = page.events.iter().map(ObservedEvent::of).collect();
        if let Some(log) = self.rooms.get_mut(&room)
            && fill
        {
            log.filling = false;
            events.iter().for_each(|it| {
                log.offer(*it);
            });
            log.raise_head(page.head);
            page.events.iter().for_each(|event| self.match_own_event(event, fx));
            self.fill(now_us, room, fx);
        }
        fx.record.push(Entry::Page { room, requested, fill, from: page.from, to: page.to, head: page.head, events });
        if !fill {
            fx.pages.push((page.id, Ok(page)));
        }
    }

    /// Requests the next missing events, one page at a time.
    fn fill(&mut self, now_us: u64, room: RoomId, fx: &mut Effects) {
        let Some(log) = self.rooms.get_mut(&room) else { return };
        if log.filling || log.is_caught_up() {
            return;
        }
        log.filling = true;
        let request = PageRequest { room, before: None, after: Some(log.last_seq()), limit: Some(self.page_max) };
        self.send_page_request(now_us, request, true, fx);
    }

    fn on_page_refused(&mut self, now_us: u64, room: RoomId, fill: bool, refusal: ErrorEvent, fx: &mut Effects) {
        if !fill {
            return fx.pages.push((refusal.id, Err(refusal)));
        }
        if !refusal.code.is_temporary() {
            self.rooms.remove(&room);
            self.given_up += 1;
        } else if let Some(log) = self.rooms.get_mut(&room) {
            log.filling = false;
            self.fill_retries.insert(room, now_us + refusal.retry_after_ms.map_or(FILL_RETRY_DELAY_US, |ms| u64::from(ms) * 1000));
        }
    }

    fn send_page_request(&mut self, now_us: u64, request: PageRequest, fill: bool, fx: &mut Effects) -> u32 {
        let id = self.outbox.next_id();
        let PageRequest { room, before, after, limit } = request;
        self.pages.insert(id, (room, now_us, fill));
        fx.send.push(ClientEvent::History(client::History { id, room, before, after, around: None, at: None, limit, totals: false }));
        id
    }
}

fn record_commit(room: RoomId, cmid: Cmid, seq: Option<u64>, fx: &mut Effects) {
    fx.record.push(Entry::Acked { room, cmid, seq });
    fx.finished.push((cmid, Outcome::Committed { seq }));
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
