//! Builds small histories for the tests of the rules.

use schema::client::{Resume, RoomCommand};
use schema::event::{Member, RoomSettings};
use schema::{DeviceId, ErrorCode, Event, EventBody, Role, RoomKind};

use super::{Rule, Tolerances, Verdict, check};
use crate::client::request;
pub(crate) use crate::fixtures::message_body;
pub use crate::fixtures::{cmid, room, user};
use crate::history::{Entry, Line, ObservedEvent, RequestKey, Run};

/// A history of one room. Device n belongs to user n, and the clock advances with every line.
#[derive(Clone, Default)]
pub struct Script {
    pub lines: Vec<Line>,
    pub log: Vec<Event>,
}

pub fn post(text: &str) -> RoomCommand {
    RoomCommand::Post { text: text.to_owned(), reply: None, origin: None }
}

impl Script {
    /// A complete run: user 1 creates a room with user 2, they post three messages, both receive them, and device 2 reads a page.
    pub fn valid() -> Self {
        let mut script = Self::with_posts();
        script.end(1, 4);
        script.end(2, 4);
        script
    }

    /// Like [`Self::valid`], without the devices' end entries.
    pub(crate) fn with_posts() -> Self {
        let mut script = Self::with_room();
        for (device, id) in [(1, 2), (2, 3), (1, 4)] {
            script.posted(device, id, "hi");
        }
        script.page(2, 1..=4, 4);
        script
    }

    /// A new room with both devices connected.
    pub(crate) fn with_room() -> Self {
        let mut script = Self::default();
        (1..=2).for_each(|device| script.add(device, Entry::Hello { resume: Vec::new() }));
        (1..=2).for_each(|device| script.add(device, Entry::Ready { heads: Vec::new() }));
        let kind = RoomKind::Group;
        let settings = RoomSettings::default();
        script.sent(1, 1, RoomCommand::Create { kind, settings: settings.clone(), members: vec![user(2)] });
        let members = [(1, Role::Owner), (2, Role::Member)].map(|(n, role)| Member { user: user(n), role });
        script.logged(1, 1, EventBody::Created { kind, settings, members: members.to_vec() });
        script.acked(1, 1, 1);
        (1..=2).for_each(|device| script.delivered(device, 1));
        script
    }

    pub fn now(&self) -> u64 {
        self.lines.len() as u64 * 10
    }

    pub fn add(&mut self, device: u8, entry: Entry) {
        let now = self.now();
        self.lines.push(Line(now, Entry::Client { user: user(device), device: DeviceId::from_bytes([device; 16]) }));
        self.lines.push(Line(now, entry));
    }

    pub fn sent(&mut self, device: u8, id: u8, command: RoomCommand) {
        let header = schema::client::RequestHeader { id: 1, room: room(), cmid: cmid(id), after: 0, prev: None };
        self.add(device, Entry::Sent { request: request::frame(header, command) });
    }
    pub fn logged(&mut self, author: u8, id: u8, body: EventBody) {
        let seq = self.log.len() as u64 + 1;
        self.log.push(Event { room: room(), seq, ordinal: seq, at: seq, user: user(author), cmid: cmid(id), body });
    }
    pub fn acked(&mut self, device: u8, id: u8, seq: u64) {
        self.add(device, Entry::Acked { room: room(), cmid: cmid(id), seq: Some(seq) });
    }
    pub fn refused(&mut self, device: u8, id: u8, code: ErrorCode) {
        self.add(device, Entry::Refused { room: room(), cmid: cmid(id), code });
    }
    pub fn seen(&self, seq: u64) -> ObservedEvent {
        ObservedEvent::of(&self.log[seq as usize - 1])
    }
    pub fn delivered(&mut self, device: u8, seq: u64) {
        let event = self.seen(seq);
        self.add(device, Entry::Delivered { room: room(), event });
    }
    /// Records a post that is sent, committed, delivered to both devices and acknowledged.
    pub fn posted(&mut self, device: u8, id: u8, text: &str) {
        self.sent(device, id, post(text));
        self.logged(device, id, message_body(text));
        let seq = self.log.len() as u64;
        (1..=2).for_each(|device| self.delivered(device, seq));
        self.acked(device, id, seq);
    }
    /// Records a page that is requested now.
    pub fn page(&mut self, device: u8, seqs: std::ops::RangeInclusive<u64>, head: u64) {
        let requested = self.now();
        let from = *seqs.start();
        let to = *seqs.end();
        let events = seqs.map(|seq| self.seen(seq)).collect();
        self.add(device, Entry::Page { room: room(), requested, fill: true, from, to, head, events });
    }
    pub fn hello(&mut self, device: u8, last_seq: u64, head: u64) {
        self.add(device, Entry::Lost {});
        self.add(device, Entry::Hello { resume: vec![Resume { room: room(), seq: last_seq }] });
        self.add(device, Entry::Ready { heads: vec![Resume { room: room(), seq: head }] });
    }
    pub fn end(&mut self, device: u8, last_seq: u64) {
        self.add(device, Entry::End { unknown: Vec::new(), have: vec![Resume { room: room(), seq: last_seq }] });
    }
    pub(crate) fn end_unknown(&mut self, device: u8, id: u8, last_seq: u64) {
        let unknown = vec![RequestKey { room: room(), cmid: cmid(id) }];
        self.add(device, Entry::End { unknown, have: vec![Resume { room: room(), seq: last_seq }] });
    }

    pub fn run(&self) -> Run {
        let head = self.log.len() as u64;
        let last = Line(self.now(), Entry::Final { room: room(), base: 0, head, events: self.log.clone() });
        Run::of(self.lines.iter().cloned().chain([last]))
    }
    pub fn verdict(&self) -> Verdict {
        check(&self.run(), Tolerances::default())
    }

    pub(crate) fn assert_violates(&self, rule: Rule) {
        let verdict = self.verdict();
        assert!(verdict.violates(rule), "{rule:?} should be violated:\n{verdict}");
    }
    /// Ignores violations of other rules.
    pub(crate) fn assert_holds(&self, rule: Rule) {
        let verdict = self.verdict();
        assert!(!verdict.violates(rule), "{rule:?} should hold:\n{verdict}");
    }
    pub fn edited(mut self, mut edit: impl FnMut(&mut Entry)) -> Self {
        self.lines.iter_mut().for_each(|line| edit(&mut line.1));
        self
    }
}
