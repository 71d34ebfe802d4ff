//! Simulates two nodes that lose messages, and jobs that wait for failed slots, with limited CPU.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};

use cluster::NodeId;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use schema::peer::{PeerMessage, Position, Topic, TopicChange};
use schema::{ConnectionId, RoomId, SlotId, UserId};

use super::jobs::{RUNNING_MAX, TRIALS_MAX};
use super::*;

const SEEDS: u64 = 200;
const GRACE_MS: u64 = 20_000;

fn room(n: u16) -> RoomId {
    RoomId::from_bytes(u128::from(n).to_be_bytes())
}

#[expect(clippy::large_enum_variant, reason = "only a test sends these")]
enum Message {
    Begin(Position),
    Subscribe(RoomId),
    Unsubscribe(RoomId),
    Head(RoomId, u64),
    Peer(PeerMessage),
}

/// A process that owns rooms and subscribes to the other's.
#[derive(Default)]
struct Process {
    ledger: Ledger,
    heads: BTreeMap<RoomId, u64>,
    followed: BTreeSet<RoomId>,
    views: BTreeMap<RoomId, u64>,
    /// The outbound link, while it is up.
    link: Option<VecDeque<Message>>,
    renewals: usize,
}

impl Process {
    fn send(&mut self, message: Message) {
        self.ledger.count_sent();
        match &message {
            Message::Subscribe(room) | Message::Unsubscribe(room) => self.ledger.log(TopicChange::Request(Topic::Room(*room))),
            Message::Head(room, _) => self.ledger.log(TopicChange::Update(Topic::Room(*room))),
            Message::Peer(PeerMessage::Renew { topics }) => topics.iter().for_each(|topic| self.ledger.log(TopicChange::Update(*topic))),
            _ => {}
        }
        self.link.as_mut().into_iter().zip([message]).for_each(|(link, message)| link.push_back(message));
    }

    fn renew(&mut self, topics: Vec<Topic>) {
        for topic in topics {
            let rooms = if let Topic::Room(room) = topic { vec![room] } else { self.views.keys().copied().collect() };
            self.renewals += rooms.len();
            for room in rooms {
                self.send(if self.views.contains_key(&room) { Message::Subscribe(room) } else { Message::Unsubscribe(room) });
            }
        }
    }

    fn resync(&mut self, now_ms: u64) {
        let Some((own, peers)) = self.ledger.take_due(now_ms) else { return };
        self.send(Message::Peer(PeerMessage::Renew { topics: peers }));
        self.renew(own);
    }

    fn begin(&mut self, now_ms: u64) {
        let begin = Message::Begin(self.ledger.position(now_ms));
        self.link.get_or_insert_default().push_back(begin);
        self.ledger.on_begin_sent();
        self.resync(now_ms);
    }

    fn post(&mut self, room: RoomId) {
        let head = *self.heads.entry(room).and_modify(|head| *head += 1).or_insert(1);
        if self.followed.contains(&room) {
            self.send(Message::Head(room, head));
        }
    }

    fn toggle(&mut self, room: RoomId) {
        if self.views.remove(&room).is_some() {
            return self.send(Message::Unsubscribe(room));
        }
        self.views.insert(room, u64::MAX);
        self.send(Message::Subscribe(room));
    }

    fn receive(&mut self, message: Message, now_ms: u64) {
        if !matches!(message, Message::Begin(_)) {
            self.ledger.count_received(200);
        }
        match message {
            Message::Begin(position) => {
                self.ledger.on_begin(position, now_ms).inspect(|_| self.followed.clear());
                self.resync(now_ms);
            }
            Message::Subscribe(room) => {
                self.followed.insert(room);
                self.send(Message::Head(room, self.heads.get(&room).copied().unwrap_or(0)));
            }
            Message::Unsubscribe(room) => _ = self.followed.remove(&room),
            Message::Head(room, head) => _ = self.views.entry(room).and_modify(|view| *view = head),
            Message::Peer(PeerMessage::Renew { topics }) => self.renew(topics),
            Message::Peer(PeerMessage::Received { process, through }) => self.ledger.on_acknowledged(process, through),
            Message::Peer(other) => unreachable!("{other:?}"),
        }
    }
}

struct Pair {
    processes: [Process; 2],
    now_ms: u64,
}

impl Pair {
    /// Each process subscribes to this many rooms.
    fn new(rooms: u16) -> Self {
        let mut pair = Self { processes: [1, 2].map(|id| Process { ledger: Ledger::new(id), ..Process::default() }), now_ms: 0 };
        pair.settle();
        pair.processes.iter_mut().for_each(|process| (0..rooms).for_each(|n| process.toggle(room(n))));
        pair.settle();
        pair
    }

    /// In 100 ms, each process has the CPU to handle this many messages.
    fn step(&mut self, messages: usize) {
        self.now_ms += 100;
        for from in [0, 1] {
            for _ in 0..messages {
                let Some(message) = self.processes[from].link.as_mut().and_then(VecDeque::pop_front) else { break };
                self.processes[1 - from].receive(message, self.now_ms);
            }
            let process = &mut self.processes[from];
            process.ledger.take_acknowledgement().into_iter().for_each(|message| process.send(Message::Peer(message)));
            process.ledger.expire(GRACE_MS, self.now_ms).inspect(|_| process.followed.clear());
        }
    }

    fn cut(&mut self, from: usize) {
        if self.processes[from].link.take().is_some() {
            self.processes[from].ledger.on_outbound_ended(self.now_ms);
            self.processes[1 - from].ledger.on_inbound_ended(self.now_ms);
        }
    }

    fn connect(&mut self, from: usize) {
        if self.processes[from].link.is_none() {
            self.processes[from].begin(self.now_ms);
        }
    }

    /// Connects the processes, and checks that they agree once all messages have arrived.
    fn settle(&mut self) {
        [0, 1].into_iter().for_each(|from| self.connect(from));
        (0..20).for_each(|_| self.step(usize::MAX));
        for [owner, subscriber] in [[0, 1], [1, 0]].map(|sides| sides.map(|side| &self.processes[side])) {
            assert!(owner.link.as_ref().is_some_and(VecDeque::is_empty), "the exchange ends");
            assert!(owner.followed.iter().eq(subscriber.views.keys()), "the subscriptions differ");
            assert!(subscriber.views.iter().all(|(room, head)| owner.heads.get(room).unwrap_or(&0) == head), "an update is missing");
        }
    }

    fn renewals(&self) -> usize {
        self.processes.iter().map(|process| process.renewals).sum()
    }
}

#[test]
fn both_sides_agree_after_random_losses_restarts_and_long_outages() {
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let mut rng = StdRng::seed_from_u64(seed);
        let mut pair = Pair::new(10);
        for step in 0..400 {
            let side = rng.random_range(0..2);
            let room = room(rng.random_range(0..20));
            match rng.random_range(0..100) {
                0..30 => pair.processes[side].post(room),
                30..45 => pair.processes[side].toggle(room),
                45..52 => pair.cut(side),
                52..62 => pair.connect(side),
                62..65 if pair.processes[side].link.is_none() => {
                    // A message overtakes `Begin`.
                    pair.processes[side].link = Some(VecDeque::new());
                    pair.processes[side].post(room);
                    pair.processes[side].begin(pair.now_ms);
                }
                65 => pair.now_ms += GRACE_MS,
                66 => {
                    [0, 1].into_iter().for_each(|from| pair.cut(from));
                    let heads = std::mem::take(&mut pair.processes[side].heads);
                    pair.processes[side] = Process { ledger: Ledger::new(10 + step), heads, ..Process::default() };
                }
                _ => pair.step(rng.random_range(0..4)),
            }
        }
        pair.settle();
    }
}

#[test]
fn frequent_resets_with_little_cpu_renew_only_what_changed() {
    let mut pair = Pair::new(2_000);
    let before = pair.renewals();
    for n in 0..100 {
        pair.processes[0].post(room(n));
        [0, 1].into_iter().for_each(|from| pair.cut(from));
        [0, 1].into_iter().for_each(|from| pair.connect(from));
        (0..5).for_each(|_| pair.step(2));
        assert_eq!(pair.processes[1].views[&room(n)], 1, "the post arrives before the next reset");
    }
    pair.settle();
    assert_eq!(pair.renewals() - before, 100);
}

#[test]
fn too_many_changes_renew_everything_and_the_most_fit_in_a_frame() {
    let mut pair = Pair::new(10);
    pair.cut(0);
    (0..=CHANGES_MAX as u16).for_each(|n| pair.processes[0].toggle(room(n)));
    assert!(pair.processes[0].ledger.position(0).changes.len() < 10);
    pair.settle();

    let connection = ConnectionId { worker: 1_023, generation: u16::MAX, index: u32::MAX };
    let changes = vec![(TopicChange::Request(Topic::Detached(UserId::default(), connection)), u64::MAX); CHANGES_MAX];
    let position = Position { process: u64::MAX, sent: u64::MAX, outage_ms: u64::MAX, changes };
    assert!(position.into_begin().len() < 2 * crate::routing::FRAME_BYTES - 1_024);
}

#[test]
fn paused_node_learns_from_its_peer_that_the_outage_was_long() {
    let mut pair = Pair::new(1);
    [0, 1].into_iter().for_each(|from| pair.cut(from));
    let position = pair.processes[0].ledger.position(pair.now_ms + 10_000);
    let paused = &mut pair.processes[1].ledger;
    assert!(!paused.is_outage_long(pair.now_ms));
    paused.on_begin(position, pair.now_ms);
    assert!(paused.is_outage_long(pair.now_ms));
}

fn owner_of(slot: SlotId) -> Option<NodeId> {
    Some(NodeId((slot.0 / 16).into()))
}

fn join(index: u32) -> Job {
    Job::Join(ConnectionId { worker: 0, generation: 0, index })
}

/// Two jobs complete in each step of 10 ms. Half of the slots fail until `healed_ms`. Returns when the jobs of the other slots were done,
/// when all were, and the failed attempts.
fn run_jobs(seed: u64, connections: u32, healed_ms: u64) -> (u64, u64, usize) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut jobs = Jobs::default();
    let mut waiting = HashSet::new();
    for job in (0..connections).map(join) {
        for slot in [(); 3].map(|()| SlotId(rng.random_range(0..32))) {
            jobs.add_after_failure(slot, job, 0);
            waiting.insert((job, slot));
        }
    }
    let mut running: Vec<Attempt> = Vec::new();
    let (mut now_ms, mut healthy_done_ms, mut failures) = (0, 0, 0);
    while !waiting.is_empty() {
        now_ms += 10;
        assert!(now_ms < 600_000, "no progress");
        let fails = |slot: SlotId| slot.0 < 16 && now_ms < healed_ms;
        while let Some(attempt) = jobs.start(now_ms, owner_of) {
            assert!(running.iter().all(|other| other.job != attempt.job), "a job runs twice at once");
            assert!(attempt.slots.iter().all(|slot| waiting.contains(&(attempt.job, *slot))), "finished work is repeated");
            running.push(attempt);
        }
        assert!(running.len() <= RUNNING_MAX);
        assert!(running.iter().filter(|attempt| attempt.slots.iter().copied().any(fails)).count() <= TRIALS_MAX);
        for _ in 0..running.len().min(2) {
            let attempt = running.swap_remove(rng.random_range(0..running.len()));
            failures += usize::from(attempt.slots.iter().copied().any(fails));
            attempt.slots.iter().filter(|slot| !fails(**slot)).for_each(|slot| _ = waiting.remove(&(attempt.job, *slot)));
            jobs.finish(attempt, |slot| if fails(slot) { Verdict::Unserved } else { Verdict::Done }, now_ms);
        }
        if now_ms % 1_000 == 0 {
            assert_eq!(jobs.tick(now_ms, owner_of), []);
            assert!(now_ms < 5_000 || now_ms >= healed_ms || (jobs.is_unserved(SlotId(0)) && !jobs.is_unserved(SlotId(16))));
        }
        if healthy_done_ms == 0 && waiting.iter().all(|(_, slot)| slot.0 < 16) {
            healthy_done_ms = now_ms;
        }
    }
    (healthy_done_ms, now_ms, failures)
}

#[test]
fn failed_slots_cost_the_same_for_any_number_of_jobs_and_delay_no_others() {
    for seed in 0..5 {
        for connections in [100, 1_000] {
            let (healthy_done_ms, done_ms, failures) = run_jobs(seed, connections, 30_000);
            // One attempt for each connection takes 5 ms of the CPU.
            let work_ms = 5 * u64::from(connections);
            assert!(healthy_done_ms <= 2 * work_ms + 1_000, "{healthy_done_ms} ms");
            assert!(done_ms <= 30_000 + 2 * work_ms + 1_000, "{done_ms} ms");
            assert!(failures <= 16 * 35, "{failures} failed attempts");
        }
    }
}

#[test]
fn reattachment_waits_for_a_link_is_refreshed_after_a_long_wait_and_has_a_deadline() {
    let user = UserId::default();
    let waiting = || {
        let mut jobs = Jobs::default();
        jobs.add(SlotId(0), Job::Reattach(user), Details::default());
        assert!(jobs.start(0, |_| None).is_none() && jobs.tick(0, |_| None).is_empty());
        jobs
    };
    for (linked_ms, needs_refresh) in [(1_000, false), (5_000, true)] {
        let mut jobs = waiting();
        jobs.on_new_route(|_| true, linked_ms);
        let attempt = jobs.start(linked_ms, owner_of).unwrap();
        assert_eq!(attempt.details.needs_refresh, needs_refresh);
        jobs.add(SlotId(0), Job::Reattach(user), Details::default());
        assert!(jobs.start(linked_ms, owner_of).is_none());
        jobs.finish(attempt, |_| Verdict::Done, linked_ms);
        assert!(jobs.start(linked_ms, owner_of).is_some(), "it was added again while it ran");
    }
    let mut jobs = waiting();
    assert_eq!([59_000, 60_000, 61_000].map(|now_ms| jobs.tick(now_ms, |_| None)), [vec![], vec![user], vec![]]);
}

/// The seconds at which a slot that stays stalled is reported, and at which its requests are repeated.
fn stalled_slot(owner: OwnerState, seconds: u32) -> (Vec<u32>, Vec<u32>) {
    let mut deadline = Deadline::default();
    deadline.on_request(NodeId(2));
    let checks: Vec<(u32, Check)> = (0..seconds).filter_map(|second| Some((second, deadline.tick(1, |_| owner)?))).collect();
    let seconds_of = |filter: fn(&Check) -> bool| checks.iter().filter(|(_, check)| filter(check)).map(|(second, _)| *second).collect();
    (seconds_of(|check| check.must_report), seconds_of(|check| check.must_resend))
}

#[test]
fn lateness_stretches_a_slots_deadline() {
    assert_eq!(stalled_slot(OwnerState::Linked, 36), (vec![5, 35], vec![10, 20, 30]));
    assert_eq!(stalled_slot(OwnerState::Late, 61), (vec![30], vec![60]));
}

#[test]
fn short_loss_of_the_link_is_not_reported_whenever_it_falls() {
    for lost_at in 0..12 {
        let mut deadline = Deadline::default();
        for second in 0..20 {
            deadline.on_request(NodeId(2));
            let is_linked = !(lost_at..lost_at + 4).contains(&second);
            let Some(check) = deadline.tick(1, |_| if is_linked { OwnerState::Linked } else { OwnerState::Unlinked }) else { continue };
            assert!(is_linked || !check.must_report);
            deadline.on_checked(if is_linked { Found::NoStall } else { Found::Stall });
        }
    }
}

#[test]
fn hanging_attempts_at_one_owner_leave_room_for_another() {
    let mut jobs = Jobs::default();
    (0..16).for_each(|n| jobs.add_after_failure(SlotId(n), join(n.into()), 0));
    assert_eq!(std::iter::from_fn(|| jobs.start(0, owner_of)).count(), TRIALS_MAX);
    jobs.add_after_failure(SlotId(16), join(16), 0);
    assert_eq!(jobs.start(0, owner_of).map(|attempt| attempt.job), Some(join(16)));
}

#[test]
fn confirmed_slot_is_examined_again_only_for_a_new_request_or_a_lost_link() {
    let mut deadline = Deadline::default();
    let next_check = |deadline: &mut Deadline, last_request, owner| {
        let check = (0..60).find_map(|_| deadline.tick(last_request, |_| owner))?;
        deadline.on_checked(Found::NoStall);
        Some(check.last_request)
    };
    deadline.on_request(NodeId(2));
    assert_eq!(next_check(&mut deadline, 7, OwnerState::Linked), Some(7));
    assert_eq!(next_check(&mut deadline, 8, OwnerState::Linked), None);
    assert_eq!(next_check(&mut deadline, 9, OwnerState::Unlinked), Some(9));
    deadline.on_checked(Found::NoSubscription);
    assert_eq!(next_check(&mut deadline, 9, OwnerState::Unlinked), None);
}
