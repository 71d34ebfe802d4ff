//! Limits on what a post costs a cluster together with its typing notices, receipts and read markers, in the `scale-out` scenario.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::sync::Notify;

use super::{CheckResult, Options, runtime};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::process;
use crate::report::{Verdict, screen};
use crate::run::{self, RunEvent};
use crate::scenario::{Scenario, Span, built_in};

const NODES: usize = 3;
/// Of the scenario's 100 users and their rooms.
const COPIES: u32 = 3;
/// Few users who act often keep the set-up short and the rooms active.
const LOAD: f64 = 4.0;
const PHASE: Duration = Duration::from_secs(16);
/// Keeps the audit at the end of the run out of the counts.
const MARGIN: Duration = Duration::from_secs(2);
/// Per post, in the order of `read_counters`.
const LIMITS: [(&str, f64); 3] = [("peer messages", 7.0), ("store calls", 2.0), ("session loads", 0.02)];

pub fn check(options: &Options) -> Result<CheckResult> {
    Ok(judge(runtime()?.block_on(measure(options))?))
}

async fn measure(options: &Options) -> Result<[f64; 3]> {
    let folder = tempfile::tempdir()?;
    let mut keys = process::quiet_keys().to_vec();
    keys.push(("cluster", "slots", "16".to_owned()));
    let cluster = Arc::new(LocalCluster::start_pinned(&options.server, folder.path(), ClusterSpec::new(NODES, &keys)).await?);
    let addresses = cluster.addresses().await?;
    let base = run::Options::new("guard", addresses[0]);
    let run_options = run::Options { addresses, nodes: cluster.nodes(), local_cluster: Some(cluster.clone()), ..base };
    let started = Notify::new();
    let on_event = |event| {
        if matches!(event, RunEvent::Started { .. }) {
            started.notify_one();
        }
    };
    let second_phase = async {
        started.notified().await;
        tokio::time::sleep(PHASE).await;
        let before = read_counters(&cluster).await?;
        tokio::time::sleep(PHASE).await;
        anyhow::Ok((before, read_counters(&cluster).await?))
    };
    let scenario = scenario()?;
    let (report, (before, after)) = tokio::try_join!(run::run(&scenario, &run_options, &on_event), second_phase)?;
    ensure!(report.verdict == Verdict::Green, "not every request was delivered:\n{}", screen::screen(&report));
    // The rate is the same throughout the run.
    let posts = report.integrity.acked as f64 * PHASE.as_secs_f64() / (2 * PHASE + MARGIN).as_secs_f64();
    Ok(std::array::from_fn(|index| (after[index] - before[index]) / posts))
}

fn scenario() -> Result<Scenario> {
    let mut scenario = built_in("scale-out").context("unknown scenario scale-out")?;
    scenario.population.users *= COPIES;
    scenario.rooms.iter_mut().for_each(|rooms| rooms.count *= COPIES);
    scenario.persona.values_mut().for_each(|persona| persona.per_minute *= LOAD);
    for (phase, duration) in scenario.phase.iter_mut().zip([PHASE, PHASE + MARGIN]) {
        phase.duration = Span::from_us(duration.as_micros() as u64);
    }
    scenario.threshold.clear();
    Ok(scenario)
}

async fn read_counters(cluster: &LocalCluster) -> Result<[f64; 3]> {
    let mut peer_messages = 0.0;
    for node in cluster.lock_nodes().await? {
        let lanes = node.metric_by_labels("hubbub_cluster_link_words_total").await?;
        peer_messages += lanes.iter().filter(|(labels, _)| labels.contains("chat")).map(|(_, count)| count).sum::<f64>();
    }
    let store_calls = cluster.store_metric("hubbub_store_remote_served_total").await?.iter().map(|(_, count)| count).sum();
    ensure!(peer_messages > 0.0 && store_calls > 0.0, "the cluster reports no peer messages or no store calls");
    Ok([peer_messages, store_calls, cluster.metric("hubbub_actors_sessions_woken_total").await?])
}

fn judge(counts: [f64; 3]) -> CheckResult {
    let rows = LIMITS.into_iter().zip(counts);
    let parts: Vec<String> = rows.clone().map(|((name, max), count)| format!("{count:.2} {name} (limit {max})")).collect();
    let passed = rows.into_iter().all(|((_, max), count)| count <= max);
    CheckResult { passed, summary: format!("a post with its signals on {NODES} nodes: {}", parts.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_count_that_is_over_its_limit_or_unknown_fails() {
        let limits = LIMITS.map(|(_, max)| max);
        assert!(judge(limits).passed);
        for (index, factor) in [(0, 1.01), (1, 1.01), (2, 1.01), (0, f64::NAN)] {
            let mut counts = limits;
            counts[index] *= factor;
            assert!(!judge(counts).passed);
        }
    }
}
