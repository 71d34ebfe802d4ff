//! `hubbub-bench user-memory --failover`: fills one cluster with users, then kills a node while they post.
//!
//! Users connect in batches, each a run of its own with fresh tokens and with rooms that span the nodes. When time or memory runs out,
//! the complete batches go on to the failover.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use super::monitor::Monitor;
use super::{USERS_PER_NODE, hold};
use crate::client::{Client, Target, Trust};
use crate::history::{Clock, Recorder};
use crate::modes::node::{self, TargetNodes};
use crate::modes::run::BuiltInOptions;
use crate::plan::Population;
use crate::realistic;
use crate::report::{Figure, Integrity, RunReport};
use crate::run::{self, Connected, MonitoredNode, Prepared, RunEvent, RunEventSink};
use crate::scenario::{Scenario, Span};
use crate::users::create_rooms;
use crate::view::View;

/// A single worker would be a thread, and share this process's open-file limit.
const WORKERS_PER_BATCH: u32 = 2;
/// Enough that the killed node almost certainly owns some.
const PROBE_ROOMS_PER_NODE: usize = 8;
const PROBE_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, clap::Args)]
#[group(id = "failover_options")]
pub struct Options {
    /// Hold all connections under traffic for this long before the kill, such as 10m, and add a node after it
    #[arg(long, value_name = "TIME", requires = "failover")]
    hold: Option<Span>,
    /// Connect over TLS
    #[arg(long, requires = "failover")]
    tls: bool,
    /// Users post, type, read and reconnect as in `realistic`, instead of being almost idle; --load scales that
    #[arg(long, requires = "failover")]
    active: bool,
    /// Members of each room; by default 100
    #[arg(long, value_name = "N", requires = "failover", value_parser = clap::value_parser!(u32).range(2..=10_000))]
    room_size: Option<u32>,
}

impl Options {
    fn apply(&self, mut scenario: Scenario, load: f64) -> Result<Scenario> {
        scenario.tls = self.tls;
        if let Some(members) = self.room_size {
            scenario.rooms[0].members = members.min(scenario.people.accounts());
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
        if let Some(duration) = self.hold {
            hold::insert_phase(&mut scenario, duration);
        }
        Scenario::read(&scenario.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].what))
    }
}

pub async fn execute(
    scenario: Scenario,
    options: &Options,
    mut node: node::Options,
    common: &BuiltInOptions,
    connect_timeout: Duration,
) -> Result<u8> {
    let output = &common.output;
    output.check()?;
    let scenario = &options.apply(scenario, common.change.load.unwrap_or(1.0))?;
    let certificates = tempfile::tempdir()?;
    let mut keys = Vec::new();
    let trust = options.tls.then(|| realistic::enable_tls(certificates.path(), &mut keys)).transpose()?;
    node.set.extend(keys.into_iter().map(|(section, key, value)| (section.to_owned(), key.to_owned(), value)));
    let (monitor, stop) = (Monitor::new(scenario.people.users), run::StopSignal::default());
    let view = View::open(scenario, &stop, output.metrics).await?;
    let node = node::Options { group: true, nodes: node.nodes.max(3), workers: WORKERS_PER_BATCH, ..node };
    let on_event = |event| view.on_event(event);
    let mut targets = stop.cancel_on_request(TargetNodes::prepare(&node, "crowd")).await?;
    targets.options.trust = trust;
    let report = tokio::select! {
        report = measure(scenario, options, &targets.options, &monitor, connect_timeout, &on_event) => {
            report.with_context(|| monitor.to_string())?
        }
        reason = monitor.memory_shortage(1) => bail!("{monitor}: stopped because {reason}"),
        () = stop.requested() => bail!("{monitor}: interrupted"),
    };
    drop(view);
    output.finish(&report)
}

/// Returns the report of the first batch with the worst result. Its headline results cover all batches.
async fn measure(
    scenario: &Scenario,
    settings: &Options,
    cluster: &run::Options,
    monitor: &Monitor,
    connect_timeout: Duration,
    on_event: RunEventSink<'_>,
) -> Result<RunReport> {
    let (victim, survivors) = cluster.nodes.split_last().context("the cluster has no nodes")?;
    let user = survivors[0].create_users("probe", 1, &|_| {}).await?.remove(0);
    let probe = Client::start(user.settings(first_target(cluster)?), Clock::start(), Recorder::disabled());
    let rooms = try_join_all((0..cluster.nodes.len() * PROBE_ROOMS_PER_NODE).map(|_| probe.create_group("probe", Vec::new())));
    let rooms = timeout(PROBE_TIMEOUT, rooms).await.context("the cluster is too slow to create rooms")??;

    let (batches, mut connected) = (split(scenario, cluster, survivors), Vec::new());
    let connect_all = async {
        for (number, (scenario, options)) in batches.iter().enumerate() {
            connected.push(connect(number, scenario, options, settings.active, if number == 0 { on_event } else { &|_| {} }).await?);
            monitor.add(scenario.people.users);
            on_event(RunEvent::Wanted(monitor.to_string()));
        }
        anyhow::Ok(())
    };
    let limit = tokio::select! {
        result = connect_all => result.map_or_else(|error| format!("{error:#}"), |()| "all users connected".to_owned()),
        () = sleep(connect_timeout.saturating_sub(monitor.elapsed())) => "--connect-timeout expired".to_owned(),
        // The second reserve is for the failover.
        reason = monitor.memory_shortage(2) => reason,
    };
    ensure!(!connected.is_empty(), "{limit}");
    let is_complete = connected.len() == batches.len();

    let kill = async {
        let elections = hold::count_elections(&survivors[0], scenario.fault[0].at.duration()).await;
        let killed_at = Instant::now();
        victim.process().await?.kill()?;
        let posts = timeout(PROBE_TIMEOUT, try_join_all(rooms.iter().map(|room| probe.post(*room, "probe")))).await;
        let seconds = killed_at.elapsed().as_secs_f64();
        let is_served = matches!(posts, Ok(Ok(_)));
        let detail = format!("{} of {} rooms acknowledged a post", if is_served { "all" } else { "not all" }, rooms.len());
        on_event(RunEvent::Wanted(format!("{limit}; {seconds:.2} s after the kill, {detail}")));
        let mut figures = vec![figure("failover", seconds, "s", detail)];
        if settings.hold.is_none() {
            return anyhow::Ok((is_served, figures));
        }
        figures.extend(elections.map(|count| figure("elections", count, "terms", "before the kill".to_owned())));
        let (has_joined, join) = add_node(cluster).await?;
        figures.push(join);
        Ok((is_served && has_joined, figures))
    };
    let (loaded, (is_served, mut figures)) = tokio::try_join!(try_join_all(connected.into_iter().map(Connected::load)), kill)?;

    // Verifying a batch closes its connections. Closing all at once would starve the audits.
    let (all, mut reports) = (loaded.len() as u32, Vec::new());
    for (done, batch) in (1..).zip(loaded) {
        reports.push(batch.verify().await?);
        on_event(RunEvent::Preparing { what: "verifying batches", done, all });
    }
    let sum = |count: fn(&Integrity) -> u64| reports.iter().map(|report| count(&report.integrity)).sum::<u64>();
    let (acked, asked, delivered, due) = (sum(|it| it.acked), sum(|it| it.asked), sum(|it| it.delivered), sum(|it| it.due));
    let detail = format!("{acked} of {asked} posts acknowledged; {delivered} of {due} deliveries");
    let verified = figure("verified", sum(|it| it.receivers) as f64, "connections", format!("{monitor}; {limit}"));
    let violations = sum(|it| it.lost + it.doubled + it.reordered + it.unauthorised + it.wrong);
    figures.insert(0, Figure { less_is_better: false, ..verified });
    figures.push(figure("integrity", violations as f64, "violations", detail));
    let held = hold::deliveries(&reports);
    if !held.is_empty() {
        figures.push(figure("delivery p99", held.at(0.99) as f64 / 1e3, "ms", format!("{} deliveries during the hold", held.count())));
    }
    let worst = reports.into_iter().rev().max_by_key(|report| report.exit_code).context("no batch was verified")?;
    Ok(RunReport { figures, exit_code: worst.exit_code.max(u8::from(!is_complete || !is_served)), ..worst })
}

/// A node that fails to join is a result, so that the batches are still verified.
async fn add_node(cluster: &run::Options) -> Result<(bool, Figure)> {
    let started = Instant::now();
    let joined = cluster.group.as_ref().context("the nodes do not form a cluster")?.add_node().await;
    let detail = joined.as_ref().map_or_else(|error| format!("the new node failed: {error:#}"), |()| "until a new node was ready".into());
    Ok((joined.is_ok(), figure("join", started.elapsed().as_secs_f64(), "s", detail)))
}

fn first_target(options: &run::Options) -> Result<Target> {
    let tls = options.trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
    Ok(Target { tls, ..Target::new(options.addresses[0]) })
}

fn figure(name: &str, value: f64, unit: &str, detail: String) -> Figure {
    Figure { name: name.to_owned(), value, unit: unit.to_owned(), less_is_better: true, detail }
}

fn split(scenario: &Scenario, cluster: &run::Options, survivors: &[MonitoredNode]) -> Vec<(Scenario, run::Options)> {
    let count = scenario.people.users.div_ceil(WORKERS_PER_BATCH * USERS_PER_NODE);
    let batch = |(number, node): (u32, &MonitoredNode)| {
        let mut scenario = Scenario { fault: Vec::new(), seed: scenario.seed.wrapping_add(number.into()), ..scenario.clone() };
        scenario.about = format!("batch {} of {count}; the headline results cover all batches", number + 1);
        let share = |total: u32| (total + number) / count;
        scenario.people.accounts = Some(share(scenario.people.accounts()).max(scenario.rooms[0].members));
        scenario.people.users = share(scenario.people.users);
        scenario.rooms[0].count = share(scenario.rooms[0].count).max(1);
        let mut options = run::Options { nodes: vec![node.clone()], ..cluster.clone() };
        // Each batch creates its rooms through a different node.
        options.addresses[..survivors.len()].rotate_left(number as usize % survivors.len());
        (scenario, options)
    };
    (0..count).zip(survivors.iter().cycle()).map(batch).collect()
}

async fn connect<'a>(
    number: usize,
    scenario: &'a Scenario,
    options: &'a run::Options,
    is_active: bool,
    on_event: RunEventSink<'a>,
) -> Result<Connected<'a>> {
    let users = options.nodes[0].create_users(&format!("load-{number}-"), scenario.people.accounts(), &|_| {}).await?;
    let members: Vec<Vec<_>> =
        Population::of(scenario).rooms.iter().map(|room| room.members.iter().map(|n| *n as usize).collect()).collect();
    let rooms = create_rooms(first_target(options)?, None, &users, &members, &|_| {}).await?;
    let mut prepared = Prepared::existing(users, rooms, options);
    prepared.target_config.together = true;
    prepared.show = is_active;
    Connected::new(scenario, options, prepared, run::unix_us(), on_event).await
}
