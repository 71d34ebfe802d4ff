//! `hubbub-bench user-memory --failover`: fills one cluster with users, then kills a node while they post.
//!
//! When time or memory runs out, the complete batches go on. Each stage (hold, kill, join) is verified and printed when it ends, and the
//! next one runs even if it failed.

use std::cell::Cell;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::{join, join_all};
use futures_util::stream::{self, StreamExt};
use tokio::time::{Instant, sleep, timeout};

use super::batches::{self, Batch, Dataset, SignedIn, WORKERS_PER_BATCH};
use super::hold;
use super::monitor::Monitor;
use super::probe::Probe;
use super::results::{Results, clients_back, memory_metrics, new_node_metrics, nodes_busy};
use crate::cluster::CpuSnapshot;
use crate::modes::node::{self, TargetNodes};
use crate::modes::run::ScenarioOptions;
use crate::modes::{output, user_limit};
use crate::peers::usage::process_resident_bytes;
use crate::process::{self, CpuCgroups, CpuQuota};
use crate::realistic;
use crate::report::HeadlineMetric;
use crate::run::{self, Connected, Disconnects, DisplacedUsers, MonitoredNode, RunEvent, RunEventSink};
use crate::scenario::{Flaps, Scenario, Span};
use crate::slow_time;
use crate::view::View;

/// Limits each wait of a stage: for the probe's posts, the new node, the users' responses and their deliveries.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);
const CONCURRENT_DATASETS: usize = 3;
const CONNECT_ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// Concurrent first connections per worker in slow time, where each one waits longer for the nodes' timers.
const SLOW_CONNECTING_MAX: u32 = 128;
/// With all users connected, the set-up runs at this share of the factor of slow time or above.
const SET_UP_FACTOR_SHARE: f64 = 0.5;
/// How long a stage's traffic runs before its node is added.
const JOIN_DELAY: Duration = Duration::from_secs(1);
/// With `--reconnect-every`.
const OFFLINE: Span = Span::from_us(1_000_000);

#[derive(Clone, Debug, clap::Args)]
#[group(id = "failover_options")]
pub struct Options {
    /// Hold all connections under traffic for this long before the kill, such as 10m, and add a node after it
    #[arg(long, value_name = "TIME", requires = "failover")]
    hold: Option<Span>,
    /// Keep the traffic running for this long after the node is added [default: as --hold, within 40s to 2m]
    #[arg(long, value_name = "TIME", requires = "hold")]
    after_join: Option<Span>,
    /// Limit each node to this many cores, such as 0.5, once the users are connected; requires permission to create cgroups
    #[arg(long, value_name = "CORES", requires = "failover", value_parser = CpuQuota::parse)]
    node_cpu: Option<CpuQuota>,
    /// Connect over TLS
    #[arg(long, requires = "failover")]
    tls: bool,
    /// Users post, type, read and reconnect as in `realistic`, instead of being almost idle; --load scales that
    #[arg(long, requires = "failover")]
    active: bool,
    /// Every user goes offline for a second this often, such as 5m
    #[arg(long, value_name = "TIME", requires = "failover", conflicts_with = "active")]
    reconnect_every: Option<Span>,
    /// Members of each room; by default 100
    #[arg(long, value_name = "N", requires = "failover", value_parser = clap::value_parser!(u32).range(2..=10_000))]
    room_size: Option<u32>,
}

impl Options {
    fn apply(&self, mut scenario: Scenario, load: f64) -> Result<Scenario> {
        scenario.tls = self.tls;
        if let Some(members) = self.room_size {
            scenario.rooms[0].members = crate::scenario::Members::Any(members.min(scenario.population.accounts()));
        }
        if self.active {
            scenario.persona = realistic::scenario()?.persona;
            for persona in scenario.persona.values_mut() {
                persona.per_minute *= load;
                if let Some(flaps) = &mut persona.flaps {
                    flaps.every = Span::from_us((flaps.every.us() as f64 / load.clamp(1e-3, 1.0)) as u64);
                }
            }
        }
        if let Some(every) = self.reconnect_every {
            ensure!(every > OFFLINE, "--reconnect-every must be longer than the second for which a user stays offline");
            scenario.persona.values_mut().for_each(|persona| persona.flaps = Some(Flaps { every, offline: OFFLINE }));
        }
        if let Some(duration) = self.hold {
            hold::insert_phases(&mut scenario, duration);
        }
        if let Some((duration, join)) = self.after_join.zip(scenario.phase.last_mut()) {
            join.duration = duration;
        }
        Scenario::read(&scenario.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].message))
    }
}

pub async fn execute(
    scenario: Scenario,
    options: &Options,
    mut node: node::Options,
    common: &ScenarioOptions,
    connect_timeout: Duration,
) -> Result<u8> {
    let output = &common.output;
    output.check()?;
    let scenario = &options.apply(scenario, common.change.load.unwrap_or(1.0))?;
    let certificates = tempfile::tempdir()?;
    let mut keys = Vec::new();
    let trust = options.tls.then(|| realistic::enable_tls(certificates.path(), &mut keys)).transpose()?;
    node.set.extend(keys.into_iter().map(|(section, key, value)| (section.to_owned(), key.to_owned(), value)));
    let real_start_us = slow_time::real_us();
    let monitor = Monitor::new(scenario.population.users);
    let stop = run::StopSignal::default();
    let view = View::open(scenario, &stop, output.metrics).await?;
    let nodes = node.nodes.max(3);
    // The nodes share the cores, so a thread per core in each would only add wake-ups.
    let node_threads = std::env::var_os("TOKIO_WORKER_THREADS").is_none().then(|| (process::processors() as u64).div_ceil(nodes.into()));
    let node_threads = options.node_cpu.map(CpuQuota::whole_cores).or(node_threads);
    // Declared before the nodes, so that they are removed after those have exited.
    let cgroups = options.node_cpu.map(|quota| user_limit::create_cgroups(quota, nodes)).transpose()?;
    let node = node::Options { is_cluster: true, nodes, node_threads, workers: WORKERS_PER_BATCH, ..node };
    let on_event = |event| view.on_event(event);
    let mut targets = stop.cancel_on_request(TargetNodes::prepare(&node, "crowd")).await?;
    targets.options.trust = trust;
    targets.options.converge = RECOVERY_TIMEOUT;
    if slow_time::factor() > 1 {
        targets.options.connecting_max = SLOW_CONNECTING_MAX;
    }
    if let Some(cgroups) = &cgroups {
        cgroups.attach(&targets.nodes.iter().map(MonitoredNode::pid).collect::<Vec<_>>())?;
    }
    let mut results = Results::default();
    let json = output.json.as_deref();
    let run = Run {
        scenario,
        settings: options,
        cluster: &targets.options,
        monitor: &monitor,
        connect_timeout,
        json,
        on_event: &on_event,
        cgroups: cgroups.as_ref(),
        real_start_us,
        empty_bytes: resident_bytes(&targets.nodes),
        killed_us: Cell::new(None),
        added_at: Cell::new(None),
    };
    let failure = tokio::select! {
        result = run.measure(&mut results) => result.err().map(|error| format!("{error:#}")),
        reason = monitor.memory_shortage(1) => Some(format!("stopped because {reason}")),
        () = stop.requested() => Some("interrupted".to_owned()),
    };
    failure.into_iter().for_each(|reason| results.fail(reason));
    drop(view);
    output.finish(results.report().with_context(|| monitor.to_string())?)
}

fn resident_bytes(nodes: &[MonitoredNode]) -> u64 {
    nodes.iter().map(|node| process_resident_bytes(node.pid())).sum()
}

struct Run<'a> {
    scenario: &'a Scenario,
    settings: &'a Options,
    cluster: &'a run::Options,
    monitor: &'a Monitor,
    connect_timeout: Duration,
    json: Option<&'a Path>,
    on_event: RunEventSink<'a>,
    cgroups: Option<&'a CpuCgroups>,
    real_start_us: u64,
    /// The nodes' memory before they had any account.
    empty_bytes: u64,
    /// The Unix time of the kill, until its stage has been reported.
    killed_us: Cell<Option<u64>>,
    /// When the new node was started.
    added_at: Cell<Option<Instant>>,
}

/// What a stage measured besides the users' traffic, and whether that succeeded.
type Measurement = (Option<HeadlineMetric>, Result<()>);

impl Run<'_> {
    fn print(&self, text: String) {
        (self.on_event)(RunEvent::Instruction(text));
    }

    /// Unlike every other time, this is never slowed.
    fn real_elapsed(&self) -> Duration {
        Duration::from_micros(slow_time::real_us() - self.real_start_us)
    }

    async fn measure(&self, results: &mut Results) -> Result<()> {
        let (victim, survivors) = self.cluster.nodes.split_last().context("the cluster has no nodes")?;
        let probe = Probe::create(self.cluster, victim, survivors);
        let probe = timeout(RECOVERY_TIMEOUT, probe).await.context("the cluster is too slow to create rooms")??;

        let batches = batches::split(self.scenario, self.cluster, survivors);
        let mut connected = Vec::new();
        let limit = tokio::select! {
            result = self.connect_all(&batches, &mut connected) => result.err().map(|error| format!("{error:#}")),
            () = sleep(self.connect_timeout.saturating_sub(self.monitor.elapsed())) => Some("--connect-timeout expired".to_owned()),
            // The second reserve is for the failover.
            reason = self.monitor.memory_shortage(2) => Some(reason),
        };
        limit.into_iter().for_each(|reason| results.fail(format!("not all users connected: {reason}")));
        if connected.is_empty() {
            return Ok(());
        }
        let set_up = HeadlineMetric::cost("set-up", self.real_elapsed().as_secs_f64(), "s");
        results.add_metric(set_up.with_detail("of real time, until the users were connected"));
        // Both also cover the verification, during which clients may still be returning.
        let _slowed = slow_time::Measurement::start();
        let _limit = self.cgroups.map(CpuCgroups::limit).transpose()?;

        let phases = &self.scenario.phase;
        let kill_at = self.scenario.fault[0].at.duration();
        if self.settings.hold.is_none() {
            let kill = self.kill(victim, kill_at, probe);
            return self.stage("kill", 0..phases.len(), kill, &mut connected, results).await;
        }
        let join_phase = phases.len() - 1;
        let kill_phase = join_phase - 1;
        let held: Duration = phases[..kill_phase].iter().map(|phase| phase.duration.duration()).sum();
        let elections = async {
            let count = hold::count_elections(&survivors[0], held).await;
            (count.map(|count| HeadlineMetric::cost("elections", count, "terms").with_detail("during the hold")), Ok(()))
        };
        self.stage("hold", 0..kill_phase, elections, &mut connected, results).await?;
        let kill = self.kill(victim, kill_at.saturating_sub(held), probe);
        self.stage("kill", kill_phase..join_phase, kill, &mut connected, results).await?;
        self.stage("join", join_phase..phases.len(), self.add_node(), &mut connected, results).await
    }

    /// Creates accounts and rooms before anyone connects, because heartbeats then take a growing share of the CPU time. That stops after
    /// half of `--connect-timeout`, so that some users connect in any case.
    async fn connect_all<'b>(&'b self, batches: &'b [Batch], connected: &mut Vec<Connected<'b>>) -> Result<()> {
        let early = batches.iter().take_while(|_| self.monitor.elapsed() < self.connect_timeout / 2);
        let mut created = stream::iter(early).map(Batch::create_dataset).buffered(CONCURRENT_DATASETS);
        let mut datasets = Vec::new();
        while let Some(dataset) = created.next().await {
            let state = dataset.as_ref().map_or_else(|error| format!("postponed: {error:#}"), |_| "created".to_owned());
            datasets.push(dataset.ok());
            let done = datasets.len();
            let seconds = self.real_elapsed().as_secs();
            self.print(format!("after {seconds} s, the accounts and rooms of batch {done} of {} were {state}", batches.len()));
        }
        datasets.resize_with(batches.len(), || None);
        let mut waiting = batches.iter().zip(datasets).peekable();
        let mut signed_in = None;
        while let Some((batch, dataset)) = waiting.next() {
            let on_event: RunEventSink<'b> = if connected.is_empty() { self.on_event } else { &|_| {} };
            let connect = async {
                connected.push(self.connect(batch, dataset, signed_in.take(), on_event).await?);
                self.monitor.add(batch.scenario.population.users);
                let share = self.monitor.connections() as f64 / f64::from(self.scenario.population.users);
                slow_time::limit_set_up_speed(share * SET_UP_FACTOR_SHARE);
                self.print(self.monitor.to_string());
                anyhow::Ok(())
            };
            // Each step alone leaves the cores idle while it waits for the store. A failed sign-in is repeated in that batch's turn.
            let sign_in_next = async {
                let (next, dataset) = waiting.peek_mut()?;
                next.sign_in(dataset).await.ok()
            };
            let (outcome, next) = tokio::join!(connect, sign_in_next);
            outcome?;
            signed_in = next;
        }
        Ok(())
    }

    async fn connect<'b>(
        &self,
        batch: &'b Batch,
        mut dataset: Option<Dataset>,
        mut signed_in: Option<SignedIn>,
        on_event: RunEventSink<'b>,
    ) -> Result<Connected<'b>> {
        let mut attempt = 1;
        loop {
            let connect = async {
                let users = match signed_in.take() {
                    Some(users) => users,
                    None => batch.sign_in(&mut dataset).await?,
                };
                batch.connect(users, self.settings.active, on_event).await
            };
            match connect.await {
                Err(error) if attempt < CONNECT_ATTEMPTS => self.print(format!("retrying a batch: {error:#}")),
                result => return result,
            }
            attempt += 1;
            sleep(RETRY_DELAY).await;
        }
    }

    /// Runs `phases` and `measurement` together, and verifies every batch. A batch whose workers failed leaves `connected`.
    async fn stage(
        &self,
        name: &str,
        phases: Range<usize>,
        measurement: impl Future<Output = Measurement>,
        connected: &mut Vec<Connected<'_>>,
        results: &mut Results,
    ) -> Result<()> {
        let slowed = slow_time::Measurement::start();
        let loads = join_all(connected.drain(..).map(|batch| batch.load_phases(phases.clone())));
        let work =
            CpuSnapshot::around(self.cluster.local_cluster.as_deref(), &self.scenario.phase[phases.clone()], join(loads, measurement));
        let ((loaded, (own, outcome)), before, after) = work.await;
        outcome.unwrap_or_else(|error| results.fail(format!("{name}: {error:#}")));
        let mut usage = after.metrics_since(&before);
        let generator_cores: f64 = loaded.iter().flatten().map(|batch| batch.generator_cores()).sum();
        usage.push(HeadlineMetric::cost("generator CPU", generator_cores, "cores"));
        let running: Vec<_> = self.nodes().into_iter().filter(|node| !node.has_exited()).collect();
        let limit_cores = self.cgroups.map(|cgroups| cgroups.quota().cores() * running.len() as f64);
        let busy = nodes_busy(&usage, limit_cores, run::machine().processors.into());
        usage.extend(busy);
        usage.extend(memory_metrics(resident_bytes(&running), self.empty_bytes, self.monitor.connections()));
        usage.extend(slowed.metrics());
        let mut own = Vec::from_iter(own);
        own.extend(self.new_node(running.len()).await.into_iter().flatten());
        let mut reports = Vec::new();
        for checked in join_all(loaded.into_iter().map(|batch| async move { batch?.checkpoint().await })).await {
            match checked {
                Ok((report, batch)) => {
                    reports.push(report);
                    connected.push(batch);
                }
                Err(error) => results.fail(format!("{name}: {error:#}")),
            }
        }
        let disconnects = connected.iter().map(|batch| &batch.disconnects).fold(Disconnects::default(), Disconnects::merge);
        usage.push(HeadlineMetric::cost("disconnects", disconnects.total() as f64, "connections").with_detail(disconnects.to_string()));
        let displaced = connected.iter().map(|batch| batch.displaced).fold(DisplacedUsers::default(), DisplacedUsers::merge);
        own.extend(self.killed_us.take().and_then(|killed_us| clients_back(displaced, killed_us, run::unix_us())));
        self.check_nodes(name != "hold", results).await;
        self.print(results.add_stage(name, reports, usage, own, self.monitor.to_string()));
        if let (Some(file), Ok(report)) = (self.json, results.report()) {
            output::write_json(file, &report).unwrap_or_else(|error| self.print(format!("{error:#}")));
        }
        Ok(())
    }

    /// All nodes in the order of their start, including the killed and the added one.
    fn nodes(&self) -> Vec<MonitoredNode> {
        self.cluster.local_cluster.as_ref().map(|cluster| cluster.nodes()).unwrap_or_default()
    }

    /// `None` before the join.
    async fn new_node(&self, running_nodes: usize) -> Option<[HeadlineMetric; 2]> {
        let nodes = self.nodes();
        let connections = hold::metric(nodes.get(self.cluster.nodes.len())?, "hubbub_edge_connections").await?;
        Some(new_node_metrics(connections, self.monitor.connections(), running_nodes, self.added_at.get()?.elapsed()))
    }

    /// Fails the run if a node other than the killed one has exited. Its users move to other nodes, so their checks would pass.
    async fn check_nodes(&self, is_after_kill: bool, results: &mut Results) {
        let killed = is_after_kill.then_some(self.cluster.nodes.len());
        for (index, node) in self.nodes().iter().enumerate() {
            let number = index + 1;
            if killed != Some(number) && node.has_exited() {
                results.fail(format!("node {number} exited unexpectedly; end of its log:\n{}", node.log_tail().await));
            }
        }
    }

    /// Kills `victim` after `delay`, and measures the time until each of the probe's rooms has acknowledged a post.
    async fn kill(&self, victim: &MonitoredNode, delay: Duration, probe: Probe) -> Measurement {
        sleep(delay).await;
        self.killed_us.set(Some(run::unix_us()));
        let killed_at = Instant::now();
        let mut times = Vec::new();
        let recovery = async {
            victim.process().await?.kill()?;
            probe.post(killed_at, &mut times).await
        };
        let outcome = timeout(RECOVERY_TIMEOUT, recovery).await.context("not all rooms were served within two minutes").flatten();
        let seconds = killed_at.elapsed().as_secs_f64();
        let detail = probe.describe(&times);
        self.print(format!("{seconds:.2} s after the kill, {detail}"));
        (Some(HeadlineMetric::cost("failover", seconds, "s").with_detail(detail)), outcome)
    }

    /// The new node takes the killed node's client address, so that the users whom the others move can reach it, and its CPU limit.
    async fn add_node(&self) -> Measurement {
        sleep(JOIN_DELAY).await;
        let started = Instant::now();
        self.added_at.set(Some(started));
        let join = async {
            let cluster = self.cluster.local_cluster.as_ref().context("the nodes do not form a cluster")?;
            cluster.add_node_at(self.cluster.addresses.last().copied()).await?;
            if let Some((cgroups, node)) = self.cgroups.zip(self.nodes().pop()) {
                cgroups.attach_at(self.cluster.nodes.len() - 1, node.pid())?;
            }
            anyhow::Ok(())
        };
        let outcome = timeout(RECOVERY_TIMEOUT, join).await.context("the new node was not ready within two minutes").flatten();
        let detail = if outcome.is_ok() { "until a new node was ready" } else { "until the new node failed" };
        (Some(HeadlineMetric::cost("join", started.elapsed().as_secs_f64(), "s").with_detail(detail)), outcome)
    }
}
