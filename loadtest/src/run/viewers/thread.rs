//! The thread of a worker's viewers: it keeps the planned number online, publishes their statistics and checks what they have.

use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError};

use anyhow::Result;
use parking_lot::Mutex;
use schema::RoomId;

use super::history::History;
use super::outbox::Outbox;
use super::pool::{Pool, PoolSettings};
use super::viewer::{Shared, Viewer, Visit};
use crate::counting::now_us;
use crate::measure::{Tally, own};
use crate::plan::Headcount;
use crate::report::ViolationKind;
use crate::run::clock::RunClock;
use crate::run::job::{Job, Outcome};
use crate::run::targets::Targets;
use crate::users::source;

const STATUS_INTERVAL_US: u64 = 100_000;
/// A prime above any number of viewers. Multiplying by it shuffles them, so that a ramp fills all rooms at once.
const SHUFFLE: u64 = 2_147_483_647;

pub type Call = Box<dyn FnOnce(&mut ViewerThread) + Send>;

/// What the worker can read without waiting for the thread.
#[derive(Default)]
pub struct Status {
    /// The statistics that the worker has not taken yet.
    pub tally: Tally,
    pub connections: u64,
    /// Viewers with a like or a post that has no final response.
    pub unanswered: u64,
    /// The thread's CPU time. It stays 0 if the process has one core, because its threads then compete for it.
    pub cpu_us: u64,
    pub violation: Option<String>,
    pub last_error: Option<String>,
}

pub struct ViewerThread {
    pool: Pool,
    pub status: Arc<Mutex<Status>>,
    /// In the order of the viewed rooms.
    pub histories: Vec<History>,
    order_only: bool,
    has_own_core: bool,
    headcount: Headcount,
    /// How many of the first viewers are online.
    pub online: usize,
    /// The visits of the viewers who have left.
    ended: Vec<Visit>,
    /// When the running phases start, and their span within the scenario.
    phases: (u64, Range<u64>),
    scenario_us: u64,
}

impl ViewerThread {
    pub fn new(job: &Job, targets: &Targets) -> Result<Self> {
        let rooms = &job.audience.rooms;
        let settings = PoolSettings {
            nodes: targets.all().to_vec(),
            transport: rooms[0].protocol.transport(),
            connecting_max: job.connecting_max as usize,
            reconnect_delay_us: job.audience.reconnect_delay.as_micros() as u64,
        };
        let mut pool = Pool::new(settings, Shared::new(rooms, RunClock::since(job.epoch_us)))?;
        let mut all = 0;
        let mut ends = Vec::new();
        for room in rooms {
            all += room.viewers;
            ends.push(u64::from(all));
        }
        for number in (job.worker..all).step_by(job.workers as usize) {
            let room = ends.partition_point(|end| *end <= u64::from(number) * SHUFFLE % u64::from(all));
            let address = job.targets.sources.map(|first| source(first, job.scenario.population.users + number));
            pool.add(Viewer::new(number, room), number as usize, address);
        }
        let headcount = job.scenario.viewers_online(all);
        let online = pool.viewers.partition_point(|viewer| viewer.number < headcount.at(0));
        (online..pool.viewers.len()).for_each(|index| pool.disconnect(index, None));
        Ok(Self {
            online,
            pool,
            status: Arc::default(),
            histories: rooms.iter().map(|_| History::default()).collect(),
            order_only: job.audience.order_only,
            has_own_core: crate::process::processors() > 1,
            headcount,
            ended: Vec::new(),
            phases: (0, 0..0),
            scenario_us: job.scenario.duration_us(),
        })
    }

    /// Runs until the sender of `calls` is dropped.
    pub fn run(mut self, calls: &Receiver<Call>) -> Result<()> {
        let mut due_us = 0;
        loop {
            self.pool.turn()?;
            match calls.try_recv() {
                Ok(call) => [call].into_iter().chain(calls.try_iter()).for_each(|call| call(&mut self)),
                Err(TryRecvError::Disconnected) => return Ok(()),
                Err(TryRecvError::Empty) => {}
            }
            if now_us() >= due_us {
                due_us = now_us() + STATUS_INTERVAL_US;
                self.follow_headcount();
                self.publish_status();
            }
        }
    }

    /// Starts the phases that cover `span` of the scenario, at `at_us` on the run clock. Likes and posts fall into the last phase.
    pub fn begin(&mut self, at_us: u64, span: Range<u64>) {
        let start_us = at_us.wrapping_add(self.pool.shared.epoch_us);
        self.pool.shared.end_us = start_us + span.end - span.start;
        self.pool.shared.tally.take();
        self.status.lock().tally.take();
        self.phases = (start_us, span);
        for index in 0..self.online {
            let Pool { viewers, shared, .. } = &mut self.pool;
            let viewer = &mut viewers[index];
            if let Some(participants) = shared.rooms[viewer.room].protocol.participants()
                && self.phases.1.end == self.scenario_us
            {
                viewer.outbox = Outbox::new(viewer.number, participants, start_us..shared.end_us);
                viewer.likes_due = participants.likes;
                self.pool.wake(index);
            }
        }
    }

    pub fn cut(&mut self, share: f64, away_us: u64) {
        (0..(self.online as f64 * share).ceil() as usize).for_each(|index| self.pool.disconnect(index, Some(away_us)));
    }

    /// A viewer leaves only once it has caught up, so one that was never admitted or gets nothing stays for `check`.
    /// It returns as a new one.
    fn follow_headcount(&mut self) {
        let (start_us, span) = &self.phases;
        let count = self.headcount.at(span.end.min(span.start + now_us().saturating_sub(*start_us)));
        let planned = self.pool.viewers.partition_point(|viewer| viewer.number < count);
        (self.online..planned).for_each(|index| self.pool.disconnect(index, Some(0)));
        self.online = self.online.max(planned);
        if self.online > planned {
            let mut heads = vec![0; self.histories.len()];
            for viewer in &self.pool.viewers[..self.online] {
                heads[viewer.room] = viewer.cursor.position().unwrap_or(0).max(heads[viewer.room]);
            }
            for viewer in &mut self.pool.viewers[planned..self.online] {
                viewer.leave_after(heads[viewer.room]);
            }
        }
        while self.online > planned && self.pool.viewers[self.online - 1].may_leave() {
            self.online -= 1;
            self.pool.disconnect(self.online, None);
            let viewer = &mut self.pool.viewers[self.online];
            self.ended.extend(viewer.visit());
            *viewer = Viewer::new(viewer.number, viewer.room);
        }
    }

    fn publish_status(&mut self) {
        let count = |matches: fn(&&Viewer) -> bool| self.pool.viewers.iter().filter(matches).count() as u64;
        let mut status = self.status.lock();
        status.connections = count(|viewer| viewer.is_live);
        status.unanswered = count(|viewer| !viewer.outbox.is_empty());
        status.tally.merge(&self.pool.shared.tally.take());
        status.cpu_us = if self.has_own_core { own::thread_cpu_us() } else { 0 };
        status.violation.clone_from(&self.pool.violation);
        status.last_error.clone_from(&self.pool.last_error);
    }

    /// Ends the ramp, and compares every visit with its room's history.
    pub fn check(&mut self) -> Outcome {
        let (start_us, span) = &mut self.phases;
        span.end = span.end.min(span.start + now_us().saturating_sub(*start_us));
        self.publish_status();
        let mut outcome = Outcome::default();
        if let Some(violation) = &self.pool.violation {
            // With `order_only`, the caller ignores wrong content.
            let kind = if self.order_only { ViolationKind::Reordered } else { ViolationKind::Wrong };
            outcome.violations.add(kind, RoomId::default(), None, format!("a viewer's {violation}"));
        }
        self.ended.iter().for_each(|visit| self.check_visit(visit, visit.end, &mut outcome));
        for viewer in &self.pool.viewers[..self.online] {
            let Viewer { number, room, likes, likes_due, .. } = *viewer;
            let problem = match viewer.visit() {
                None => format!("viewer {number} never subscribed; last error: {}", self.pool.last_error.as_deref().unwrap_or("none")),
                Some(_) if likes != likes_due => format!("viewer {number} counts {likes} of {likes_due} likes"),
                Some(visit) => {
                    self.check_visit(&visit, visit.end.max(self.histories[room].head), &mut outcome);
                    continue;
                }
            };
            outcome.violations.add(ViolationKind::Lost, self.room_id(room), None, problem);
        }
        outcome
    }

    /// `head` is the seq that the visit must have reached.
    fn check_visit(&self, visit: &Visit, head: u64, outcome: &mut Outcome) {
        let Visit { number, room, start, end, received } = *visit;
        let due = if self.order_only { received } else { self.histories[room].between(start, head) };
        outcome.receivers += 1;
        outcome.due += due.count;
        outcome.delivered += received.count;
        let (kind, problem) = if end < head {
            (ViolationKind::Lost, format!("viewer {number} never got seq {} to {head}", end + 1))
        } else if received.count < due.count {
            (ViolationKind::Lost, format!("viewer {number} got {} of {} messages after seq {start}", received.count, due.count))
        } else if received != due {
            (ViolationKind::Wrong, format!("viewer {number} got messages after seq {start} that the history does not have"))
        } else {
            return;
        };
        outcome.violations.add(kind, self.room_id(room), (end < head).then_some(end + 1), problem);
    }

    fn room_id(&self, room: usize) -> RoomId {
        self.pool.shared.rooms[room].protocol.room().unwrap_or_default()
    }
}
