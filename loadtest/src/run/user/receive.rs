//! Pure. The receiving side of a virtual user. It checks the order of deliveries on each connection; the ledger checks their contents.

use std::time::Duration;

use schema::client::Resume;
use schema::error::ErrorEvent;
use schema::heartbeat::HEARTBEAT_LEVEL;
use schema::server::{History, Ready, RoomState};
use schema::{Cmid, Event, EventBody, RoomId, ServerEvent};

use super::core::{CatchUp, Core, Effects, PendingRequest, Query};
use super::cursor::Delivery;
use super::reconnect::backoff;
use crate::history::{Entry, ObservedEvent};
use crate::measure::ActionKind;
use crate::report::ViolationKind;
use crate::run::accounting::Accounting;
use crate::run::ledger::{LedgerEntry, Lookup};
use crate::run::liveness::Liveness;
use crate::run::text::Marker;
use crate::run::wire::{PeekedFrame, peek_frame};

/// The delay before a page is requested again, if the rejection gives none.
const FILL_RETRY_DELAY_US: u64 = 50_000;
/// This many refusals of a request are retried as soon as the node allows. Further ones back off.
const PROMPT_RETRIES: u32 = 3;
/// The protocol level that introduced `show`.
const SHOW_LEVEL: u16 = 4;

impl Core {
    pub(crate) fn on_frame(&mut self, now_us: u64, body: &[u8], accounting: &mut Accounting, fx: &mut Effects) {
        if let Some(singles) = accounting.splitter.split(body, self.format) {
            for event in singles.iter() {
                self.on_delivered(now_us, event.room, event.seq, event.hash, &event.body, accounting, fx);
            }
            return;
        }
        match peek_frame(body, self.format) {
            PeekedFrame::Delivered { room, seq, hash } => self.on_delivered(now_us, room, seq, hash, body, accounting, fx),
            PeekedFrame::Acked { id, seq } => self.on_ok(now_us, id, seq, accounting, fx),
            PeekedFrame::Other(event) => self.on_server_event(now_us, *event, accounting, fx),
            PeekedFrame::Malformed(reason) => {
                let description = format!("user {} received a malformed message: {reason}", self.number);
                accounting.ledger.violations.add(ViolationKind::Wrong, RoomId::default(), None, description);
            }
        }
    }

    fn on_server_event(&mut self, now_us: u64, event: ServerEvent, accounting: &mut Accounting, fx: &mut Effects) {
        match event {
            ServerEvent::Ready(ready) => self.on_ready(now_us, &ready, accounting, fx),
            ServerEvent::Error(refusal) => self.on_error(now_us, &refusal, accounting, fx),
            ServerEvent::Room(state) => self.on_room(&state, accounting, fx),
            ServerEvent::History(page) => self.on_page(now_us, page, accounting, fx),
            ServerEvent::Pong(pong) => self.on_query_response(pong.id, now_us, accounting),
            ServerEvent::Rpc(response) => self.on_query_response(response.id, now_us, accounting),
            ServerEvent::Reconnect(reconnect) => {
                self.requested_delay = Some(Duration::from_millis(reconnect.delay_ms.into()));
                self.requested_node = reconnect.node.map(String::into_boxed_str);
            }
            ServerEvent::Gap(gap) => {
                self.record(fx, || Entry::Gap { room: gap.room, from: gap.from, to: gap.to });
                let Some(room_index) = self.room_index(gap.room, accounting) else { return };
                if !self.rooms[room_index].cursor.on_gap(gap.from, gap.to) {
                    let description = format!("user {} received an unexpected gap from {} to {}", self.number, gap.from, gap.to);
                    accounting.ledger.violations.add(ViolationKind::Wrong, gap.room, Some(gap.from), description);
                }
                self.fill(room_index, now_us, fx);
            }
            ServerEvent::Behind(behind) => {
                self.record(fx, || Entry::Behind { room: behind.room, head: behind.head });
                let Some(room_index) = self.room_index(behind.room, accounting) else { return };
                self.rooms[room_index].cursor.on_behind(behind.head);
                self.fill(room_index, now_us, fx);
            }
            _ => {}
        }
    }

    fn on_ready(&mut self, now_us: u64, ready: &Ready, accounting: &mut Accounting, fx: &mut Effects) {
        self.ready = true;
        self.is_away = false;
        self.liveness = Liveness::new(ready.heartbeat_ms, ready.level < HEARTBEAT_LEVEL);
        self.liveness.on_input(now_us);
        self.shown = self.shown.filter(|_| ready.level >= SHOW_LEVEL);
        self.show(fx);
        self.page_max = ready.limits.page_max.max(1);
        self.outbox.set_in_flight_max(usize::from(ready.limits.requests_in_flight_max));
        let heads = || ready.rooms.iter().map(|it| Resume { room: it.room, seq: it.head }).collect();
        self.record(fx, || Entry::Ready { heads: heads() });
        for state in &ready.rooms {
            let Some(room_index) = self.room_index(state.room, accounting) else { continue };
            if let Some(sdk) = &mut self.sdk {
                sdk.on_ready(room_index, state.read_seq, now_us);
            }
            let room = &mut self.rooms[room_index];
            if std::mem::replace(&mut room.is_started, true) {
                room.cursor.on_resume(state.head);
            } else {
                room.cursor.start(state.head);
                room.ordinal = state.ordinal;
            }
        }
        for room in self.rooms.iter().filter(|room| !ready.rooms.iter().any(|state| state.room == room.id)) {
            let description = format!("user {} is a member, but `ready` did not list the room", self.number);
            accounting.ledger.violations.add(ViolationKind::Lost, room.id, None, description);
        }
        self.check_caught_up(now_us, accounting);
        self.pump(now_us, fx);
    }

    /// Records the connect or resume latency once a new connection has received everything that it missed.
    fn check_caught_up(&mut self, now_us: u64, accounting: &mut Accounting) {
        if let Some(CatchUp { timing, kind }) = self.catch_up
            && self.rooms.iter().all(|room| room.cursor.is_caught_up())
        {
            self.catch_up = None;
            accounting.tally.record_start(kind);
            accounting.tally.record_done(kind, now_us.saturating_sub(timing.intended_us), now_us.saturating_sub(timing.actual_us));
        }
    }

    fn on_room(&mut self, state: &RoomState, accounting: &mut Accounting, fx: &mut Effects) {
        self.record(fx, || Entry::Joined { room: state.room, head: state.head });
        let Some(room_index) = self.room_index(state.room, accounting) else { return };
        let room = &mut self.rooms[room_index];
        if !std::mem::replace(&mut room.is_started, true) {
            room.cursor.start(state.head);
            room.ordinal = state.ordinal;
        }
    }

    /// Returns a room's index in this user's list. Records a violation if the user is not a member.
    fn room_index(&mut self, id: RoomId, accounting: &mut Accounting) -> Option<usize> {
        let number = accounting.rooms.get(&id);
        let room_index = number.and_then(|number| self.rooms.binary_search_by_key(number, |room| room.number).ok());
        if room_index.is_none() {
            let description = format!("user {} received the room's state without being a member", self.number);
            accounting.ledger.violations.add(ViolationKind::Unauthorised, id, None, description);
        }
        room_index
    }

    #[expect(clippy::too_many_arguments, reason = "the peeked fields and the output sinks")]
    fn on_delivered(&mut self, now_us: u64, id: RoomId, seq: u64, hash: u64, body: &[u8], accounting: &mut Accounting, fx: &mut Effects) {
        let number = accounting.rooms.get(&id);
        let room_index = number.and_then(|number| self.rooms.binary_search_by_key(number, |room| room.number).ok());
        let Some(room_index) = room_index else {
            let name = self.decode_event(body).map_or_else(|| "an event".to_owned(), |event| event_name(&event));
            let description = format!("{name} at seq {seq} was delivered to user {}, who is not a member", self.number);
            return accounting.ledger.violations.add(ViolationKind::Unauthorised, id, Some(seq), description);
        };
        let number = self.rooms[room_index].number;
        let lookup = match accounting.ledger.lookup(number, seq, hash, self.format) {
            Lookup::New => match self.decode_event(body) {
                Some(event) => accounting.ledger.record(number, &event, Some((hash, self.format))),
                None => Lookup::Evicted,
            },
            lookup => lookup,
        };
        if self.recording
            && let Some(event) = self.decode_event(body)
        {
            fx.record.push(Entry::Delivered { room: id, event: ObservedEvent::of(&event) });
        }
        let entry = if let Lookup::Found(entry) = lookup { Some(entry) } else { None };
        if let Some(sdk) = &mut self.sdk
            && entry.is_none_or(|entry| entry.user != self.user)
        {
            sdk.on_event(room_index, now_us);
        }
        self.check_delivery(now_us, room_index, seq, entry, accounting, fx);
    }

    fn check_delivery(
        &mut self,
        now_us: u64,
        room_index: usize,
        seq: u64,
        entry: Option<LedgerEntry>,
        accounting: &mut Accounting,
        fx: &mut Effects,
    ) {
        let number = self.number;
        let room = &mut self.rooms[room_index];
        let delivery = room.cursor.on_delivery(seq);
        let marker = entry.and_then(|entry| entry.marker);
        let name = || marker.map_or_else(|| "an event".to_owned(), |marker| format!("message {} of user {}", marker.number, marker.sender));
        match delivery {
            Delivery::New => {}
            Delivery::AlreadyPaged => return,
            Delivery::Duplicate => {
                let description = format!("{} at seq {seq} was sent to user {number} a second time on one connection", name());
                accounting.ledger.violations.add(ViolationKind::Duplicated, room.id, Some(seq), description);
                return;
            }
            Delivery::Reordered => {
                let description = format!("{} at seq {seq} was sent to user {number} after events that follow it", name());
                accounting.ledger.violations.add(ViolationKind::Reordered, room.id, Some(seq), description);
            }
            // The skipped seqs are reported when the connection ends, unless they arrive late.
            Delivery::Skipped { .. } => self.fill(room_index, now_us, fx),
        }
        self.count_delivery(now_us, marker, accounting);
        if let Some(entry) = entry {
            self.check_own_event(entry, seq, now_us, accounting, fx);
        }
        if self.catch_up.is_some() {
            self.check_caught_up(now_us, accounting);
        }
    }

    /// The user's own event acknowledges its request, unless the request is in flight on this connection and will get an `ok`.
    fn check_own_event(&mut self, entry: LedgerEntry, seq: u64, now_us: u64, accounting: &mut Accounting, fx: &mut Effects) {
        let Some(request) = self.pending.get(&entry.cmid) else { return };
        let id = self.rooms[request.room].id;
        if !self.outbox.mark_seen(id, entry.cmid, seq) && self.outbox.on_committed(id, entry.cmid) {
            self.on_committed(entry.cmid, Some(seq), now_us, accounting, fx);
        }
    }

    fn on_ok(&mut self, now_us: u64, id: u32, seq: Option<u64>, accounting: &mut Accounting, fx: &mut Effects) {
        let Some((room, cmid)) = self.outbox.request_by_id(id) else { return self.on_query_response(id, now_us, accounting) };
        if self.outbox.on_committed(room, cmid) {
            self.on_committed(cmid, seq, now_us, accounting, fx);
            self.pump(now_us, fx);
        }
    }

    /// A delivery counts as a replay until a new connection has caught up.
    fn count_delivery(&self, now_us: u64, marker: Option<Marker>, accounting: &mut Accounting) {
        let kind = if self.catch_up.is_some() { ActionKind::Replay } else { ActionKind::Deliver };
        accounting.tally.record_start(kind);
        match marker {
            Some(Marker { intended_us, lag_us, .. }) => {
                accounting.tally.record_done(kind, now_us.saturating_sub(intended_us), now_us.saturating_sub(intended_us + lag_us));
            }
            None => accounting.tally.of_mut(kind).done += 1,
        }
    }

    pub(super) fn on_committed(&mut self, cmid: Cmid, seq: Option<u64>, now_us: u64, accounting: &mut Accounting, fx: &mut Effects) {
        let Some(request) = self.pending.remove(&cmid) else { return };
        let PendingRequest { kind, room: room_index, message_number: number, timing, .. } = request;
        accounting.in_flight -= 1;
        let room = &mut self.rooms[room_index];
        accounting.counts.acked += 1;
        accounting.tally.record_done(kind, now_us.saturating_sub(timing.intended_us), now_us.saturating_sub(timing.actual_us));
        if let Some(number) = number {
            accounting.ledger.record_ack(room.number, self.number, number, seq);
        }
        if kind == ActionKind::Post && number.is_some() {
            room.last_own_seq = seq.or(room.last_own_seq);
        }
        let room = room.id;
        self.record(fx, || Entry::Acked { room, cmid, seq });
    }

    /// Completes a query whose response has no content to check.
    fn on_query_response(&mut self, id: u32, now_us: u64, accounting: &mut Accounting) {
        if let Some(Query::Action(kind, timing)) = self.queries.remove(&id) {
            accounting.tally.record_done(kind, now_us.saturating_sub(timing.intended_us), now_us.saturating_sub(timing.actual_us));
        }
    }

    fn on_error(&mut self, now_us: u64, refusal: &ErrorEvent, accounting: &mut Accounting, fx: &mut Effects) {
        if !self.ready {
            self.requested_delay = refusal.retry_after_ms.map(|ms| Duration::from_millis(ms.into()));
            return;
        }
        if let Some(query) = self.queries.remove(&refusal.id) {
            return self.on_query_error(now_us, query, refusal, accounting);
        }
        let Some((room, cmid)) = self.outbox.request_by_id(refusal.id) else { return };
        let kind = self.pending.get(&cmid).map_or(ActionKind::Post, |request| request.kind);
        if refusal.code.is_temporary() {
            accounting.tally.of_mut(kind).deferred += 1;
            self.record(fx, || Entry::Deferred { room, cmid, code: refusal.code });
            let Some(request) = self.pending.get_mut(&cmid) else { return };
            self.outbox.defer(refusal.id, now_us, retry_delay_ms(&mut request.refusals, refusal, self.backoff_max, now_us));
        } else if self.outbox.on_refused(room, cmid) {
            accounting.tally.of_mut(kind).refused += 1;
            accounting.counts.refused += 1;
            accounting.in_flight -= 1;
            if let Some(PendingRequest { room: room_index, message_number: Some(number), .. }) = self.pending.remove(&cmid) {
                accounting.ledger.record_refusal(self.rooms[room_index].number, self.number, number);
            }
            self.record(fx, || Entry::Refused { room, cmid, code: refusal.code });
            self.pump(now_us, fx);
        }
    }

    fn on_query_error(&mut self, now_us: u64, query: Query, refusal: &ErrorEvent, accounting: &mut Accounting) {
        match query {
            Query::Action(kind, _) if refusal.code.is_temporary() => accounting.tally.of_mut(kind).deferred += 1,
            Query::Page { .. } if refusal.code.is_temporary() => accounting.tally.of_mut(ActionKind::Page).deferred += 1,
            Query::Action(kind, _) => accounting.tally.of_mut(kind).refused += 1,
            Query::Page { .. } => accounting.tally.of_mut(ActionKind::Page).refused += 1,
            Query::Attention if refusal.code.is_temporary() => {}
            Query::Attention => {
                let description = format!("user {} cannot report attention: {}", self.number, refusal.code.text());
                accounting.ledger.violations.add(ViolationKind::Wrong, RoomId::default(), None, description);
            }
            Query::Fill { room: room_index, .. } => {
                let room = &mut self.rooms[room_index];
                room.cursor.filling = false;
                let delay_ms = retry_delay_ms(&mut room.fill_refusals, refusal, self.backoff_max, now_us);
                room.cursor.fill_at_us = Some(now_us + delay_ms.map_or(FILL_RETRY_DELAY_US, |ms| u64::from(ms) * 1000));
                if !refusal.code.is_temporary() {
                    let description = format!("user {} is a member but cannot read the room: {}", self.number, refusal.code.text());
                    accounting.ledger.violations.add(ViolationKind::Lost, room.id, None, description);
                }
            }
        }
    }

    fn on_page(&mut self, now_us: u64, page: History, accounting: &mut Accounting, fx: &mut Effects) {
        let (room_index, requested_us, fill) = match self.queries.remove(&page.id) {
            Some(Query::Fill { room, sent_us }) => (room, sent_us, true),
            Some(Query::Page { room, sent_us, timing }) => {
                accounting.tally.record_done(ActionKind::Page, now_us - timing.intended_us, now_us - timing.actual_us);
                (room, sent_us, false)
            }
            _ => return,
        };
        let room = self.rooms[room_index].id;
        let number = self.rooms[room_index].number;
        // Events from before the run are not checked.
        let base = self.rooms[room_index].cursor.base();
        for event in page.events.iter().filter(|event| event.seq > base) {
            let lookup = accounting.ledger.record(number, event, None);
            if fill && self.rooms[room_index].cursor.on_paged_event(event.seq) {
                accounting.counts.paged += 1;
                if let Lookup::Found(entry) = lookup {
                    self.count_delivery(now_us, entry.marker, accounting);
                    self.check_own_event(entry, event.seq, now_us, accounting, fx);
                }
            }
        }
        let History { from, to, head, events, .. } = page;
        self.record(fx, || Entry::Page {
            room,
            requested: requested_us,
            fill,
            from,
            to,
            head,
            events: events.iter().map(ObservedEvent::of).collect(),
        });
        if fill {
            self.rooms[room_index].cursor.on_page_end(head);
            self.rooms[room_index].fill_refusals = 0;
            self.fill(room_index, now_us, fx);
            self.check_caught_up(now_us, accounting);
        }
    }

    fn decode_event(&self, body: &[u8]) -> Option<Event> {
        match ServerEvent::decode(self.format, body) {
            Ok(ServerEvent::Event(event)) => Some(event),
            _ => None,
        }
    }
}

/// Counts a refusal and returns the delay before the retry, or `None` for the default. The clock's last digits provide the jitter.
fn retry_delay_ms(refusals: &mut u32, refusal: &ErrorEvent, max: Duration, now_us: u64) -> Option<u32> {
    let attempt = refusals.checked_sub(PROMPT_RETRIES);
    *refusals += 1;
    let backoff_ms = attempt.map(|attempt| backoff(attempt, max, (now_us % 1000) as f64 / 1000.0).as_millis() as u32);
    backoff_ms.max(refusal.retry_after_ms)
}

fn event_name(event: &Event) -> String {
    let marker = match &event.body {
        EventBody::Message(message) => Marker::parse(&message.text),
        _ => None,
    };
    marker.map_or_else(|| format!("request {}", event.cmid), |marker| format!("message {} of user {}", marker.number, marker.sender))
}
