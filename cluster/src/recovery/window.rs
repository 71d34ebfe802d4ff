//! Pure. Decides how much recovery work a node runs at once, and in which order.
//!
//! The limit grows while work is waiting and the runtime is on time, and halves when the runtime is late. Slow work alone never shrinks
//! it: a store with a long round trip needs more concurrency, not less.
//!
//! Invariant: work never waits for a less urgent kind, which may itself be waiting for that work.
//! Invariant: every kind has a share that more urgent kinds cannot take.

use std::collections::BTreeMap;

/// Limits and costs are in units of one user with up to this many rooms.
const ROOMS_PER_UNIT: usize = 32;
const LIMIT_MIN: usize = 2;
const LIMIT_INITIAL: usize = 8;
/// How far the limit grows while no work completes promptly. All of that work may become runnable at the same moment.
const LIMIT_UNPROVEN_MAX: usize = 256;
/// The same while many peers are late. It leaves room beside the work that waits for them.
const LIMIT_LATE_PEERS: usize = 32;
const LIMIT_MAX: usize = 4_096;
/// Work that completes within this time shows that the store and the peers keep up.
const PROMPT_MS: u64 = 500;

/// The kinds of recovery work, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// The handshake of a chat link. All other work with that peer waits for it.
    Handshake,
    /// The scan of a slot that this node has taken over. Posts wait for it.
    Takeover,
    /// The renewal of other nodes' subscriptions.
    Renewal,
    /// The repair of a connected user's attachment, room list or deferred rooms.
    Reattachment,
    /// An initial sync.
    Sync,
    /// The check of one login or cache entry, after the node may have missed a notice.
    Revalidation,
}

impl Work {
    const ALL: [Self; 6] = [Self::Handshake, Self::Takeover, Self::Renewal, Self::Reattachment, Self::Sync, Self::Revalidation];

    fn share(self, limit: usize) -> usize {
        let minimum = match self {
            Self::Takeover => 32,
            Self::Handshake | Self::Renewal => 4,
            Self::Reattachment | Self::Sync | Self::Revalidation => 1,
        };
        (limit / Self::ALL.len()).max(minimum)
    }
}

/// Who was late when the runtime's delay was sampled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lag {
    /// None, or too few to matter.
    FewPeers,
    ManyPeers,
    ThisNode,
}

#[derive(Clone, Copy, Debug)]
pub struct Ticket(Work, u64);

struct Running {
    cost: usize,
    started_ms: u64,
}

struct Lane<T> {
    /// The rooms and the waiter, by ticket number.
    waiting: BTreeMap<u64, (usize, T)>,
    running: BTreeMap<u64, Running>,
    /// The cost of `running`.
    used: usize,
}

/// `T` is the waiter. The caller must drain [`Self::start_next`] after every change.
pub struct Window<T> {
    lanes: [Lane<T>; Work::ALL.len()],
    limit: usize,
    late: Lag,
    last_ticket: u64,
}

impl<T> Default for Window<T> {
    fn default() -> Self {
        let lanes = Work::ALL.map(|_| Lane { waiting: BTreeMap::new(), running: BTreeMap::new(), used: 0 });
        Self { lanes, limit: LIMIT_INITIAL, late: Lag::FewPeers, last_ticket: 0 }
    }
}

impl<T> Window<T> {
    pub(crate) fn has_waiting(&self) -> bool {
        self.lanes.iter().any(|lane| !lane.waiting.is_empty())
    }

    pub fn enter(&mut self, work: Work, rooms: usize, waiter: T) -> Ticket {
        self.last_ticket += 1;
        self.lanes[work as usize].waiting.insert(self.last_ticket, (rooms, waiter));
        Ticket(work, self.last_ticket)
    }

    /// Ends the work, whether it has started or not.
    pub fn leave(&mut self, Ticket(work, number): Ticket, now_ms: u64) {
        let lane = &mut self.lanes[work as usize];
        lane.waiting.remove(&number);
        let Some(Running { cost, started_ms }) = lane.running.remove(&number) else { return };
        lane.used -= cost;
        // Cheap work of one kind says nothing about the cost of another kind that is waiting.
        if self.late != Lag::ThisNode && now_ms <= started_ms + PROMPT_MS && !lane.waiting.is_empty() {
            self.limit = (self.limit + 1).min(LIMIT_MAX);
        }
    }

    /// Returns the waiter of work that starts now.
    pub(crate) fn start_next(&mut self, now_ms: u64) -> Option<T> {
        let mut used = 0;
        for (work, lane) in Work::ALL.into_iter().zip(&mut self.lanes) {
            used += lane.used;
            if (used < self.limit || lane.used < work.share(self.limit))
                && let Some((number, (rooms, waiter))) = lane.waiting.pop_first()
            {
                // One user with very many rooms must not hold up everybody else.
                let cost = rooms.div_ceil(ROOMS_PER_UNIT).clamp(1, self.limit / 2);
                lane.used += cost;
                lane.running.insert(number, Running { cost, started_ms: now_ms });
                return Some(waiter);
            }
        }
        None
    }

    pub(crate) fn on_sample(&mut self, late: Lag) {
        self.late = late;
        let used: usize = self.lanes.iter().map(|lane| lane.used).sum();
        // A limit that is not in use is no longer known to be safe.
        let limit = self.limit.min(LIMIT_INITIAL.max(2 * used));
        self.limit = match late {
            Lag::ThisNode => (limit / 2).max(LIMIT_MIN),
            // Gently, so that prompt completions outweigh peers on which little of the work depends.
            Lag::ManyPeers if limit >= LIMIT_LATE_PEERS => limit - limit / 8,
            _ if limit < LIMIT_INITIAL || (self.has_waiting() && limit < LIMIT_UNPROVEN_MAX) => limit + 1,
            _ => limit,
        };
        debug_assert!((LIMIT_MIN..=LIMIT_MAX).contains(&self.limit));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    fn enter(window: &mut Window<Work>, work: Work, count: usize) -> Vec<Ticket> {
        (0..count).map(|_| window.enter(work, 1, work)).collect()
    }

    fn start(window: &mut Window<Work>, now_ms: u64) -> Vec<Work> {
        std::iter::from_fn(|| window.start_next(now_ms)).collect()
    }

    #[test]
    fn urgent_work_does_not_wait_for_the_syncs_that_fill_the_window() {
        let mut window = Window::default();
        enter(&mut window, Work::Sync, 100);
        assert_eq!(start(&mut window, 0), [Work::Sync; LIMIT_INITIAL]);
        enter(&mut window, Work::Renewal, 100);
        assert_eq!(start(&mut window, 0), [Work::Renewal; LIMIT_INITIAL]);
    }

    #[test]
    fn every_kind_has_a_share_of_the_smallest_window() {
        let mut window = Window::default();
        (0..10).for_each(|_| window.on_sample(Lag::ThisNode));
        Work::ALL.into_iter().for_each(|work| drop(enter(&mut window, work, 100)));
        let started = start(&mut window, 0);
        assert_eq!(Work::ALL.map(|work| started.iter().filter(|other| **other == work).count()), [4, 32, 4, 1, 1, 1]);
    }

    #[test]
    fn rooms_count_but_one_user_takes_at_most_half() {
        let mut window = Window::default();
        window.enter(Work::Sync, 10_000, Work::Sync);
        enter(&mut window, Work::Sync, 100);
        assert_eq!(start(&mut window, 0).len(), 1 + LIMIT_INITIAL / 2);
    }

    #[test]
    fn abandoned_work_never_starts() {
        let mut window = Window::default();
        let tickets = enter(&mut window, Work::Sync, 100);
        start(&mut window, 0);
        tickets.into_iter().for_each(|ticket| window.leave(ticket, 0));
        assert!(start(&mut window, 0).is_empty() && !window.has_waiting());
    }

    #[test]
    fn stuck_work_widens_the_window_less_while_many_peers_are_late() {
        let mut window = Window::default();
        let tickets = enter(&mut window, Work::Sync, 1_000);
        for (late, expected) in [(Lag::ManyPeers, LIMIT_LATE_PEERS), (Lag::FewPeers, LIMIT_UNPROVEN_MAX)] {
            for _ in 0..500 {
                start(&mut window, 0);
                window.on_sample(late);
            }
            assert_eq!(window.lanes[Work::Sync as usize].used, expected);
        }
        tickets.into_iter().for_each(|ticket| window.leave(ticket, 0));
        window.on_sample(Lag::FewPeers);
        assert_eq!(window.limit, LIMIT_INITIAL, "the next storm starts small");
    }

    /// Each sync waits for the store and then queues for one processor. Returns the total time and the longest queueing delay.
    fn simulate(syncs: usize, store_ms: u64, cpu_us: u64) -> (u64, u64) {
        let mut window = Window::default();
        let mut waiting = VecDeque::from(enter(&mut window, Work::Sync, syncs));
        let mut reading = VecDeque::new();
        let mut runnable = VecDeque::new();
        let mut busy_until_us = 0;
        let mut longest_ms = 0;
        let mut now_ms = 0;
        while waiting.len() + reading.len() + runnable.len() > 0 {
            now_ms += 1;
            reading.extend(waiting.drain(..start(&mut window, now_ms).len()).map(|ticket| (now_ms + store_ms, ticket)));
            while let Some((_, ticket)) = reading.pop_front_if(|(due_ms, _)| *due_ms <= now_ms) {
                busy_until_us = busy_until_us.max(now_ms * 1_000) + cpu_us;
                runnable.push_back((busy_until_us / 1_000, ticket));
            }
            while let Some((_, ticket)) = runnable.pop_front_if(|(due_ms, _)| *due_ms <= now_ms) {
                window.leave(ticket, now_ms);
            }
            let delay_ms = (busy_until_us / 1_000).saturating_sub(now_ms);
            longest_ms = longest_ms.max(delay_ms);
            if now_ms % 40 == 0 {
                window.on_sample(if delay_ms >= 50 { Lag::ThisNode } else { Lag::FewPeers });
            }
        }
        (now_ms, longest_ms)
    }

    #[test]
    fn a_storm_keeps_a_processor_of_any_speed_busy_without_a_long_queue() {
        for (store_ms, cpu_us) in [(1, 100), (50, 100), (1, 2_000), (50, 2_000), (1, 50_000), (50, 50_000)] {
            let work_ms = 10_000;
            let (total_ms, longest_ms) = simulate((work_ms * 1_000 / cpu_us) as usize, store_ms, cpu_us);
            assert!(total_ms <= work_ms * 5 / 4 && longest_ms <= 500, "{store_ms} ms and {cpu_us} µs: {total_ms} ms, {longest_ms} ms");
        }
    }
}
