//! Pure. Stores the most recent message traces of this node.

use std::collections::{HashMap, VecDeque};

use schema::peer::trace::{Parent, Step, Trace, TraceQuery, TraceStep, TraceTarget, TracedMessage};
use schema::{Cmid, RoomId, UserId};

/// Maximum steps per message. Further steps are only counted.
const STEPS_MAX: usize = 128;
/// Maximum rooms and users that are traced at once. The oldest target is dropped first.
const TARGETS_MAX: usize = 64;

/// The identifiers that both a request and its event carry.
#[derive(Clone, Copy, Debug)]
pub struct Subject {
    pub cmid: Cmid,
    pub room: RoomId,
    pub user: UserId,
}

#[derive(Debug, Default)]
pub struct Traces {
    messages_max: usize,
    by_cmid: HashMap<Cmid, Entry>,
    /// Invariant: the keys of `by_cmid`, oldest first.
    order: VecDeque<Cmid>,
    by_room: HashMap<RoomId, VecDeque<Cmid>>,
    /// The length of the prefix of `order` that has been exported.
    exported: usize,
    forced: usize,
    targets: VecDeque<(TraceTarget, u64)>,
    pub steps_dropped: u64,
}

#[derive(Debug)]
struct Entry {
    trace: Trace,
    /// Whether the message is traced regardless of sampling. Other nodes must then be told to trace it.
    is_forced: bool,
}

impl Traces {
    pub fn new(messages_max: usize) -> Self {
        Self { messages_max, ..Self::default() }
    }
    pub fn count(&self) -> usize {
        self.order.len()
    }
    /// Returns whether anything is traced in addition to the sample.
    pub(crate) fn has_forced(&self) -> bool {
        !self.targets.is_empty() || self.forced > 0
    }

    pub(crate) fn add_target(&mut self, target: TraceTarget, until_us: u64) {
        self.targets.retain(|(other, _)| *other != target);
        self.targets.push_back((target, until_us));
        while self.targets.len() > TARGETS_MAX {
            self.targets.pop_front();
        }
    }
    pub fn is_targeted(&mut self, subject: &Subject, now_us: u64) -> bool {
        self.targets.retain(|(_, until_us)| *until_us > now_us);
        self.targets.iter().any(|(target, _)| match target {
            TraceTarget::Room(room) => *room == subject.room,
            TraceTarget::User(user) => *user == subject.user,
        })
    }

    /// Traces the message from now on, regardless of sampling.
    pub fn force(&mut self, subject: Subject, parent: Option<Parent>) {
        let entry = self.entry(subject);
        let was_forced = std::mem::replace(&mut entry.is_forced, true);
        entry.trace.parent = entry.trace.parent.or(parent);
        self.forced += usize::from(!was_forced);
    }
    pub(crate) fn is_forced(&self, cmid: Cmid) -> bool {
        self.by_cmid.get(&cmid).is_some_and(|entry| entry.is_forced)
    }
    pub fn flag(&self, cmid: Cmid) -> Option<TracedMessage> {
        let entry = self.by_cmid.get(&cmid).filter(|entry| entry.is_forced)?;
        Some(TracedMessage { cmid, parent: entry.trace.parent })
    }

    pub fn record(&mut self, subject: Subject, seq: Option<u64>, recorded: TraceStep) {
        let entry = self.entry(subject);
        entry.trace.seq = entry.trace.seq.or(seq);
        if entry.trace.steps.len() < STEPS_MAX {
            entry.trace.steps.push(recorded);
        } else {
            self.steps_dropped += 1;
        }
    }
    pub(crate) fn record_if_present(&mut self, cmid: Cmid, recorded: TraceStep) {
        if let Some(Trace { room, user, .. }) = self.by_cmid.get(&cmid).map(|entry| &entry.trace) {
            self.record(Subject { cmid, room: *room, user: *user }, None, recorded);
        }
    }
    /// Records that a user has read a room up to `upto`. Only the first readers of the room's newest messages are recorded.
    pub(crate) fn record_read(&mut self, room: RoomId, user: UserId, upto: u64, at_us: u64) {
        const READERS_MAX: usize = 16;
        const NEWEST_MAX: usize = 64;
        for cmid in self.by_room.get(&room).into_iter().flatten().rev().take(NEWEST_MAX) {
            let Some(Entry { trace, .. }) = self.by_cmid.get_mut(cmid) else { continue };
            let readers = || trace.steps.iter().filter_map(|entry| if let Step::Read { user } = entry.step { Some(user) } else { None });
            let is_read = trace.user != user && trace.seq.is_some_and(|seq| seq <= upto);
            if is_read && readers().count() < READERS_MAX && readers().all(|reader| reader != user) && trace.steps.len() < STEPS_MAX {
                trace.steps.push(TraceStep { at_us, step: Step::Read { user } });
            }
        }
    }

    pub fn find(&self, query: TraceQuery) -> Option<&Trace> {
        let trace_of = |cmid| self.by_cmid.get(cmid).map(|entry| &entry.trace);
        match query {
            TraceQuery::Id { cmid } => trace_of(&cmid),
            TraceQuery::Place { room, seq } => self.by_room.get(&room)?.iter().filter_map(trace_of).find(|trace| trace.seq == Some(seq)),
        }
    }
    pub fn newest(&self) -> impl Iterator<Item = &Trace> {
        self.order.iter().rev().filter_map(|cmid| self.by_cmid.get(cmid)).map(|entry| &entry.trace)
    }
    /// Returns up to `max` traces that started before `before_us` and have not been exported yet.
    pub(crate) fn take_for_export(&mut self, before_us: u64, max: usize) -> Vec<Trace> {
        let ready = |cmid: &&Cmid| {
            let first = self.by_cmid[*cmid].trace.steps.first();
            first.is_none_or(|first| first.at_us < before_us)
        };
        let batch: Vec<Trace> =
            self.order.iter().skip(self.exported).take_while(ready).take(max).map(|cmid| self.by_cmid[cmid].trace.clone()).collect();
        self.exported += batch.len();
        batch
    }

    fn evict_oldest(&mut self) {
        let Some(oldest) = self.order.pop_front().and_then(|cmid| self.by_cmid.remove(&cmid)) else { return };
        self.exported = self.exported.saturating_sub(1);
        self.forced -= usize::from(oldest.is_forced);
        let room = oldest.trace.room;
        if let Some(room_cmids) = self.by_room.get_mut(&room) {
            room_cmids.pop_front();
            if room_cmids.is_empty() {
                self.by_room.remove(&room);
            }
        }
    }

    fn entry(&mut self, Subject { cmid, room, user }: Subject) -> &mut Entry {
        if !self.by_cmid.contains_key(&cmid) {
            while self.order.len() >= self.messages_max.max(1) {
                self.evict_oldest();
            }
            self.order.push_back(cmid);
            self.by_room.entry(room).or_default().push_back(cmid);
        }
        self.by_cmid
            .entry(cmid)
            .or_insert_with(|| Entry { trace: Trace { cmid, room, user, seq: None, parent: None, steps: Vec::new() }, is_forced: false })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    fn subject(n: u128) -> Subject {
        Subject { cmid: Cmid(Uuid::from_u128(n)), room: RoomId(Uuid::from_u128(n % 2)), user: UserId(Uuid::from_u128(9)) }
    }
    fn at(at_us: u64) -> TraceStep {
        TraceStep { at_us, step: Step::Admitted {} }
    }

    #[test]
    fn oldest_traces_are_evicted_and_none_is_exported_twice() {
        let mut traces = Traces::new(3);
        (1..=4).for_each(|n| traces.record(subject(n), Some(n as u64), at(n as u64)));
        assert_eq!(traces.count(), 3);
        assert!(traces.find(TraceQuery::Id { cmid: subject(1).cmid }).is_none());
        assert_eq!(traces.find(TraceQuery::Place { room: subject(4).room, seq: 4 }).map(|trace| trace.cmid), Some(subject(4).cmid));
        let seqs = |traces: Vec<Trace>| traces.iter().filter_map(|trace| trace.seq).collect::<Vec<_>>();
        assert_eq!(seqs(traces.take_for_export(4, 9)), [2, 3], "the last trace started too late");
        traces.record(subject(5), Some(5), at(5));
        assert_eq!(seqs(traces.take_for_export(9, 9)), [4, 5]);
        assert!(traces.take_for_export(9, 9).is_empty());
    }

    #[test]
    fn room_or_user_is_traced_for_the_requested_duration() {
        let mut traces = Traces::new(3);
        traces.add_target(TraceTarget::Room(subject(1).room), 10);
        assert_eq!([1, 2, 3].map(|n| traces.is_targeted(&subject(n), 5)), [true, false, true]);
        assert!(traces.has_forced());
        traces.add_target(TraceTarget::User(subject(1).user), 20);
        assert!(traces.is_targeted(&subject(2), 15));
        assert!(!traces.is_targeted(&subject(1), 20));
        assert!(!traces.has_forced());
        traces.force(subject(7), Some(Parent { trace: Uuid::from_u128(1), span: 2 }));
        assert!(traces.has_forced() && traces.is_forced(subject(7).cmid) && !traces.is_forced(subject(1).cmid));
        assert_eq!(traces.flag(subject(7).cmid).and_then(|flag| flag.parent).map(|parent| parent.span), Some(2));
    }

    #[test]
    fn read_is_recorded_once_per_message_and_never_for_its_author() {
        let mut traces = Traces::new(9);
        [2, 4, 6].into_iter().for_each(|n| traces.record(subject(n), Some(n as u64), at(1)));
        let (room, reader) = (subject(2).room, UserId(Uuid::from_u128(8)));
        traces.record_read(room, reader, 4, 2);
        traces.record_read(room, reader, 5, 3);
        traces.record_read(room, subject(2).user, 6, 4);
        let reads = |n| traces.find(TraceQuery::Id { cmid: subject(n).cmid }).unwrap().steps.len() - 1;
        assert_eq!([reads(2), reads(4), reads(6)], [1, 1, 0]);
    }
}
