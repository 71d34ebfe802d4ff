//! Pure. The sending side of a virtual user: scheduled actions, retries and resends after a disconnect. `receive` handles incoming events.
//!
//! Invariant: a request is in flight until an `ok`, a permanent `error` or its own event arrives.

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use schema::client::{self, Resume, RoomCommand};
use schema::wire::Format;
use schema::{ClientEvent, Cmid, DeviceId, RoomId, UserId};

use super::cursor::RoomCursor;
use super::sdk::{ReadMarker, SdkTimers};
use crate::client::outbox::Outbox;
use crate::client::{attention, handshake};
use crate::history::{Entry, RequestKey};
use crate::measure::ActionKind;
use crate::report::ViolationKind;
use crate::run::accounting::Accounting;
use crate::run::liveness::Liveness;
use crate::run::text::Marker;

/// The limit for each kind of request that awaits a response or a connection. Reaching it means that the node is far behind.
pub(crate) const IN_FLIGHT_MAX: usize = 10_000;
/// Much shorter than the SDK's limit, so that latencies show when the nodes recovered.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct Core {
    pub number: u32,
    pub user: UserId,
    pub device: DeviceId,
    pub format: Format,
    /// Whether history is recorded for the checker.
    pub(super) recording: bool,
    pub(super) rooms: Vec<Room>,
    pub(super) outbox: Outbox,
    pub(super) pending: HashMap<Cmid, PendingRequest>,
    /// Unordered requests in flight: pages, reads and pings.
    pub(super) queries: HashMap<u32, Query>,
    pub(super) ready: bool,
    /// Set when a draining or busy node asks the device to reconnect after this delay. No new requests are sent to that node.
    pub(super) requested_delay: Option<Duration>,
    /// The origin that the last `reconnect` named, until the user has chosen the next node.
    pub(super) requested_node: Option<Box<str>>,
    pub(super) page_max: u16,
    pub liveness: Liveness,
    /// Set while a new connection has not yet received everything that it missed.
    pub(super) catch_up: Option<CatchUp>,
    /// The index of the room on this user's screen, which follows their actions. With `None` the user never sends `show`.
    pub shown: Option<usize>,
    /// With `None`, each read and typing action is sent at once, and no receipts are.
    pub sdk: Option<Box<SdkTimers>>,
    /// From the next attention report until the end of the reports.
    pub(super) attention_us: Range<u64>,
    /// The longest delay before a reconnect or a retry, unless the node asks for more.
    pub backoff_max: Duration,
    /// Set from a disconnect that the scenario planned until the first connection attempt after it has ended.
    pub(super) is_away: bool,
    /// The end of the latest planned offline period, on the run clock.
    away_until_us: u64,
}

/// When an action was scheduled and when it was performed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    pub intended_us: u64,
    pub actual_us: u64,
}

/// A connect or resume that is being timed.
#[derive(Clone, Copy, Debug)]
pub(super) struct CatchUp {
    pub timing: Timing,
    pub kind: ActionKind,
}

#[derive(Debug)]
pub(super) struct Room {
    /// The room's number in the plan.
    pub number: u32,
    pub id: RoomId,
    pub cursor: RoomCursor,
    pub is_started: bool,
    /// The number of marked messages that this user has queued in the outbox.
    queued: u32,
    /// The seq of this user's last committed message.
    pub last_own_seq: Option<u64>,
    /// The room's ordinal when this device first saw it.
    pub ordinal: u64,
    /// Consecutive refusals of the page that fills a gap.
    pub fill_refusals: u32,
}

impl Room {
    /// The seq and ordinal of the last contiguous event.
    fn position(&self, accounting: &Accounting) -> (u64, u64) {
        let seq = self.cursor.received();
        (seq, accounting.ledger.ordinal(self.number, seq).unwrap_or(self.ordinal))
    }
}

#[derive(Debug)]
pub(super) struct PendingRequest {
    pub kind: ActionKind,
    pub room: usize,
    /// The number in the request's marker, if it has one.
    pub message_number: Option<u32>,
    pub refusals: u32,
    pub timing: Timing,
}

#[derive(Debug)]
pub(super) enum Query {
    Action(ActionKind, Timing),
    Attention,
    Fill { room: usize, sent_us: u64 },
    Page { room: usize, sent_us: u64, timing: Timing },
}

#[derive(Debug, Default)]
pub struct Effects {
    pub send: Vec<ClientEvent>,
    pub record: Vec<Entry>,
}

impl Core {
    /// `rooms` holds each room's number and ID, sorted by number.
    pub fn new(number: u32, user: UserId, device: DeviceId, format: Format, rooms: &[(u32, RoomId)], recording: bool) -> Self {
        let rooms = rooms.iter().map(|(number, id)| Room {
            number: *number,
            id: *id,
            cursor: RoomCursor::default(),
            is_started: false,
            queued: 0,
            last_own_seq: None,
            ordinal: 0,
            fill_refusals: 0,
        });
        Self {
            number,
            user,
            device,
            format,
            recording,
            rooms: rooms.collect(),
            outbox: Outbox::default(),
            pending: HashMap::new(),
            queries: HashMap::new(),
            ready: false,
            requested_delay: None,
            requested_node: None,
            page_max: 200,
            liveness: Liveness::default(),
            catch_up: None,
            shown: None,
            sdk: None,
            attention_us: 0..0,
            backoff_max: BACKOFF_MAX,
            is_away: false,
            away_until_us: 0,
        }
    }

    pub fn is_ready(&self) -> bool {
        self.ready
    }
    pub fn in_flight(&self) -> usize {
        self.pending.len()
    }
    /// The scheduled actions that await a response.
    pub fn unanswered(&self) -> impl Iterator<Item = (ActionKind, Timing)> {
        let queries = self.queries.values().filter_map(|query| match *query {
            Query::Action(kind, timing) => Some((kind, timing)),
            Query::Page { timing, .. } => Some((ActionKind::Page, timing)),
            Query::Fill { .. } | Query::Attention => None,
        });
        self.pending.values().map(|request| (request.kind, request.timing)).chain(queries)
    }
    /// Returns the reconnect delay if the node requested one. It is zero for a ready connection with pending requests.
    pub(crate) fn reconnect_delay(&self) -> Option<Duration> {
        self.requested_delay.map(|delay| if self.pending.is_empty() || !self.ready { delay } else { Duration::ZERO })
    }
    /// Whether a response may still arrive on this connection.
    pub fn awaits_response(&self) -> bool {
        self.outbox.has_in_flight() || !self.queries.is_empty()
    }
    /// Whether all requests were answered and every room has reached its entry in `heads`.
    pub fn is_settled(&self, heads: &[u64]) -> bool {
        self.ready && self.pending.is_empty() && self.rooms.iter().all(|room| room.cursor.received() >= heads[room.number as usize])
    }
    /// Yields each room's number, starting seq and last contiguous seq received.
    pub(crate) fn room_progress(&self) -> impl Iterator<Item = (u32, u64, u64)> {
        self.rooms.iter().map(|room| (room.number, room.cursor.base(), room.cursor.received()))
    }
    pub fn due_us(&self) -> Option<u64> {
        let fills = self.rooms.iter().filter_map(|room| room.cursor.fill_at_us);
        let markers = self.sdk.as_ref().and_then(|sdk| sdk.due_us());
        let attention = self.attention_us.clone().next();
        if self.can_send() { self.outbox.due_us().into_iter().chain(fills).chain(markers).chain(attention).min() } else { None }
    }

    /// Sends the first frame of a connection. `timing` is that of the connection attempt.
    pub fn hello(&mut self, token: String, timing: Timing, fx: &mut Effects) {
        let started_rooms = self.rooms.iter().filter(|room| room.is_started);
        let resume: Vec<_> = started_rooms.map(|room| Resume { room: room.id, seq: room.cursor.received() }).collect();
        let kind = if self.rooms.iter().any(|room| room.is_started) { ActionKind::Resume } else { ActionKind::Connect };
        self.catch_up = Some(CatchUp { timing, kind });
        self.record(fx, || Entry::Hello { resume: resume.clone() });
        fx.send.push(handshake::hello(token, self.device, resume));
    }

    /// Starts an offline period that the scenario planned. It is not the server's doing, so it adds to no latency and no error count.
    pub(super) fn go_away(&mut self, now_us: u64, duration_us: u64) {
        let from_us = self.away_until_us.max(now_us);
        self.is_away = true;
        self.away_until_us = from_us.max(now_us + duration_us);
        let paused_us = self.away_until_us - from_us;
        for request in self.pending.values_mut() {
            request.timing.intended_us += paused_us;
            request.timing.actual_us += paused_us;
        }
    }

    /// An action that was due during a planned offline period is timed from its end.
    fn after_absence(&self, timing: Timing) -> Timing {
        Timing { intended_us: timing.intended_us.max(self.away_until_us), actual_us: timing.actual_us.max(self.away_until_us) }
    }

    /// Performs a scheduled action.
    pub fn perform(&mut self, kind: ActionKind, room: u32, bytes: u32, timing: Timing, accounting: &mut Accounting, fx: &mut Effects) {
        let Ok(room_index) = self.rooms.binary_search_by_key(&room, |room| room.number) else { return };
        if self.shown.is_some_and(|shown| shown != room_index) {
            self.shown = Some(room_index);
            self.show(fx);
        }
        if self.is_held_by_sdk(kind, room_index, timing.actual_us, accounting, fx) {
            return;
        }
        let is_ordered = matches!(kind, ActionKind::Post | ActionKind::Edit | ActionKind::React);
        if self.is_away && !is_ordered {
            return;
        }
        accounting.tally.record_start(kind);
        match kind {
            _ if is_ordered => self.submit(kind, room_index, bytes, timing, accounting, fx),
            // Reads, typing and pages are not sent without a usable connection.
            _ if !self.can_send() || self.queries.len() >= IN_FLIGHT_MAX => accounting.tally.of_mut(kind).count_disconnected(),
            ActionKind::Typing => {
                fx.send.push(ClientEvent::Typing(client::Typing { room: self.rooms[room_index].id, on: true }));
                accounting.tally.record_done(kind, timing.actual_us - timing.intended_us, 0);
            }
            ActionKind::Page => self.page(room_index, None, timing.actual_us, Some(timing), fx),
            ActionKind::Read => {
                let (seq, ordinal) = self.rooms[room_index].position(accounting);
                self.read(room_index, seq, ordinal, timing, fx);
            }
            _ => {
                let id = self.register_query(Query::Action(ActionKind::Ping, timing));
                fx.send.push(ClientEvent::Ping(client::Ping { id }));
            }
        }
    }

    /// Tells the SDK's timers of an action, and returns whether they postpone or drop it. A post also ends the user's typing.
    fn is_held_by_sdk(&mut self, kind: ActionKind, room_index: usize, now_us: u64, accounting: &Accounting, fx: &mut Effects) -> bool {
        let Some(sdk) = &mut self.sdk else { return false };
        let room = &self.rooms[room_index];
        match kind {
            ActionKind::Read => {
                let (seq, ordinal) = room.position(accounting);
                sdk.read(room_index, seq, ordinal, now_us);
                true
            }
            ActionKind::Typing => !sdk.typing(room_index, true, now_us),
            ActionKind::Post if sdk.typing(room_index, false, now_us) && self.ready => {
                fx.send.push(ClientEvent::Typing(client::Typing { room: room.id, on: false }));
                false
            }
            _ => false,
        }
    }

    /// Sends the read markers, receipts and drafts that are due. A marker or draft counts as an action that was scheduled for that time.
    pub(crate) fn send_markers(&mut self, now_us: u64, accounting: &mut Accounting, fx: &mut Effects) {
        let can_send = self.can_send();
        let Some(sdk) = self.sdk.as_mut().filter(|_| can_send) else { return };
        let reads = sdk.take_reads(now_us);
        let receipts = sdk.take_receipts(now_us, |room| self.rooms[room].cursor.received());
        for (room, due_us, has_text) in sdk.take_drafts(now_us) {
            // `ActionKind` is released, so drafts have no row of their own.
            accounting.tally.record_start(ActionKind::Typing);
            let id = self
                .register_query(Query::Action(ActionKind::Typing, self.after_absence(Timing { intended_us: due_us, actual_us: now_us })));
            let text = if has_text { format!("The beginning of a message, in its version {id}") } else { String::new() };
            fx.send.push(ClientEvent::Draft(client::Draft { id, room: self.rooms[room].id, text }));
        }
        for ReadMarker { room, seq, ordinal, due_us } in reads {
            accounting.tally.record_start(ActionKind::Read);
            self.read(room, seq, ordinal, self.after_absence(Timing { intended_us: due_us, actual_us: now_us }), fx);
        }
        for (room, seq) in receipts {
            fx.send.push(ClientEvent::Delivered(client::Delivered { room: self.rooms[room].id, seq }));
        }
    }

    pub(super) fn show(&self, fx: &mut Effects) {
        if let Some(room_index) = self.shown.filter(|_| self.ready) {
            fx.send.push(ClientEvent::Show(client::Show { rooms: vec![self.rooms[room_index].id] }));
        }
    }

    pub fn ping(&mut self, fx: &mut Effects) {
        let id = self.outbox.next_id();
        fx.send.push(ClientEvent::Ping(client::Ping { id }));
    }

    /// Submits an ordered request. An edit or reaction without a target message becomes a post.
    fn submit(&mut self, kind: ActionKind, room_index: usize, bytes: u32, timing: Timing, accounting: &mut Accounting, fx: &mut Effects) {
        let now_us = timing.actual_us;
        let timing = self.after_absence(timing);
        let room = &mut self.rooms[room_index];
        if self.pending.len() >= IN_FLIGHT_MAX {
            let description = format!("user {} has {IN_FLIGHT_MAX} requests in flight, so this one was not sent", self.number);
            return accounting.ledger.violations.add(ViolationKind::Wrong, room.id, None, description);
        }
        let target = match kind {
            ActionKind::Edit => room.last_own_seq,
            // A device can only react to a message that it has received.
            ActionKind::React => accounting.ledger.last_message(room.number).filter(|seq| *seq <= room.cursor.received()),
            _ => None,
        };
        let mut number = None;
        let mut text = || {
            room.queued += 1;
            number = Some(room.queued);
            let lag_us = timing.actual_us.saturating_sub(timing.intended_us);
            let marker = Marker { room: room.number, sender: self.number, number: room.queued, intended_us: timing.intended_us, lag_us };
            if accounting.prose { marker.prose(bytes as usize) } else { marker.text(bytes as usize) }
        };
        let command = match (kind, target) {
            (ActionKind::Edit, Some(target)) => RoomCommand::Edit { target, text: text() },
            (ActionKind::React, Some(target)) => RoomCommand::React { target, emoji: "👍".to_owned(), on: true },
            _ => RoomCommand::Post { text: text(), reply: None, origin: None },
        };
        let cmid = self.cmid(now_us);
        self.outbox.push(self.rooms[room_index].id, cmid, command);
        self.pending.insert(cmid, PendingRequest { kind, room: room_index, message_number: number, refusals: 0, timing });
        accounting.in_flight += 1;
        accounting.counts.submitted += 1;
        self.pump(now_us, fx);
    }

    /// Builds a UUIDv7 from the run clock. The user number and a counter make it unique.
    fn cmid(&mut self, now_us: u64) -> Cmid {
        let id = self.outbox.next_id();
        let mut random = [0; 10];
        random[..4].copy_from_slice(&self.number.to_be_bytes());
        random[4..8].copy_from_slice(&id.to_be_bytes());
        random[8..].copy_from_slice(&self.device.as_bytes()[14..]);
        Cmid(uuid::Builder::from_unix_timestamp_millis(now_us / 1000, &random).into_uuid())
    }

    fn read(&mut self, room_index: usize, seq: u64, ordinal: u64, timing: Timing, fx: &mut Effects) {
        let room = self.rooms[room_index].id;
        let id = self.register_query(Query::Action(ActionKind::Read, timing));
        fx.send.push(ClientEvent::Read(client::Read { id, room, seq, ordinal }));
    }

    fn page(&mut self, room_index: usize, after: Option<u64>, now_us: u64, timing: Option<Timing>, fx: &mut Effects) {
        let room = self.rooms[room_index].id;
        let query = match timing {
            Some(timing) => Query::Page { room: room_index, sent_us: now_us, timing },
            None => Query::Fill { room: room_index, sent_us: now_us },
        };
        let limit = if timing.is_some() { Some(50) } else { Some(self.page_max) };
        let id = self.register_query(query);
        fx.send.push(ClientEvent::History(client::History { id, room, before: None, after, around: None, at: None, limit, totals: false }));
    }

    fn register_query(&mut self, query: Query) -> u32 {
        let id = self.outbox.next_id();
        self.queries.insert(id, query);
        id
    }

    fn can_send(&self) -> bool {
        self.ready && self.requested_delay.is_none() && !self.is_away
    }

    /// Sends the requests, page fetches and attention reports that are due, including retries.
    pub(crate) fn pump(&mut self, now_us: u64, fx: &mut Effects) {
        if !self.can_send() {
            return;
        }
        if !self.attention_us.is_empty() && self.attention_us.start <= now_us {
            self.attention_us.start = now_us + attention::INTERVAL.as_micros() as u64;
            let id = self.register_query(Query::Attention);
            fx.send.push(attention::report(id, true));
        }
        for room_index in 0..self.rooms.len() {
            if self.rooms[room_index].cursor.fill_at_us.is_some_and(|at| at <= now_us) {
                self.fill(room_index, now_us, fx);
            }
        }
        let rooms = &self.rooms;
        let received = |id: RoomId| rooms.iter().find(|room| room.id == id).map_or(0, |room| room.cursor.received());
        let mut requests = Vec::new();
        self.outbox.send_due(now_us, received, &mut requests);
        for request in requests {
            self.record(fx, || Entry::Sent { request: request.clone() });
            fx.send.push(request);
        }
    }

    pub(crate) fn on_disconnect(&mut self, now_us: u64, accounting: &mut Accounting, fx: &mut Effects) {
        (self.ready, self.requested_delay) = (false, None);
        for (_, cmid, seq) in self.outbox.on_disconnect() {
            self.on_committed(cmid, Some(seq), now_us, accounting, fx);
        }
        self.report_skipped(accounting);
        self.rooms.iter_mut().for_each(|room| room.cursor.on_disconnect());
        // Queries are not resent after a disconnect; they count as deferred, unless it was planned.
        for (_, query) in self.queries.drain() {
            match query {
                _ if self.is_away => {}
                Query::Action(kind, _) => accounting.tally.of_mut(kind).count_disconnected(),
                Query::Page { .. } => accounting.tally.of_mut(ActionKind::Page).count_disconnected(),
                Query::Fill { .. } | Query::Attention => {}
            }
        }
        self.record(fx, || Entry::Lost {});
    }

    /// Reports the seqs that were skipped on this connection and never arrived late.
    pub(crate) fn report_skipped(&mut self, accounting: &mut Accounting) {
        for room in &mut self.rooms {
            for (from, to) in room.cursor.take_holes() {
                for seq in from..=to.min(from + 100) {
                    let description = format!("seq {seq} was not sent to user {}, while the one after {to} was", self.number);
                    accounting.ledger.violations.add(ViolationKind::Lost, room.id, Some(seq), description);
                }
            }
        }
    }

    /// Ends the run for this user and returns the number of unanswered requests.
    pub fn end(&mut self, accounting: &mut Accounting, fx: &mut Effects) -> u64 {
        self.report_skipped(accounting);
        let mut unknown: Vec<_> = self.outbox.unanswered().map(|(room, cmid)| RequestKey { room, cmid }).collect();
        unknown.sort();
        let count = unknown.len() as u64;
        let mut received: Vec<_> = self.rooms.iter().map(|room| Resume { room: room.id, seq: room.cursor.received() }).collect();
        received.sort_by_key(|it| it.room);
        self.record(fx, || Entry::End { unknown, have: received });
        count
    }

    /// Requests the next page of missing events, if one is due.
    pub(super) fn fill(&mut self, room_index: usize, now_us: u64, fx: &mut Effects) {
        let cursor = &mut self.rooms[room_index].cursor;
        // The events may have arrived since the refusal. The timer must not stay due.
        cursor.fill_at_us.take_if(|at| *at <= now_us);
        if cursor.needs_page(now_us) {
            cursor.filling = true;
            let after = cursor.received();
            self.page(room_index, Some(after), now_us, None, fx);
        }
    }

    pub(super) fn record(&self, fx: &mut Effects, entry: impl FnOnce() -> Entry) {
        if self.recording {
            fx.record.push(entry());
        }
    }
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
