//! Counts the work of three nodes and their store process. Each workload is a scenario of two equal phases, and the second is counted.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use tokio::sync::Notify;

use super::super::usage::Snapshot;
use super::system_calls::Counter;
use super::{Count, Options, Workload};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::process;
use crate::report::{Verdict, screen};
use crate::run::{self, MonitoredNode, RunEvent};
use crate::scenario::{Scenario, Span, built_in};

pub const WORKLOADS: [Workload; 3] = [Workload::Cluster, Workload::Signals, Workload::Reconnect];
const NODES: usize = 3;
/// Of the 100 users of the `scale-out` scenario, and their rooms.
const COPIES: u32 = 3;
/// Few users who act often keep the set-up short and the rooms active.
const LOAD: f64 = 4.0;
/// Keeps the audit at the end of the run out of the counts.
const MARGIN: Duration = Duration::from_secs(2);

/// Returns the counts per post, or per reconnect.
pub async fn measure(
    options: &Options,
    server: &Path,
    processors: usize,
    workload: Workload,
    counts: &[Count],
) -> Result<BTreeMap<Count, f64>> {
    eprintln!("{workload}: starting {NODES} nodes");
    let folder = tempfile::tempdir()?;
    let mut keys = process::quiet_keys();
    keys.push(("cluster", "slots", "16".to_owned()));
    keys.push(("canary", "every_ms", "0".to_owned()));
    let keys = process::with_overrides(keys, &options.set);
    // The nodes would otherwise inherit the harness's single core.
    let spec = ClusterSpec { cpus: Some((0..processors).collect()), ..ClusterSpec::new(NODES, &keys) };
    let cluster = Arc::new(LocalCluster::start_pinned(server, folder.path(), spec).await?);
    let addresses = cluster.addresses().await?;
    let base = run::Options::new("counts", addresses[0]);
    let run_options = run::Options { addresses, nodes: cluster.nodes(), local_cluster: Some(cluster.clone()), ..base };
    let (scenario, phase) = scenario(workload, options.seconds)?;
    let started = Notify::new();
    let on_event = |event| {
        if matches!(event, RunEvent::Started { .. }) {
            started.notify_one();
        }
    };
    let second_phase = async {
        started.notified().await;
        tokio::time::sleep(phase).await;
        count_for(phase, &cluster, counts).await
    };
    let (report, totals) = tokio::try_join!(run::run(&scenario, &run_options, &on_event), second_phase)?;
    ensure!(report.verdict == Verdict::Green, "not every request was delivered:\n{}", screen::screen(&report));
    let operations = match workload {
        Workload::Reconnect => report.action("resume").context("no client reconnected")?.count as f64,
        // The rate is the same throughout the run.
        _ => report.integrity.acked as f64 * phase.div_duration_f64(2 * phase + MARGIN),
    };
    Ok(totals.into_iter().map(|(count, total)| (count, total / operations)).collect())
}

/// Returns the scenario and the duration of a phase.
fn scenario(workload: Workload, seconds: u32) -> Result<(Scenario, Duration)> {
    let phase_s = if workload == Workload::Signals { 4 * seconds } else { 2 * seconds };
    let phase = Duration::from_secs(phase_s.into());
    let mut scenario = match workload {
        Workload::Signals => signals()?,
        // A run without actions has no result, so the users ping.
        Workload::Reconnect => parse(&format!(
            "population = {{ users = 150 }}
             rooms = [{{ count = 600, members = 5 }}]
             persona.member = {{ per_minute = 6, think = 'constant', actions = {{ ping = 1 }} }}
             fault = [{{ do = 'disconnect', at = '{}ms', every = '2s', times = {seconds} }}]",
            phase_s * 1000 + 500
        ))?,
        _ => parse(
            "population = { users = 100 }
             rooms = [{ count = 50, members = 2 }]
             persona.member = { per_minute = 60, actions = { post = 1 } }",
        )?,
    };
    for (phase, duration) in scenario.phase.iter_mut().zip([phase, phase + MARGIN]) {
        phase.duration = Span::from_us(duration.as_micros() as u64);
    }
    scenario.threshold.clear();
    Ok((scenario, phase))
}

fn signals() -> Result<Scenario> {
    let mut scenario = built_in("scale-out").context("unknown scenario scale-out")?;
    scenario.population.users *= COPIES;
    scenario.rooms.iter_mut().for_each(|rooms| rooms.count *= COPIES);
    scenario.persona.values_mut().for_each(|persona| persona.per_minute *= LOAD);
    Ok(scenario)
}

/// Adds two phases, whose durations the caller sets.
fn parse(toml: &str) -> Result<Scenario> {
    let phases = "[{ name = 'warm-up', duration = '1h' }, { name = 'counted', duration = '1h' }]";
    Scenario::read(&format!("name = 'counts'\nphase = {phases}\n{toml}")).map_err(|errors| anyhow!("{}", errors[0].message))
}

/// The metrics are read outside the other counts, which would include their cost.
async fn count_for(duration: Duration, cluster: &LocalCluster, counts: &[Count]) -> Result<BTreeMap<Count, f64>> {
    let mut pids: Vec<u32> = cluster.nodes().iter().map(MonitoredNode::pid).collect();
    pids.extend(cluster.store_pid().await);
    let metrics_before = read_metrics(cluster, counts).await?;
    let system_calls = counts.contains(&Count::SystemCalls).then(|| Counter::start(&pids)).transpose()?;
    let before = Snapshot::of_processes(&pids, 0)?;

    tokio::time::sleep(duration).await;

    let mut totals = BTreeMap::new();
    if counts.contains(&Count::ContextSwitches) {
        totals.insert(Count::ContextSwitches, Snapshot::of_processes(&pids, 0)?.since(&before).context_switches as f64);
    }
    if let Some(counter) = system_calls {
        totals.insert(Count::SystemCalls, counter.stop()? as f64);
    }
    for (count, value) in read_metrics(cluster, counts).await? {
        // A metric that was renamed must not pass as a count of 0.
        ensure!(value > 0.0, "the cluster reports no {count}");
        totals.insert(count, value - metrics_before[&count]);
    }
    Ok(totals)
}

async fn read_metrics(cluster: &LocalCluster, counts: &[Count]) -> Result<BTreeMap<Count, f64>> {
    let mut values = BTreeMap::new();
    for &count in counts {
        let Some(name) = count.metric() else { continue };
        let value = match count {
            Count::Syncs | Count::StoreCalls => cluster.store_metric(name).await?.iter().map(|(_, value)| value).sum(),
            _ => cluster.metric(name).await?,
        };
        values.insert(count, value);
    }
    Ok(values)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Population;

    #[test]
    fn every_scenario_is_valid_at_the_shortest_and_the_longest_duration() {
        for workload in WORKLOADS {
            for seconds in [1, 60] {
                let (scenario, phase) = scenario(workload, seconds).unwrap();
                assert_eq!(scenario.duration_us(), (2 * phase + MARGIN).as_micros() as u64);
                assert!(Scenario::read(&scenario.to_toml()).is_ok(), "{workload}");
            }
        }
    }

    #[test]
    fn every_reconnecting_user_has_twenty_rooms() {
        let (scenario, _) = scenario(Workload::Reconnect, 4).unwrap();
        let population = Population::of(&scenario);
        assert!((0..scenario.population.users).all(|user| population.rooms_of(user).len() == 20));
    }
}
