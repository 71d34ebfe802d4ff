//! Pure. The repairs that wait for a slot's owner, queued by slot.
//!
//! Invariant: a slot whose last job failed runs one job at a time, with a backoff, until one succeeds. That job is the slot's only probe,
//! so an outage costs the same requests however many connections wait.
//! Invariant: a job runs at most once at a time, and once more if it is added while it runs.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

use cluster::NodeId;
use schema::timing::Backoff;
use schema::{ConnectionId, SlotId, UserId};

use crate::routing::directory::shrink_if_sparse;
use crate::routing::forwarded_markers::ForwardedMarker;

/// The recovery window decides how many of these are at work.
pub(super) const RUNNING_MAX: usize = 128;
/// Attempts on one owner's failed slots. They leave the other places to the healthy ones.
pub(super) const TRIALS_MAX: usize = 8;
const BACKOFF_MS: Backoff<u64> = Backoff::new(100, 1_000);
/// An owner refuses sooner than this, so one that takes longer may only be busy.
const REFUSAL_MS: u64 = 5_000;
/// After this long, a connection may have missed more mentions than its session replays.
const STALE_MS: u64 = 4_000;
/// The final deadline of a reattachment. Until then the connections stay open, because they receive their rooms' events without it.
const ABANDON_MS: u64 = 60_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Job {
    /// Attach the user's local connections to their session again, and repair their rooms, markers and drafts.
    Reattach(UserId),
    /// Subscribe the connection to its deferred rooms.
    Join(ConnectionId),
}

/// Further work for a reattachment.
#[derive(Debug, Default)]
pub struct Details {
    /// Send the state of all the user's rooms.
    pub needs_refresh: bool,
    /// Have the session repeat its recent mentions. A repair that only follows another one does not.
    pub needs_replay: bool,
    pub markers: Vec<ForwardedMarker>,
}

/// A running job. It must be passed to [`Jobs::finish`].
#[derive(Debug)]
pub struct Attempt {
    pub job: Job,
    /// The slots to work on. The job may be waiting for others too.
    pub slots: Vec<SlotId>,
    pub details: Details,
    started_ms: u64,
    /// The owners of those slots that had failed.
    tried: Vec<NodeId>,
}

/// What an attempt showed about one of its slots, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Nothing was left to do.
    Skipped,
    Done,
    Failed,
    /// The owner does not serve the slot, and is not merely busy.
    Unserved,
}

#[derive(Debug, Default)]
pub struct Jobs {
    jobs: HashMap<Job, Entry>,
    slots: BTreeMap<SlotId, Slot>,
    running: usize,
    trials: HashMap<NodeId, usize>,
    /// Slots take turns, starting after this one.
    last_slot: u16,
}

#[derive(Debug, Default)]
struct Entry {
    /// The slots that the job waits for.
    slots: Vec<SlotId>,
    details: Details,
    is_running: bool,
}

#[derive(Debug, Default)]
struct Slot {
    /// May list jobs that no longer wait for this slot, or that are running for others.
    queue: VecDeque<Job>,
    running: usize,
    started_ms: u64,
    failure: Option<SlotFailure>,
}

#[derive(Debug, Default)]
struct SlotFailure {
    since_ms: u64,
    retry_ms: u64,
    delay_ms: u64,
    is_unserved: bool,
}

impl SlotFailure {
    fn since(since_ms: u64) -> Self {
        Self { since_ms, ..Self::default() }
    }
}

impl Slot {
    fn is_ready(&self, now_ms: u64, may_try: impl FnOnce() -> bool) -> bool {
        self.failure.as_ref().is_none_or(|trouble| self.running == 0 && now_ms >= trouble.retry_ms && may_try())
    }

    fn has_failed_for(&self, duration_ms: u64, now_ms: u64) -> bool {
        self.failure.as_ref().is_some_and(|trouble| now_ms >= trouble.since_ms + duration_ms)
    }

    fn mark_stale_jobs(&self, jobs: &mut HashMap<Job, Entry>, now_ms: u64) {
        if self.has_failed_for(STALE_MS, now_ms) {
            self.queue.iter().for_each(|job| _ = jobs.entry(*job).and_modify(|entry| entry.details.needs_refresh = true));
        }
    }
}

impl Jobs {
    pub fn add(&mut self, slot: SlotId, job: Job, details: Details) {
        let entry = self.jobs.entry(job).or_default();
        entry.details.needs_refresh |= details.needs_refresh;
        entry.details.needs_replay |= details.needs_replay;
        entry.details.markers.extend(details.markers);
        if !entry.slots.contains(&slot) {
            entry.slots.push(slot);
            let queue = &mut self.slots.entry(slot).or_default().queue;
            // Only a reattachment has a final deadline.
            match job {
                Job::Reattach(_) => queue.push_front(job),
                Job::Join(_) => queue.push_back(job),
            }
        }
    }

    /// Adds a job for a slot that the caller has just found unavailable.
    pub(crate) fn add_after_failure(&mut self, slot: SlotId, job: Job, now_ms: u64) {
        self.slots.entry(slot).or_insert_with(|| Slot { failure: Some(SlotFailure::since(now_ms)), ..Slot::default() });
        self.add(slot, job, Details::default());
    }

    pub fn cancel(&mut self, job: Job) {
        self.jobs.entry(job).and_modify(|entry| entry.slots.clear());
    }

    /// Whether other work should not wait for the slot's owner.
    pub(crate) fn is_unserved(&self, slot: SlotId) -> bool {
        self.slots.get(&slot).and_then(|slot| slot.failure.as_ref()).is_some_and(|trouble| trouble.is_unserved)
    }

    /// The matching slots have a new owner or a new link, so their next attempt need not wait.
    pub(crate) fn on_new_route(&mut self, is_affected: impl Fn(SlotId) -> bool, now_ms: u64) {
        for (_, slot) in self.slots.iter_mut().filter(|(id, slot)| slot.failure.is_some() && is_affected(**id)) {
            slot.mark_stale_jobs(&mut self.jobs, now_ms);
            slot.failure = Some(SlotFailure::since(now_ms));
        }
    }

    /// Returns a job to run now. `owner_of` returns a slot's owner, which may be this node, unless it has no link.
    pub fn start(&mut self, now_ms: u64, owner_of: impl Fn(SlotId) -> Option<NodeId>) -> Option<Attempt> {
        let may_try = |owner| self.trials.get(&owner).is_none_or(|trials| *trials < TRIALS_MAX);
        let is_ready = |id: &SlotId, slot: &Slot| owner_of(*id).is_some_and(|owner| slot.is_ready(now_ms, || may_try(owner)));
        while self.running < RUNNING_MAX {
            let next = SlotId(self.last_slot + 1);
            let mut turns = self.slots.range(next..).chain(self.slots.range(..next));
            let id = *turns.find(|(id, slot)| !slot.queue.is_empty() && is_ready(id, slot))?.0;
            let slot = self.slots.get_mut(&id)?;
            slot.mark_stale_jobs(&mut self.jobs, now_ms);
            let job = slot.queue.pop_front()?;
            // `finish` queues a running job again.
            let Some(entry) = self.jobs.get_mut(&job).filter(|entry| !entry.is_running && entry.slots.contains(&id)) else { continue };
            let is_slot_ready = |id: &mut SlotId| self.slots.get(id).is_none_or(|slot| is_ready(id, slot));
            let slots: Vec<SlotId> = entry.slots.extract_if(.., is_slot_ready).collect();
            let mut tried = Vec::new();
            for id in &slots {
                let slot = self.slots.entry(*id).or_default();
                slot.running += 1;
                slot.started_ms = now_ms;
                tried.extend(owner_of(*id).filter(|owner| slot.failure.is_some() && !tried.contains(owner)));
            }
            entry.is_running = true;
            self.running += 1;
            tried.iter().for_each(|owner| *self.trials.entry(*owner).or_default() += 1);
            self.last_slot = id.0;
            return Some(Attempt { job, slots, details: std::mem::take(&mut entry.details), started_ms: now_ms, tried });
        }
        None
    }

    pub fn finish(&mut self, attempt: Attempt, verdict_for: impl Fn(SlotId) -> Verdict, now_ms: u64) {
        let Attempt { job, slots, mut details, started_ms, tried } = attempt;
        self.running -= 1;
        tried.iter().for_each(|owner| *self.trials.entry(*owner).or_default() -= 1);
        let entry = self.jobs.get_mut(&job).expect("a running job has an entry");
        entry.is_running = false;
        for id in slots {
            let slot = self.slots.get_mut(&id).expect("a slot with a running job has an entry");
            slot.running -= 1;
            match verdict_for(id) {
                Verdict::Skipped => {}
                Verdict::Done => slot.failure = None,
                verdict => {
                    let trouble = slot.failure.get_or_insert(SlotFailure::since(started_ms));
                    trouble.delay_ms = BACKOFF_MS.after(trouble.delay_ms);
                    trouble.retry_ms = now_ms + trouble.delay_ms;
                    trouble.is_unserved = verdict == Verdict::Unserved;
                    if !entry.slots.contains(&id) {
                        entry.slots.push(id);
                    }
                    entry.details.needs_refresh |= details.needs_refresh;
                    entry.details.needs_replay |= details.needs_replay;
                    entry.details.markers.append(&mut details.markers);
                }
            }
        }
        entry.slots.iter().for_each(|id| self.slots.entry(*id).or_default().queue.push_back(job));
        if entry.slots.is_empty() {
            self.jobs.remove(&job);
        }
    }

    /// When a backoff ends next.
    pub(crate) fn next_retry_ms(&self, now_ms: u64) -> Option<u64> {
        let troubles = self.slots.values().filter_map(|slot| slot.failure.as_ref());
        troubles.map(|trouble| trouble.retry_ms).filter(|retry_ms| *retry_ms > now_ms).min()
    }

    /// Must be called once a second. Returns the users whose reattachment has passed its deadline.
    pub fn tick(&mut self, now_ms: u64, owner_of: impl Fn(SlotId) -> Option<NodeId>) -> Vec<UserId> {
        let mut abandoned = Vec::new();
        self.slots.retain(|id, slot| {
            if owner_of(*id).is_none() {
                slot.failure.get_or_insert(SlotFailure::since(now_ms));
            }
            if slot.running > 0 && now_ms >= slot.started_ms + REFUSAL_MS {
                slot.failure.iter_mut().for_each(|trouble| trouble.is_unserved = false);
            }
            let is_overdue = slot.has_failed_for(ABANDON_MS, now_ms);
            let mut listed = HashSet::new();
            slot.queue.retain(|job| {
                let Some(entry) = self.jobs.get_mut(job).filter(|entry| entry.slots.contains(id)) else { return false };
                if let (Job::Reattach(user), true) = (job, is_overdue) {
                    abandoned.push(*user);
                    entry.slots.clear();
                }
                !entry.slots.is_empty() && listed.insert(*job)
            });
            slot.running > 0 || !slot.queue.is_empty()
        });
        self.jobs.retain(|_, entry| entry.is_running || !entry.slots.is_empty());
        shrink_if_sparse(&mut self.jobs);
        abandoned
    }
}
