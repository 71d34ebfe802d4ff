//! Message tracing: records when a message reaches each step.
//!
//! Sampling is derived from the message's ID, so all nodes select the same messages without coordination. An operator can also force
//! tracing for a room or user; that flag travels with each message.
//!
//! An untraced message costs one comparison per step. `merge.rs` combines the traces of several nodes.

mod merge;
mod traces;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use schema::client::RequestHeader;
use schema::peer::trace::{Parent, Step, Trace, TraceQuery, TraceStep, TraceTarget, TracedMessage};
use schema::{Cmid, Event, RoomId, UserId};
use store::locks::NodeMutex;

pub use merge::{MergedStep, MergedTrace, merge};
pub use traces::{Subject, Traces};

use crate::telemetry::metrics::metrics;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Config {
    /// The fraction of messages that is sampled, from 0 to 1.
    pub ratio: f64,
    /// Maximum stored traces. The oldest are evicted first.
    pub messages_max: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self { ratio: 0.01, messages_max: 4_096 }
    }
}

#[derive(Debug)]
pub struct Tracer {
    /// A message is sampled if the hash of its ID is below this.
    threshold: u64,
    /// Whether any tracing is forced in addition to the sample.
    has_forced: AtomicBool,
    traces: NodeMutex<Traces>,
}

/// Accompanies a batch to an I/O worker, which uses it to record when the batch was written and to whom.
#[derive(Clone, Debug)]
pub struct WriteTrace {
    tracer: Arc<Tracer>,
    cmids: Arc<[Cmid]>,
}

/// Maximum recipients listed in one write step.
pub const TRACED_USERS_MAX: usize = 32;

impl WriteTrace {
    /// The batch was written to `connections` connections and is still in the outbox of `waiting`. `users` lists the first recipients.
    pub fn record_write(&self, worker: u16, connections: u32, waiting: u32, users: Vec<UserId>) {
        for cmid in &*self.cmids {
            self.tracer.record_step(*cmid, Step::Written { worker, connections, waiting, users: users.clone() });
        }
    }
}

impl Default for Tracer {
    fn default() -> Self {
        Self::new(Config::default())
    }
}

impl Tracer {
    pub fn new(config: Config) -> Self {
        let threshold = (config.ratio.clamp(0.0, 1.0) * u64::MAX as f64) as u64;
        Self { threshold, has_forced: AtomicBool::new(false), traces: NodeMutex::new(Traces::new(config.messages_max)) }
    }

    /// Hashes the ID, because clients may put a counter in a UUID's random bits (multiplicative hashing: Knuth, TAOCP vol. 3, 6.4).
    fn is_in_sample(&self, cmid: Cmid) -> bool {
        const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;
        let (high, low) = cmid.0.as_u64_pair();
        (high ^ low).wrapping_mul(GOLDEN) < self.threshold
    }
    fn is_traced(&self, cmid: Cmid) -> bool {
        self.is_in_sample(cmid) || (self.has_forced.load(Ordering::Relaxed) && self.traces.lock().is_forced(cmid))
    }
    fn update<T>(&self, update: impl FnOnce(&mut Traces) -> T) -> T {
        let mut traces = self.traces.lock();
        let result = update(&mut traces);
        self.has_forced.store(traces.has_forced(), Ordering::Relaxed);
        metrics().traces_stored.set(traces.count() as f64);
        metrics().trace_steps_dropped.increment(std::mem::take(&mut traces.steps_dropped));
        result
    }

    /// Forces tracing of an upcoming request, as a child of the caller's span.
    pub(crate) fn set_parent(&self, user: UserId, header: &RequestHeader, parent: Parent) {
        self.update(|traces| traces.force(Subject { cmid: header.cmid, room: header.room, user }, Some(parent)));
    }
    /// Records the arrival of a client's request.
    pub(crate) fn record_received(&self, user: UserId, header: &RequestHeader) {
        let is_in_sample = self.is_in_sample(header.cmid);
        if !is_in_sample && !self.has_forced.load(Ordering::Relaxed) {
            return;
        }
        let subject = Subject { cmid: header.cmid, room: header.room, user };
        self.update(|traces| {
            let now_us = now_us();
            if traces.is_targeted(&subject, now_us) {
                traces.force(subject, None);
            }
            if is_in_sample || traces.is_forced(subject.cmid) {
                traces.record(subject, None, TraceStep { at_us: now_us, step: Step::Received {} });
            }
        });
    }
    /// Records the arrival of a request that node `from` forwarded. `traced` lists the messages for which that node forces tracing.
    pub(crate) fn record_forwarded(&self, from: u64, user: UserId, header: &RequestHeader, traced: &[TracedMessage]) {
        let subject = Subject { cmid: header.cmid, room: header.room, user };
        self.force_if_flagged(subject, traced);
        if self.is_traced(header.cmid) {
            self.update(|traces| traces.record(subject, None, TraceStep { at_us: now_us(), step: Step::ReceivedByOwner { from } }));
        }
    }
    /// Forces tracing of the remote events that are listed in `traced`.
    pub(crate) fn on_remote_events(&self, events: &[Event], traced: &[TracedMessage]) {
        if !traced.is_empty() {
            events.iter().for_each(|event| self.force_if_flagged(subject(event), traced));
        }
    }
    fn force_if_flagged(&self, subject: Subject, traced: &[TracedMessage]) {
        if let Some(traced) = traced.iter().find(|traced| traced.cmid == subject.cmid) {
            self.update(|traces| traces.force(subject, traced.parent));
        }
    }

    pub(crate) fn record_event(&self, event: &Event, step: impl FnOnce() -> Step) {
        if self.is_traced(event.cmid) {
            self.update(|traces| traces.record(subject(event), Some(event.seq), TraceStep { at_us: now_us(), step: step() }));
        }
    }
    /// Adds a step to a message that already has a trace on this node.
    pub(crate) fn record_step(&self, cmid: Cmid, step: Step) {
        if self.is_traced(cmid) {
            self.update(|traces| traces.record_if_present(cmid, TraceStep { at_us: now_us(), step }));
        }
    }
    pub(crate) fn record_read(&self, room: RoomId, user: UserId, upto: u64) {
        self.traces.lock().record_read(room, user, upto, now_us());
    }

    /// Returns the forced-tracing flags to send to the next node with these messages.
    pub(crate) fn flags_for(&self, cmids: impl Iterator<Item = Cmid>) -> Vec<TracedMessage> {
        if !self.has_forced.load(Ordering::Relaxed) {
            return Vec::new();
        }
        let traces = self.traces.lock();
        cmids.filter_map(|cmid| traces.flag(cmid)).collect()
    }
    /// Returns the handle for an I/O worker that receives these events, or `None` if none of them is traced.
    pub fn write_trace<'a>(self: &Arc<Self>, events: impl Iterator<Item = &'a Arc<Event>>) -> Option<WriteTrace> {
        let cmids: Vec<Cmid> = events.map(|event| event.cmid).filter(|cmid| self.is_traced(*cmid)).collect();
        (!cmids.is_empty()).then(|| WriteTrace { tracer: self.clone(), cmids: cmids.into() })
    }

    pub fn start_tracing(&self, target: TraceTarget, duration_s: u32) {
        self.update(|traces| traces.add_target(target, now_us() + u64::from(duration_s) * 1_000_000));
    }
    pub fn find(&self, query: TraceQuery) -> Option<Trace> {
        self.traces.lock().find(query).cloned()
    }
    /// Returns up to `max` traces, newest first.
    pub fn newest(&self, max: usize) -> Vec<Trace> {
        self.traces.lock().newest().take(max).cloned().collect()
    }
    /// Returns up to `max` traces that started before `before_us`. Each trace is returned only once.
    pub(crate) fn take_for_export(&self, before_us: u64, max: usize) -> Vec<Trace> {
        self.traces.lock().take_for_export(before_us, max)
    }
}

fn subject(event: &Event) -> Subject {
    Subject { cmid: event.cmid, room: event.room, user: event.user }
}

pub fn now_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_micros() as u64)
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn one_percent_is_sampled_for_both_counter_and_time_based_ids() {
        let tracer = Tracer::default();
        let share = |id: &dyn Fn(u128) -> Uuid| (0..100_000).filter(|n| tracer.is_in_sample(Cmid(id(*n)))).count();
        let counted = share(&|n| Uuid::from_u128(0x0194_0000_0000_7000_8000_0000_0000_3704 + (n << 16)));
        assert!((800..1_200).contains(&counted), "{counted}");
        let timed = share(&|n| Uuid::from_u128((0x0194_0000_0000 + n) << 80 | 0x7000_8000_0000_0000_0000));
        assert!((800..1_200).contains(&timed), "{timed}");
    }
}
