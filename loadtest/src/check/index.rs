//! Pure. Lookups that several rules share: requests with their responses, and the events that each device observed.

use std::collections::HashMap;

use schema::client::{Resume, RoomCommand};
use schema::{Cmid, ErrorCode, Event, RoomId, UserId};

use crate::client::request;
use crate::history::{Device, Entry, Line, ObservedEvent, RequestKey, Run};

pub struct Index<'a> {
    pub run: &'a Run,
    /// Every request of the run.
    pub submitted: HashMap<RequestKey, RequestRecord>,
    /// The seqs at which each request appears in the final logs.
    pub committed: HashMap<RequestKey, Vec<u64>>,
}

pub struct RequestRecord {
    pub device: usize,
    pub user: UserId,
    pub command: RoomCommand,
    /// When the request was first sent.
    pub sent_us: u64,
    /// The request's position in its device's send order.
    pub position: usize,
    pub answers: Vec<Response>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Response {
    pub at_us: u64,
    pub kind: ResponseKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResponseKind {
    Acked(Option<u64>),
    Refused(ErrorCode),
}

impl RequestRecord {
    pub(crate) fn is_acked(&self) -> bool {
        self.acks().next().is_some()
    }
    /// Returns the time and seq of each acknowledgement.
    pub fn acks(&self) -> impl Iterator<Item = (u64, Option<u64>)> {
        self.answers.iter().filter_map(|response| match response.kind {
            ResponseKind::Acked(seq) => Some((response.at_us, seq)),
            ResponseKind::Refused(_) => None,
        })
    }
}

/// One observation of an event by a device.
pub struct Observation<'a> {
    pub device: &'a Device,
    pub room: RoomId,
    pub event: ObservedEvent,
}

impl<'a> Index<'a> {
    pub fn of(run: &'a Run) -> Self {
        let mut submitted: HashMap<RequestKey, RequestRecord> = HashMap::new();
        for (number, device) in run.devices.iter().enumerate() {
            let mut sent = 0;
            for line in &device.lines {
                let (key, kind) = match &line.1 {
                    Entry::Sent { request } => {
                        let Some((header, command)) = request::parts(request) else { continue };
                        let key = RequestKey { room: header.room, cmid: header.cmid };
                        let user = device.user;
                        let sent_us = line.0;
                        let position = sent;
                        sent += 1;
                        submitted.entry(key).or_insert_with(|| RequestRecord {
                            device: number,
                            user,
                            command,
                            sent_us,
                            position,
                            answers: Vec::new(),
                        });
                        continue;
                    }
                    Entry::Acked { room, cmid, seq } => (RequestKey { room: *room, cmid: *cmid }, ResponseKind::Acked(*seq)),
                    Entry::Refused { room, cmid, code } => (RequestKey { room: *room, cmid: *cmid }, ResponseKind::Refused(*code)),
                    _ => continue,
                };
                if let Some(record) = submitted.get_mut(&key) {
                    record.answers.push(Response { at_us: line.0, kind });
                }
            }
        }
        let mut committed: HashMap<RequestKey, Vec<u64>> = HashMap::new();
        for (room, log) in &run.rooms {
            for event in &log.events {
                committed.entry(RequestKey { room: *room, cmid: event.cmid }).or_default().push(event.seq);
            }
        }
        Self { run, submitted, committed }
    }

    pub fn event(&self, room: RoomId, seq: u64) -> Option<&'a Event> {
        let events = &self.run.rooms.get(&room)?.events;
        let position = events.binary_search_by_key(&seq, |event| event.seq).ok()?;
        events.get(position)
    }

    /// Returns all observations, in order for each device.
    pub(crate) fn observations(&self) -> impl Iterator<Item = Observation<'a>> {
        self.run.devices.iter().flat_map(|device| {
            device.lines.iter().flat_map(move |line| {
                let (room, events) = match &line.1 {
                    Entry::Delivered { room, event: events } => (*room, std::slice::from_ref(events)),
                    Entry::Page { room, events, .. } => (*room, events.as_slice()),
                    _ => (RoomId::default(), [].as_slice()),
                };
                events.iter().map(move |events| Observation { device, room, event: *events })
            })
        })
    }

    /// Returns `(request, device, time, seq)` for every ack that has a seq.
    pub fn acks(&self) -> impl Iterator<Item = (RequestKey, usize, u64, u64)> {
        self.submitted
            .iter()
            .flat_map(|(key, record)| record.acks().filter_map(move |(at_us, seq)| Some((*key, record.device, at_us, seq?))))
    }

    /// Returns for each room `(time, highest seq acknowledged so far)`, sorted by time. `only_device` restricts the acks to one device.
    pub(crate) fn acked_until(&self, only_device: Option<usize>) -> HashMap<RoomId, Vec<(u64, u64)>> {
        let mut rooms: HashMap<RoomId, Vec<(u64, u64)>> = HashMap::new();
        for (key, device, at_us, seq) in self.acks() {
            if only_device.is_none_or(|only| only == device) {
                rooms.entry(key.room).or_default().push((at_us, seq));
            }
        }
        for acks in rooms.values_mut() {
            acks.sort_unstable();
            let mut highest = 0;
            for (_, seq) in acks {
                highest = highest.max(*seq);
                *seq = highest;
            }
        }
        rooms
    }
}

/// Returns the highest seq before `time_us` in a list from [`Index::acked_until`], or 0.
pub(crate) fn highest_before(acks: Option<&Vec<(u64, u64)>>, time_us: u64) -> u64 {
    let Some(acks) = acks else { return 0 };
    let count = acks.partition_point(|(at_us, _)| *at_us < time_us);
    count.checked_sub(1).map_or(0, |last| acks[last].1)
}

/// The heads of a `ready` that claim to be current. `later` are the lines after it, in which `behind` first marks the unavailable rooms.
pub(super) fn current_heads(heads: &[Resume], later: &[Line]) -> Vec<Resume> {
    let mut current = heads.to_vec();
    for line in later {
        match &line.1 {
            Entry::Behind { room, head } => current.retain(|it| (it.room, it.seq) != (*room, *head)),
            Entry::Delivered { .. }
            | Entry::Joined { .. }
            | Entry::Gap { .. }
            | Entry::Page { .. }
            | Entry::Lost {}
            | Entry::Hello { .. } => break,
            _ => {}
        }
    }
    current
}

/// Formats an event's position for a violation message.
pub fn name(room: RoomId, seq: u64) -> String {
    format!("room {room}, seq {seq}")
}
pub fn request(cmid: Cmid) -> String {
    format!("request {cmid}")
}
