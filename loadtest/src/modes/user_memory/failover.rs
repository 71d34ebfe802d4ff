//! `hubbub-bench user-memory --failover`: fills one cluster with users, then kills a node while they post.
//!
//! Users connect in batches, each a run of its own with fresh tokens and with rooms that span the nodes. When time or memory runs out,
//! the complete batches go on to the failover.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures_util::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use super::USERS_PER_NODE;
use super::monitor::Monitor;
use crate::client::{Client, Target};
use crate::history::{Clock, Recorder};
use crate::modes::node::{self, TargetNodes};
use crate::modes::output;
use crate::plan::Population;
use crate::report::{Figure, Integrity, RunReport};
use crate::run::{self, Connected, MonitoredNode, Prepared, RunEvent, RunEventSink};
use crate::scenario::Scenario;
use crate::users::create_rooms;
use crate::view::View;

/// A single worker would be a thread, and share this process's open-file limit.
const WORKERS_PER_BATCH: u32 = 2;
/// Enough that the killed node almost certainly owns some.
const PROBE_ROOMS_PER_NODE: usize = 8;
const PROBE_TIMEOUT: Duration = Duration::from_secs(120);

pub async fn execute(scenario: &Scenario, node: node::Options, output: &output::Options, connect_timeout: Duration) -> Result<u8> {
    output.check()?;
    let (monitor, stop) = (Monitor::new(scenario.people.users), run::StopSignal::default());
    let view = View::open(scenario, &stop, output.metrics).await?;
    let node = node::Options { group: true, nodes: node.nodes.max(3), workers: WORKERS_PER_BATCH, ..node };
    let on_event = |event| view.on_event(event);
    let targets = stop.cancel_on_request(TargetNodes::prepare(&node, "crowd")).await?;
    let report = tokio::select! {
        report = measure(scenario, &targets.options, &monitor, connect_timeout, &on_event) => report.with_context(|| monitor.to_string())?,
        reason = monitor.memory_shortage(1) => bail!("{monitor}: stopped because {reason}"),
        () = stop.requested() => bail!("{monitor}: interrupted"),
    };
    drop(view);
    output.finish(&report)
}

/// Returns the report of the first batch with the worst result. Its headline results cover all batches.
async fn measure(
    scenario: &Scenario,
    cluster: &run::Options,
    monitor: &Monitor,
    connect_timeout: Duration,
    on_event: RunEventSink<'_>,
) -> Result<RunReport> {
    let (victim, survivors) = cluster.nodes.split_last().context("the cluster has no nodes")?;
    let user = survivors[0].create_users("probe", 1, &|_| {}).await?.remove(0);
    let probe = Client::start(user.settings(Target::new(cluster.addresses[0])), Clock::start(), Recorder::disabled());
    let rooms = try_join_all((0..cluster.nodes.len() * PROBE_ROOMS_PER_NODE).map(|_| probe.create_group("probe", Vec::new())));
    let rooms = timeout(PROBE_TIMEOUT, rooms).await.context("the cluster is too slow to create rooms")??;

    let (batches, mut connected) = (split(scenario, cluster, survivors), Vec::new());
    let connect_all = async {
        for (number, (scenario, options)) in batches.iter().enumerate() {
            connected.push(connect(number, scenario, options, if number == 0 { on_event } else { &|_| {} }).await?);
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
        sleep(scenario.fault[0].at.duration()).await;
        let killed_at = Instant::now();
        victim.process().await?.kill()?;
        let posts = timeout(PROBE_TIMEOUT, try_join_all(rooms.iter().map(|room| probe.post(*room, "probe")))).await;
        let seconds = killed_at.elapsed().as_secs_f64();
        let is_served = matches!(posts, Ok(Ok(_)));
        let detail = format!("{} of {} rooms acknowledged a post", if is_served { "all" } else { "not all" }, rooms.len());
        on_event(RunEvent::Wanted(format!("{limit}; {seconds:.2} s after the kill, {detail}")));
        anyhow::Ok((is_served, figure("failover", seconds, "s", detail)))
    };
    let (loaded, (is_served, failover)) = tokio::try_join!(try_join_all(connected.into_iter().map(Connected::load)), kill)?;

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
    let figures =
        vec![Figure { less_is_better: false, ..verified }, failover, figure("integrity", violations as f64, "violations", detail)];
    let worst = reports.into_iter().rev().max_by_key(|report| report.exit_code).context("no batch was verified")?;
    Ok(RunReport { figures, exit_code: worst.exit_code.max(u8::from(!is_complete || !is_served)), ..worst })
}

fn figure(name: &str, value: f64, unit: &str, detail: String) -> Figure {
    Figure { name: name.to_owned(), value, unit: unit.to_owned(), less_is_better: true, detail }
}

fn split(scenario: &Scenario, cluster: &run::Options, survivors: &[MonitoredNode]) -> Vec<(Scenario, run::Options)> {
    let count = scenario.people.users.div_ceil(WORKERS_PER_BATCH * USERS_PER_NODE);
    let batch = |(number, node): (u32, &MonitoredNode)| {
        let mut scenario = Scenario { fault: Vec::new(), seed: scenario.seed.wrapping_add(number.into()), ..scenario.clone() };
        scenario.about = format!("batch {} of {count}; `verified`, `failover` and `integrity` cover all batches", number + 1);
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
    on_event: RunEventSink<'a>,
) -> Result<Connected<'a>> {
    let users = options.nodes[0].create_users(&format!("load-{number}-"), scenario.people.accounts(), &|_| {}).await?;
    let members: Vec<Vec<_>> =
        Population::of(scenario).rooms.iter().map(|room| room.members.iter().map(|n| *n as usize).collect()).collect();
    let rooms = create_rooms(Target::new(options.addresses[0]), None, &users, &members, &|_| {}).await?;
    let mut prepared = Prepared::existing(users, rooms, options);
    prepared.target_config.together = true;
    Connected::new(scenario, options, prepared, run::unix_us(), on_event).await
}
