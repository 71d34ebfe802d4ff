//! A worker: connects its share of the users, performs the plan's actions on schedule, waits for all deliveries and audits. It runs on one
//! thread and talks to a local or remote coordinator through two channels.

use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use schema::wire::Format;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, interval_at};

use super::account::Accounts;
use super::accounting::Accounting;
use super::audit;
use super::clock::RunClock;
use super::fleet::Reply;
use super::job::{ConnectStalled, CoordinatorMessage, Job, Outcome, SecondStats, WorkerMessage};
use super::product::ProductActions;
use super::ticker::Ticker;
use super::unanswered;
use super::user::{Core, SdkTimers, Shared, Timing, User};
use super::viewers::Viewers;
use crate::client::attention;
use crate::history::Recorder;
use crate::measure::{ActionKind, ActionStats, Tally, own};
use crate::plan::{Activity, Headcount, Plan, PlannedAction};
use crate::report::ViolationKind;
use crate::scenario::{Codec, Scenario};

/// The number of events, across all rooms, whose contents are kept for comparison.
const ENTRIES_MAX: usize = 400_000;
/// Connecting fails only if it makes no progress for this long, because many users on few cores connect slowly.
const CONNECT_STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// The audit starts after this time even if connections are still open.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(300);
/// How often users join or leave during a ramp.
const RAMP_INTERVAL: Duration = Duration::from_millis(20);
/// The time that a joining user has to connect before their actions start.
const JOIN_US: u64 = 1_000_000;

struct Worker {
    job: Job,
    plan: Option<Plan>,
    /// The users' numbers, in ascending order. `users` has the same order.
    numbers: Vec<u32>,
    users: Vec<Rc<User>>,
    headcount: Headcount,
    /// How many of the first `users` are online, and how many have ever been.
    online: usize,
    joined: usize,
    viewers: Viewers,
    shared: Rc<Shared>,
    product: Rc<ProductActions>,
    outgoing: mpsc::Sender<Reply>,
    /// The start of the first phase, on the run clock.
    start_us: u64,
    /// The end of each phase that runs or ran last, on the run clock.
    phase_ends_us: Vec<u64>,
    seconds: u32,
    /// The CPU time of the process and of its viewers at the last report.
    cpu_us: (u64, u64),
    /// Each room's head at the last checkpoint.
    checked_heads: Vec<u64>,
}

/// Ends when the job is complete or `commands` closes. It spawns local tasks.
pub async fn run(job: Job, mut commands: mpsc::Receiver<CoordinatorMessage>, outgoing: mpsc::Sender<Reply>) -> Result<()> {
    Worker::new(job, outgoing)?.run(&mut commands).await
}

fn format(scenario: &Scenario, user: u32) -> Format {
    match scenario.codec {
        Codec::Mixed if user % 2 == 1 => Format::MessagePack,
        Codec::Json | Codec::Mixed => Format::Json,
        Codec::Msgpack => Format::MessagePack,
    }
}

impl Worker {
    fn new(mut job: Job, outgoing: mpsc::Sender<Reply>) -> Result<Self> {
        let plan = Plan::for_worker(&job.scenario, job.worker, job.workers);
        let recorder = match &job.history {
            Some(folder) => Recorder::worker(folder, job.worker).context("cannot write the history")?,
            None => Recorder::disabled(),
        };
        let targets = job.targets.build()?;
        let shared = Rc::new(Shared {
            targets: targets.clone(),
            accounting: RefCell::new(Accounting { prose: job.settings.prose, ..Accounting::new(&job.rooms, ENTRIES_MAX) }),
            clock: RunClock::since(job.epoch_us),
            accounts: Accounts::new(std::mem::take(&mut job.accounts), targets),
            recorder: RefCell::new(recorder),
            connect_permits: Semaphore::new(job.connecting_max as usize),
            connections: Cell::new(0),
            last_error: RefCell::new(None),
            victim: job.settings.victim,
            displaced: RefCell::default(),
            disconnects: RefCell::default(),
        });
        let population = plan.population();
        let targets = &shared.targets;
        let users = plan.users().map(|number| {
            let account = population.account(number);
            let credentials = shared.accounts.get(account);
            let rooms: Vec<_> = population.rooms_of(number).iter().map(|room| (*room, job.rooms[*room as usize].0)).collect();
            let recording = job.history.is_some();
            let user = credentials.tokens.user;
            let device = credentials.device;
            let mut core = Core::new(number, user, device, format(&job.scenario, number), &rooms, recording);
            let is_sdk = plan.persona(number).actions.sdk;
            core.sdk = is_sdk.then(|| Box::new(SdkTimers::new(rooms.len()).with_drafts(plan.persona(number).actions.drafts)));
            core.shown = job.settings.show.unwrap_or(is_sdk).then(|| plan.first_shown_room(number)).flatten();
            core.backoff_max = job.settings.backoff_max.unwrap_or(core.backoff_max);
            User::new(core, targets.for_user(population, number), account)
        });
        let users = users.collect();
        let product = ProductActions::new(&job, Rc::clone(&shared));
        let checked_heads = job.rooms.iter().map(|(_, head)| *head).collect();
        Ok(Self {
            numbers: plan.users().collect(),
            users,
            headcount: job.scenario.users_online(),
            online: 0,
            joined: 0,
            viewers: Viewers::start(&job, targets)?,
            job,
            plan: Some(plan),
            shared,
            product,
            outgoing,
            start_us: 0,
            phase_ends_us: Vec::new(),
            seconds: 0,
            cpu_us: (0, 0),
            checked_heads,
        })
    }

    async fn send(&self, message: WorkerMessage) -> Result<()> {
        self.outgoing.send(Ok(message)).await.context("the coordinator disconnected")
    }

    async fn run(mut self, commands: &mut mpsc::Receiver<CoordinatorMessage>) -> Result<()> {
        self.connect().await?;
        let extra_permits = self.job.reconnecting_max.saturating_sub(self.job.connecting_max);
        self.shared.connect_permits.add_permits(extra_permits as usize);
        self.send(WorkerMessage::Connected).await?;
        let heads = loop {
            match commands.recv().await.context("the coordinator disconnected")? {
                CoordinatorMessage::Go { at_us, phases } => self.run_phases(at_us, phases, commands).await?,
                CoordinatorMessage::Heads => self.send(WorkerMessage::Heads(audit::heads(&self.job, &self.shared).await?)).await?,
                CoordinatorMessage::SeenHeads => self.send(WorkerMessage::Heads((0..).zip(self.seen_heads()).collect())).await?,
                CoordinatorMessage::Checkpoint { heads } => self.checkpoint(heads).await?,
                CoordinatorMessage::Converge { heads } => break heads,
                CoordinatorMessage::Cut { .. } | CoordinatorMessage::Stop | CoordinatorMessage::Abandon => {}
            }
        };
        let viewed = self.viewers.verify(&self.job, &self.shared.targets, &heads).await?;
        let heads = self.converge(heads).await?;
        self.finish(&heads, viewed).await
    }

    /// The highest seq of each room that this worker's users have seen or had acknowledged.
    fn seen_heads(&self) -> Vec<u64> {
        let accounting = self.shared.accounting.borrow();
        (0..self.job.rooms.len() as u32).map(|room| accounting.ledger.last_seq(room)).collect()
    }

    /// Makes the first `online` users connect and the others leave. Those who join act from `active_from_us`, on the run clock.
    fn set_online(&mut self, online: usize, active_from_us: u64) {
        self.users.iter().take(online).skip(self.online).for_each(|user| user.set_active_from(Some(active_from_us)));
        self.users.iter().take(self.online).skip(online).for_each(|user| user.set_active_from(None));
        self.online = online;
        self.joined = self.joined.max(online);
    }

    /// How many of this worker's users must be online at `at_us` after the start of the first phase.
    fn planned_online(&self, at_us: u64) -> usize {
        let count = self.headcount.at(at_us);
        self.numbers.partition_point(|number| *number < count)
    }

    /// Connects the first phase's users before the load starts. Concurrency is limited, and users connect room by room, which lets the
    /// node combine their online-count updates.
    async fn connect(&mut self) -> Result<()> {
        self.set_online(self.planned_online(0), 0);
        let plan = self.plan.as_ref().context("the run has already started")?;
        let mut users: Vec<_> = self.numbers.iter().zip(&self.users).collect();
        users.sort_by_key(|(number, _)| plan.population().rooms_of(**number).first().copied());
        for (_, user) in users {
            tokio::task::spawn_local(Rc::clone(user).run(Rc::clone(&self.shared)));
        }
        let total = self.online + self.viewers.initial;
        let mut best = 0;
        let mut progress_at = Instant::now();
        let stall_timeout = self.job.settings.connect_stall_timeout.unwrap_or(CONNECT_STALL_TIMEOUT);
        loop {
            if let Some(violation) = self.viewers.status.lock().violation.clone() {
                bail!("a viewer's {violation}");
            }
            let done = self.connections() as usize;
            if done == total {
                return Ok(());
            }
            if done > best {
                (best, progress_at) = (done, Instant::now());
            } else if progress_at.elapsed() > stall_timeout {
                let last_error = self.shared.last_error.borrow().clone().or_else(|| self.viewers.status.lock().last_error.clone());
                let last_error = last_error.unwrap_or_else(|| "no reason was given".to_owned());
                let stalled = ConnectStalled { done: best, total, seconds: stall_timeout.as_secs(), last_error };
                self.send(WorkerMessage::Stalled(stalled.clone())).await?;
                bail!(stalled);
            }
            self.send(WorkerMessage::Connecting { done: done as u32 }).await?;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Runs the phases and then waits for outstanding responses, reporting statistics every second.
    async fn run_phases(&mut self, at_us: u64, phases: Range<usize>, commands: &mut mpsc::Receiver<CoordinatorMessage>) -> Result<()> {
        let start_of = |phase: usize| self.job.scenario.phase[..phase].iter().map(|phase| phase.duration.us()).sum::<u64>();
        let from_us = start_of(phases.start);
        let to_us = start_of(phases.end);
        self.phase_ends_us = phases.map(|phase| at_us + start_of(phase + 1) - from_us).collect();
        let plan = self.plan.take().unwrap_or_else(|| Plan::for_worker(&self.job.scenario, self.job.worker, self.job.workers));
        let actions = plan
            .skip_while(move |action| action.at_us < from_us)
            .take_while(move |action| action.at_us < to_us)
            .map(move |action| PlannedAction { at_us: action.at_us - from_us, ..action });
        let mut ticker = Ticker::start(actions, self.shared.clock.at(at_us));
        self.viewers.send(move |viewers| viewers.begin(at_us, from_us..to_us));
        if self.job.settings.attention {
            let spacing_us = attention::INTERVAL.as_micros() as u64 / self.users.len().max(1) as u64;
            (0_u64..).zip(&self.users).for_each(|(index, user)| user.attend(at_us + index * spacing_us..at_us + to_us - from_us));
        }
        self.start_us = at_us;
        self.seconds = 0;
        self.take_cpu_us();
        self.start_counting_reconnects();
        let start = Instant::from_std(self.shared.clock.at(at_us));
        let mut second_timer = interval_at(start + Duration::from_secs(1), Duration::from_secs(1));
        let mut end = start + Duration::from_micros(to_us - from_us);
        let mut response_timeout = Duration::from_micros(self.job.converge_us);
        let mut is_plan_done = false;
        let mut poll_timer = interval_at(end, Duration::from_millis(50));
        let mut ramp_timer = interval_at(start, RAMP_INTERVAL);
        let mut is_ramping = !self.headcount.is_constant();
        loop {
            tokio::select! {
                batch = ticker.next_batch(), if !is_plan_done => match batch {
                    Some(batch) => batch.iter().for_each(|action| self.dispatch(action)),
                    None => is_plan_done = true,
                },
                command = commands.recv() => match command.context("the coordinator disconnected")? {
                    CoordinatorMessage::Cut { share, offline_us } => self.cut(share, Duration::from_micros(offline_us)),
                    command @ (CoordinatorMessage::Stop | CoordinatorMessage::Abandon) => {
                        if matches!(command, CoordinatorMessage::Abandon) {
                            response_timeout = Duration::ZERO;
                        }
                        (is_plan_done, end) = (true, Instant::now().min(end));
                        ticker.stop();
                        poll_timer.reset_immediately();
                    }
                    _ => bail!("the run is in progress"),
                },
                _ = ramp_timer.tick(), if is_ramping => {
                    let now = Instant::now().min(end);
                    let elapsed_us = (now - start).as_micros() as u64;
                    self.set_online(self.planned_online(from_us + elapsed_us), at_us + elapsed_us + JOIN_US);
                    is_ramping = now < end;
                }
                _ = second_timer.tick() => self.report_second().await?,
                _ = poll_timer.tick(), if is_plan_done && !is_ramping => {
                    let unanswered = self.unanswered();
                    if unanswered == 0 || Instant::now() >= end + response_timeout {
                        self.report_second().await?;
                        let outcome = self.outcome(&self.seen_heads(), unanswered);
                        return self.send(WorkerMessage::Quiet(Box::new(outcome))).await;
                    }
                }
            }
        }
    }

    /// The first second's statistics include the set-up, for its connects. Its reconnects must not appear to belong to the phases.
    fn start_counting_reconnects(&self) {
        *self.shared.accounting.borrow_mut().tally.of_mut(ActionKind::Resume) = ActionStats::default();
        self.shared.accounting.borrow_mut().tally.lost_connections = 0;
        self.shared.disconnects.borrow_mut().start_stage();
        self.shared.accounts.take_refreshes();
    }

    fn dispatch(&self, action: &PlannedAction) {
        let intended_us = self.start_us + action.at_us;
        let user = self.numbers.binary_search(&action.user).ok().map(|index| &self.users[index]);
        let Some(user) = user.filter(|user| user.is_active_at(intended_us)) else { return };
        match action.activity {
            Activity::Offline { us } => user.cut(Duration::from_micros(us), &self.shared),
            Activity::Act { action: kind, room, bytes } => {
                // Two clock readings may differ by a microsecond, so the actual time is clamped to the scheduled time.
                let timing = Timing { intended_us, actual_us: self.shared.clock.now_us().max(intended_us) };
                self.shared.accounting.borrow_mut().tally.lag.record(timing.actual_us - intended_us);
                if kind.uses_rest() {
                    self.product.start(user, kind, room, bytes, timing);
                } else {
                    user.perform(kind, room, bytes, timing, &self.shared);
                }
            }
        }
    }

    /// Cuts the lowest-numbered users and viewers, so that every cut affects the same ones.
    fn cut(&self, share: f64, duration: Duration) {
        self.users.iter().take((self.online as f64 * share).ceil() as usize).for_each(|user| user.cut(duration, &self.shared));
        self.viewers.send(move |viewers| viewers.cut(share, duration.as_micros() as u64));
    }

    fn unanswered(&self) -> u64 {
        self.shared.accounting.borrow().in_flight + self.product.in_flight() + self.viewers.status.lock().unanswered
    }

    fn connections(&self) -> u64 {
        self.shared.connections.get() + self.viewers.status.lock().connections
    }

    /// Returns the CPU time since the last call, of the viewers or of everything else, whichever is more. Each has a core of its own.
    fn take_cpu_us(&mut self) -> u64 {
        let (all_us, viewers_us) = std::mem::replace(&mut self.cpu_us, (own::cpu_us(), self.viewers.status.lock().cpu_us));
        let viewers_us = self.cpu_us.1.saturating_sub(viewers_us);
        (self.cpu_us.0 - all_us).saturating_sub(viewers_us).max(viewers_us)
    }

    async fn report_second(&mut self) -> Result<()> {
        let mut tally = self.shared.accounting.borrow_mut().tally.take();
        tally.merge(&self.viewers.status.lock().tally.take());
        let number = self.seconds;
        let connections = self.connections();
        let cpu_us = self.take_cpu_us();
        self.seconds += 1;
        let unanswered = self.unanswered();
        let violations = self.shared.accounting.borrow().ledger.violations.total();
        let violations = violations + u64::from(self.viewers.status.lock().violation.is_some());
        self.send(WorkerMessage::Second(Box::new(SecondStats { number, tally, connections, cpu_us, unanswered, violations }))).await
    }

    /// Waits until every device has reached `heads`, and returns how many have not. Users who have left return for this, a few at a
    /// time, so that the deliveries that they missed are verified too. Their return is not part of the load, and is not timed.
    async fn settle(&mut self, heads: &[u64]) -> u64 {
        let unsettled = self.wait_until_settled(0..self.online, heads).await;
        let tally = self.shared.accounting.borrow_mut().tally.take();
        let mut behind = 0;
        while behind == 0 && self.online < self.joined {
            let batch = self.online..self.joined.min(self.online + self.job.connecting_max as usize);
            self.set_online(batch.end, 0);
            // A long absence leaves many pages to read, so the wait is repeated for as long as they arrive.
            loop {
                // The coordinator gives up on silent workers. If it has gone, the next report fails.
                self.send(WorkerMessage::Connecting { done: self.online as u32 }).await.ok();
                let paged = self.shared.accounting.borrow().counts.paged;
                behind = self.wait_until_settled(batch.clone(), heads).await;
                if behind == 0 || paged == self.shared.accounting.borrow().counts.paged {
                    break;
                }
            }
        }
        self.shared.accounting.borrow_mut().tally = tally;
        unsettled + behind + (self.joined - self.online) as u64
    }

    /// Waits until these users are connected and have reached `heads`. Returns how many had not when the time ran out.
    async fn wait_until_settled(&self, users: Range<usize>, heads: &[u64]) -> u64 {
        let deadline = Instant::now() + Duration::from_micros(self.job.converge_us);
        let mut waiting: Vec<_> = self.users[users].iter().collect();
        loop {
            waiting.retain(|user| !user.core().is_settled(heads));
            if waiting.is_empty() || Instant::now() >= deadline {
                return waiting.len() as u64;
            }
            tokio::time::sleep(Duration::from_millis(10 + waiting.len() as u64 / 20)).await;
        }
    }

    /// Verifies the deliveries so far, and a sample of the histories that have grown. A device that is behind may still catch up in a
    /// later phase, so it is no violation.
    async fn checkpoint(&mut self, heads: Vec<u64>) -> Result<()> {
        let viewed = self.viewers.verify(&self.job, &self.shared.targets, &heads).await?;
        let unsettled = self.settle(&heads).await;
        self.report_second().await?;
        self.users.iter().for_each(|user| user.checkpoint(&self.shared));
        let grown = (0..self.job.rooms.len() as u32).filter(|room| heads[*room as usize] > self.checked_heads[*room as usize]);
        let audited = audit::audit_sample(&self.job, grown, &self.shared).await;
        let mut outcome = self.outcome(&heads, self.unanswered());
        outcome.receivers -= unsettled;
        outcome.displaced = self.shared.displaced.borrow_mut().take();
        outcome.disconnects = self.shared.disconnects.take();
        outcome.disconnects.token_refreshes = self.shared.accounts.take_refreshes();
        outcome.unfinished = (unsettled > 0).then(|| "not all users are connected and up to date".to_owned());
        match audited {
            Ok(rooms) => outcome.rooms_audited = rooms,
            Err(error) => outcome.unfinished = Some(format!("{error:#}")),
        }
        outcome.merge(viewed);
        self.checked_heads = heads;
        self.send(WorkerMessage::Checked(Box::new(outcome))).await
    }

    /// Waits until every device has reached `heads`. On timeout, records a violation for each one that has not.
    /// Returns the final heads, which include the requests that were still being retried when `heads` were read.
    async fn converge(&mut self, mut heads: Vec<u64>) -> Result<Vec<u64>> {
        let mut behind = self.settle(&heads).await;
        if behind == 0 {
            heads.iter_mut().zip(self.seen_heads()).for_each(|(head, seen)| *head = seen.max(*head));
            behind = self.wait_until_settled(0..self.online, &heads).await;
        }
        if behind > 0 {
            let mut accounting = self.shared.accounting.borrow_mut();
            for user in &self.users[..self.joined] {
                let core = user.core();
                for (room, _, received) in core.room_progress().filter(|(room, _, received)| *received < heads[*room as usize]) {
                    let id = accounting.ledger.id(room);
                    let head = heads[room as usize];
                    let description = format!("user {} never got seq {} to {head}", core.number, received + 1);
                    accounting.ledger.violations.add(ViolationKind::Lost, id, Some(received + 1), description);
                }
            }
        }
        self.report_second().await?;
        Ok(heads)
    }

    /// Closing a million connections can saturate the machine for longer than the audit retries a request.
    async fn wait_until_closed(&self) {
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while self.shared.connections.get() > 0 && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    async fn finish(mut self, heads: &[u64], mut outcome: Outcome) -> Result<()> {
        self.viewers = Viewers::default();
        let unknown = self.users[..self.joined].iter().map(|user| user.end(&self.shared)).sum::<u64>() + self.product.in_flight();
        // Closing the connections forgets the pending queries.
        let unanswered = self.unanswered_latencies();
        self.wait_until_closed().await;
        match audit::audit(&self.job, &self.numbers, &self.shared).await {
            Ok(rooms) => outcome.rooms_audited.extend(rooms),
            Err(error) => outcome.unfinished = Some(format!("{error:#}")),
        }
        let recorder = std::mem::take(&mut *self.shared.recorder.borrow_mut());
        recorder.finish().context("cannot write the complete history")?;
        outcome.merge(Outcome { unanswered, ..self.outcome(heads, unknown) });
        self.send(WorkerMessage::Done(Box::new(outcome))).await
    }

    fn unanswered_latencies(&self) -> Vec<Tally> {
        let mut requests = self.product.unanswered();
        for user in &self.users[..self.joined] {
            requests.extend(user.core().unanswered());
        }
        unanswered::latencies_by_phase(requests.into_iter(), &self.phase_ends_us, self.shared.clock.now_us())
    }

    fn outcome(&self, heads: &[u64], unknown: u64) -> Outcome {
        let mut deliveries = Outcome::default();
        for user in &self.users[..self.joined] {
            user.core().room_progress().for_each(|(room, base, received)| deliveries.add_progress(base, received, heads[room as usize]));
        }
        let Accounting { counts, ledger, .. } = &*self.shared.accounting.borrow();
        let receivers = self.joined as u64;
        let violations = ledger.violations.clone();
        let uncompared = ledger.uncompared;
        let unanswered = self.unanswered_latencies();
        Outcome { counts: *counts, unknown, unanswered, receivers, uncompared, violations, ..deliveries }
    }
}
