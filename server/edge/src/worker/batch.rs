//! Batches of frames that are joined once for all recipients, and the iteration's list of which connection gets which batch.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;

use actors::history::EncodedPage;
use actors::worker_queue::EncodedEvent;
use bytes::Bytes;
use schema::limits::{EVENTS_LEVEL, LEVEL};
use schema::placeholder::page_for_level;
use schema::wire::{Format, page_envelope};
use schema::{EventBody, RoomId, ServerEvent};

use super::feed::Feed;
use super::messages::opcode;
use crate::deliveries::{Deliveries, WrittenDeliveries};
use crate::frame::{frame_bytes, write_frame, write_head};
use crate::outbox::{Chunk, Class, Pull};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Chunk(Class),
    /// Sent before the output that was held for it.
    InitialSync,
    /// The response to the read request `id`. If it does not fit, the client gets `busy` instead.
    Page {
        id: u32,
        end: Option<PageEnd>,
    },
    /// Has no bytes, and switches the room to pull mode.
    Pull(Pull),
    /// A close frame. With `keep_queued`, it follows the queued output.
    Close {
        keep_queued: bool,
    },
}

/// Where a history page of a subscribed room ends. It can end the room's pull mode; see `Outbox::page`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PageEnd {
    pub room: u32,
    pub to: u64,
    pub head: u64,
}

/// Frames that are written as one buffer.
pub(super) struct FrameBatch {
    events: Vec<EncodedEvent>,
    /// Clients of this protocol level or higher all receive the same bytes.
    level: u16,
    pub kind: Kind,
    /// The batch is not held back, because its room is quiet, or so large that it has waited for a tick.
    pub skips_hold: Cell<bool>,
    /// What the batch delivers to one connection.
    pub deliveries: Deliveries,
    /// The connections that got the batch since `count_deliveries`, other than in a held write.
    pub recipients: Cell<usize>,
    /// The connections that a batch of room events is for. `None` means all.
    feed: Option<Feed>,
    /// As JSON and as MessagePack.
    bytes: [OnceCell<Bytes>; 2],
    /// The same for each lower protocol level.
    older_bytes: OnceCell<Box<[[OnceCell<Bytes>; 2]; LEVEL as usize]>>,
}

#[derive(Default)]
pub(super) struct PendingWrites {
    pub batches: Vec<Rc<FrameBatch>>,
    /// Connection index and batch index.
    pub pairs: Vec<(u32, u32)>,
    /// Counts the runs in `pairs`. A run starts with the first `add_recipient` after an `add`. A connection's pairs are adjacent within a
    /// run, so `flush_writes` sorts only if there are several.
    pub runs: u32,
    in_run: bool,
}

impl FrameBatch {
    pub fn many(events: Vec<EncodedEvent>, kind: Kind) -> Rc<Self> {
        Self::for_feed(events, kind, None)
    }
    fn for_feed(events: Vec<EncodedEvent>, kind: Kind, feed: Option<Feed>) -> Rc<Self> {
        let level = events.iter().map(EncodedEvent::level).fold(1, u16::max);
        let deliveries = match kind {
            Kind::Chunk(Class::Durable { .. }) => {
                events.iter().map(|frame| deliveries_of(frame, 1)).fold(Deliveries::NONE, Deliveries::merge)
            }
            _ => Deliveries::NONE,
        };
        Rc::new(Self {
            events,
            level,
            kind,
            skips_hold: Cell::new(false),
            deliveries,
            recipients: Cell::new(0),
            feed,
            bytes: Default::default(),
            older_bytes: OnceCell::new(),
        })
    }
    pub fn one(event: EncodedEvent, kind: Kind) -> Rc<Self> {
        Self::many(vec![event], kind)
    }
    pub fn pull(pull: Pull) -> Rc<Self> {
        Self::many(Vec::new(), Kind::Pull(pull))
    }
    /// Wraps an already encoded frame, which is the same in both formats.
    pub fn frame(bytes: Bytes, kind: Kind) -> Rc<Self> {
        let bytes = [bytes.clone().into(), bytes.into()];
        Rc::new(Self {
            events: Vec::new(),
            level: 1,
            kind,
            skips_hold: Cell::new(false),
            deliveries: Deliveries::NONE,
            recipients: Cell::new(0),
            feed: None,
            bytes,
            older_bytes: OnceCell::new(),
        })
    }

    /// Splits events into batches of about `bytes_max`.
    pub fn split(events: Vec<EncodedEvent>, feed: Option<Feed>, bytes_max: usize, kind: impl Fn(&[EncodedEvent]) -> Kind) -> Vec<Rc<Self>> {
        if events.len() == 1 {
            let kind = kind(&events);
            return vec![Self::for_feed(events, kind, feed)];
        }
        let mut batches = Vec::new();
        let mut open = Vec::new();
        let mut bytes = 0;
        for event in events {
            let event_bytes = estimated_bytes(event.event());
            if bytes + event_bytes > bytes_max && !open.is_empty() {
                let kind = kind(&open);
                batches.push(Self::for_feed(std::mem::take(&mut open), kind, feed));
                bytes = 0;
            }
            bytes += event_bytes;
            open.push(event);
        }
        let kind = kind(&open);
        batches.push(Self::for_feed(open, kind, feed));
        batches
    }

    pub(crate) fn is_for(&self, feed: Feed) -> bool {
        self.feed.is_none_or(|own| own == feed)
    }

    /// Moves the recipients to `written`. Each frame has its own age, because a tick's frames have waited for different times.
    pub(crate) fn count_deliveries(&self, written: &mut WrittenDeliveries) {
        let recipients = self.recipients.take();
        if recipients > 0 && self.deliveries.count > 0 {
            self.events.iter().for_each(|frame| written.add(deliveries_of(frame, recipients)));
        }
    }

    fn must_split(&self, level: u8) -> bool {
        self.level >= EVENTS_LEVEL && u16::from(level) < EVENTS_LEVEL
    }
    pub fn frames(&self, level: u8) -> u16 {
        match self.events.len() {
            0 => u16::from(!matches!(self.kind, Kind::Pull(_))),
            _ if self.must_split(level) => self.events.iter().map(|event| event.split().len() as u16).sum(),
            count => count as u16,
        }
    }

    pub fn bytes(&self, format: Format, level: u8) -> &Bytes {
        let must_split = self.must_split(level);
        let level = u16::from(level).clamp(1, self.level);
        let formats = if level == self.level { &self.bytes } else { &self.older_bytes.get_or_init(Box::default)[usize::from(level - 1)] };
        formats[usize::from(format == Format::MessagePack)].get_or_init(|| {
            let events = self.events.iter().flat_map(|event| if must_split { event.split() } else { std::slice::from_ref(event) });
            let payloads = || events.clone().map(|event| event.bytes_for(format, level));
            let mut out = Vec::with_capacity(payloads().map(|payload| frame_bytes(payload.len())).sum());
            payloads().for_each(|payload| write_frame(&mut out, opcode(format), &payload));
            out.into()
        })
    }
    /// Returns the room's head in the initial sync, or 0 if the sync does not list the room.
    pub(crate) fn synced_head(&self, room: RoomId) -> u64 {
        let ready = self.events.iter().find_map(|event| if let ServerEvent::Ready(ready) = event.event() { Some(ready) } else { None });
        let rooms = ready.map_or(&[][..], |ready| &ready.rooms[..]);
        // The rooms are in ID order, except for a few at the end that were between owners.
        let sorted = rooms.binary_search_by_key(&room, |state| state.room).ok().map(|index| &rooms[index]);
        sorted.or_else(|| rooms.iter().find(|state| state.room == room)).map_or(0, |state| state.head)
    }
    pub fn chunk(&self, format: Format, level: u8) -> Chunk {
        let class = if let Kind::Chunk(class) = self.kind { class } else { Class::Direct };
        Chunk { bytes: self.bytes(format, level).clone(), frames: self.frames(level), class }
    }
}

fn deliveries_of(frame: &EncodedEvent, recipients: usize) -> Deliveries {
    let events = frame.events();
    events.first().map_or(Deliveries::NONE, |first| Deliveries { count: events.len() * recipients, accepted_ms: first.at })
}

/// Builds the response to request `id`. Only the envelope is encoded per request; the cached page is copied.
pub(super) fn page_frame(id: u32, page: &EncodedPage, level: u8) -> Bytes {
    let (before, after) = page_envelope(page.format, id, page.bytes[0]);
    let shared = &page_for_level(&page.bytes, page.format, level.into())[1..];
    let payload_bytes = before.len() + shared.len() + after.len();
    let mut out = Vec::with_capacity(frame_bytes(payload_bytes));
    write_head(&mut out, opcode(page.format), payload_bytes);
    [&before, shared, after].into_iter().for_each(|part| out.extend_from_slice(part));
    out.into()
}

/// Accurate enough to split writes. The exact size is known only after encoding.
pub(super) fn estimated_bytes(event: &ServerEvent) -> usize {
    let text = match event {
        ServerEvent::Events(many) => return many.events.len() * 256,
        ServerEvent::Event(event) => match &event.body {
            EventBody::Message(message) => message.encrypted.as_ref().map_or(message.text.len(), |encrypted| encrypted.payload.len()),
            EventBody::EncryptedEdit { encrypted, .. } => encrypted.payload.len(),
            EventBody::Edit { text, .. } => text.len(),
            EventBody::EditCustom { .. } => schema::limits::CUSTOM_BYTES_MAX,
            EventBody::Created { members, .. } => members.len() * 80,
            _ => 0,
        },
        _ => 0,
    };
    256 + text
}

impl PendingWrites {
    pub fn add(&mut self, batch: Rc<FrameBatch>) -> u32 {
        self.in_run = false;
        self.batches.push(batch);
        self.batches.len() as u32 - 1
    }
    pub(crate) fn add_recipient(&mut self, index: u32, batch: u32) {
        self.runs += u32::from(!std::mem::replace(&mut self.in_run, true));
        self.pairs.push((index, batch));
    }
    /// Adds the connection to those of the `batches` that are for its feed.
    pub(crate) fn add_feed_recipient(&mut self, index: u32, feed: Feed, batches: &[u32]) {
        for &batch in batches {
            if self.batches[batch as usize].is_for(feed) {
                self.add_recipient(index, batch);
            }
        }
    }
    /// Adds those of the `batches` that are for its feed for one connection.
    pub(crate) fn send_feed(&mut self, index: u32, feed: Feed, batches: &[Rc<FrameBatch>]) {
        batches.iter().filter(|batch| batch.is_for(feed)).for_each(|batch| self.send(index, batch.clone()));
    }
    /// Adds a batch for one connection.
    pub fn send(&mut self, index: u32, batch: Rc<FrameBatch>) {
        let batch = self.add(batch);
        self.add_recipient(index, batch);
    }
    pub fn clear(&mut self) {
        self.batches.clear();
        self.pairs.clear();
        (self.runs, self.in_run) = (0, false);
    }
}
