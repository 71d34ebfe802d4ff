//! Grows a cluster from three nodes to six, shrinks it to three and restarts each node, under steady traffic through nginx.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::NODES;
use super::nginx::Nginx;
use super::results::Results;
use super::trial::{Interval, Trial};
use crate::measure::ActionKind;

const SPREAD_PERCENT_MAX: f64 = 20.0;
/// The time within which the spread must reach its limit.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(120);
/// The connections have settled when no count has changed for longer than a round of balancing.
const STABLE_TIME: Duration = Duration::from_secs(7);
/// Steady traffic may cost this many times as much during a change: with six nodes, a post goes to five peers instead of two.
const STEADY_COST_FACTOR: f64 = 3.0;

/// What a change may cost per user, besides the steady traffic.
struct Limits {
    reconnects: f64,
    store_reads: f64,
    peer_messages: f64,
}

#[derive(Clone, Copy)]
enum Change {
    Grow,
    Shrink,
    Restart,
}

impl Change {
    fn name(self) -> &'static str {
        match self {
            Self::Grow => "3 to 6 nodes",
            Self::Shrink => "6 to 3 nodes",
            Self::Restart => "rolling restart",
        }
    }

    fn limits(self) -> Limits {
        match self {
            Self::Grow => Limits { reconnects: 1.5, store_reads: 22.0, peer_messages: 25.0 },
            Self::Shrink => Limits { reconnects: 0.75, store_reads: 15.0, peer_messages: 20.0 },
            // Without balancing in between, the three stops move 1/3, 1/2 and 3/4 of the clients. Refilling the last node takes one more
            // move per client, because a round-robin proxy sends it every third. An even spread therefore takes 2.58 reconnects.
            Self::Restart => Limits { reconnects: 3.0, store_reads: 40.0, peer_messages: 30.0 },
        }
    }

    async fn apply(self, trial: &Trial<'_>, proxy: &Nginx) -> Result<()> {
        let cluster = &trial.cluster;
        match self {
            Self::Grow => {
                for _ in 0..NODES {
                    cluster.add_node().await?;
                }
                proxy.set_nodes(&cluster.addresses().await?)?;
                cluster.wait_until_settled().await?;
            }
            Self::Shrink => {
                proxy.set_nodes(&cluster.addresses().await?[..NODES])?;
                for _ in 0..NODES {
                    let last = cluster.nodes().pop().context("the cluster has no nodes")?;
                    trial.stop_node(&last, cluster.remove_last_node()).await?;
                    cluster.wait_until_settled().await?;
                }
            }
            Self::Restart => {
                for node in cluster.nodes() {
                    trial.stop_node(&node, async { anyhow::Ok(node.process().await?.terminate().await?) }).await?;
                    node.restart().await?;
                    cluster.wait_until_settled().await?;
                }
            }
        }
        Ok(())
    }
}

/// A change and the wait after it.
struct Step {
    change: Change,
    interval: Interval,
    /// Each node's connections at the end.
    connections: Vec<u64>,
    /// How long after the change the spread came within its limit and stayed there.
    balanced_after: Option<Duration>,
}

pub async fn measure(trial: &Trial<'_>, results: &mut Results) -> Result<()> {
    let options = trial.options;
    let proxy = Nginx::start(&options.nginx, &trial.folder.join("nginx"), &trial.cluster.addresses().await?)?;
    let script = async {
        trial.wait_seconds(options.seconds()).await?;
        trial.take_interval().await?;
        trial.wait_seconds(options.seconds()).await?;
        let steady = trial.take_interval().await?;
        let mut steps = Vec::new();
        for change in [Change::Grow, Change::Shrink, Change::Restart] {
            eprintln!("{}", change.name());
            change.apply(trial, &proxy).await?;
            let (connections, balanced_after) = settle(trial).await?;
            eprintln!("{}: connections {connections:?}", change.name());
            steps.push(Step { change, interval: trial.take_interval().await?, connections, balanced_after });
        }
        anyhow::Ok((steady, steps))
    };
    let (steady, mut steps) = trial.run(&options.steady_traffic()?, &proxy, script).await?;
    if let Some(last) = steps.last_mut() {
        // The requests that were still in flight when the script ended.
        last.interval.tally.merge(&trial.tally.lock());
    }
    add_client_results("no change", &steady, results);
    for step in &steps {
        add_client_results(step.change.name(), &step.interval, results);
        step.add_costs(&steady, f64::from(options.users), results);
        step.add_spread(options.settle.duration() >= SPREAD_TIMEOUT, results);
    }
    Ok(())
}

/// Waits until the connections are evenly spread and stable, or for the settle time.
async fn settle(trial: &Trial<'_>) -> Result<(Vec<u64>, Option<Duration>)> {
    let started = Instant::now();
    let mut previous = Vec::new();
    let mut changed_at = started;
    let mut balanced_after = None;
    loop {
        let is_complete = trial.wait_seconds(1).await?.connections == u64::from(trial.options.users);
        let connections = trial.connections().await?;
        if connections != previous {
            changed_at = Instant::now();
        }
        let is_balanced = spread_percent(&connections) <= SPREAD_PERCENT_MAX;
        balanced_after = is_balanced.then(|| balanced_after.unwrap_or_else(|| started.elapsed()));
        let is_settled = is_complete && is_balanced && changed_at.elapsed() >= STABLE_TIME;
        if is_settled || started.elapsed() >= trial.options.settle.duration() {
            return Ok((connections, balanced_after));
        }
        previous = connections;
    }
}

/// The largest distance of a node from the mean, as a percentage of the mean.
fn spread_percent(connections: &[u64]) -> f64 {
    let mean = connections.iter().sum::<u64>() as f64 / connections.len() as f64;
    let distance = connections.iter().map(|count| (*count as f64 - mean).abs()).fold(0.0, f64::max);
    distance * 100.0 / mean
}

fn add_client_results(name: &str, interval: &Interval, results: &mut Results) {
    let tally = &interval.tally;
    let posts = tally.of(ActionKind::Post);
    let failed = posts.refused + posts.deferred + tally.failed_connects;
    let detail = format!(
        "of {} posts in {:.0} s, {} refused for good and {} temporarily; {} failed connection attempts",
        posts.started, interval.seconds, posts.refused, posts.deferred, tally.failed_connects
    );
    results.add_with_limit(&format!("{name}: failed requests"), failed as f64, "requests", &detail, 0.0);
    let detail = "ended without a request to reconnect";
    results.add_with_limit(&format!("{name}: lost connections"), tally.lost_connections as f64, "connections", detail, 0.0);
    let longest_ms = |kind| tally.of(kind).from_intended.max() as f64 / 1e3;
    let [ack, delivery, replay] = [ActionKind::Post, ActionKind::Deliver, ActionKind::Replay].map(longest_ms);
    let detail = format!(
        "acknowledgement {ack:.0} ms (p99 {:.0}), live delivery {delivery:.0}, delivery after a reconnect {replay:.0}; harness lag {:.0}",
        posts.from_intended.ms(0.99),
        tally.lag.max() as f64 / 1e3
    );
    results.add(format!("{name}: longest pause"), ack.max(delivery).max(replay), "ms", detail);
}

impl Step {
    fn add_costs(&self, steady: &Interval, users: f64, results: &mut Results) {
        let name = self.change.name();
        let limits = self.change.limits();
        let interval = &self.interval;
        let reconnects = interval.tally.of(ActionKind::Resume).done as f64;
        let detail = format!("{reconnects} in total");
        results.add_with_limit(&format!("{name}: reconnects"), reconnects / users, "per client", &detail, limits.reconnects);
        for (what, count, steady_count, max) in [
            ("store reads", interval.store_reads, steady.store_reads, limits.store_reads),
            ("peer messages", interval.peer_messages, steady.peer_messages, limits.peer_messages),
        ] {
            let unchanged = steady_count / steady.seconds * interval.seconds;
            let detail = format!("{count} in total; {unchanged:.0} in the same time without a change");
            let max = max + STEADY_COST_FACTOR * unchanged / users;
            results.add_with_limit(&format!("{name}: {what}"), count / users, "per client", &detail, max);
        }
    }

    fn add_spread(&self, has_limit: bool, results: &mut Results) {
        let when = self.balanced_after.map(|after| format!("; within {SPREAD_PERCENT_MAX} % after {:.0} s", after.as_secs_f64()));
        let detail = format!("connections {:?}{}", self.connections, when.unwrap_or_default());
        let name = self.change.name();
        let spread = spread_percent(&self.connections);
        if !has_limit {
            return results.add(format!("{name}: spread"), spread, "% of the mean", detail);
        }
        results.add_with_limit(&format!("{name}: spread"), spread, "% of the mean", &detail, SPREAD_PERCENT_MAX);
        if let Some(after) = self.balanced_after {
            results.add_with_limit(&format!("{name}: time to spread"), after.as_secs_f64(), "s", "", SPREAD_TIMEOUT.as_secs_f64());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spread_counts_nodes_below_the_mean_as_well_as_above() {
        assert_eq!(spread_percent(&[100, 100, 100]), 0.0);
        assert_eq!(spread_percent(&[120, 90, 90]), 20.0);
        assert_eq!(spread_percent(&[110, 110, 110, 70]), 30.0);
    }

    #[test]
    fn every_kind_of_failure_exceeds_a_limit() {
        let failures: [fn(&mut Interval); 4] = [
            |interval| interval.tally.of_mut(ActionKind::Post).refused = 1,
            |interval| interval.tally.of_mut(ActionKind::Post).deferred = 1,
            |interval| interval.tally.failed_connects = 1,
            |interval| interval.tally.lost_connections = 1,
        ];
        for fail in failures {
            let (mut interval, mut results) = (Interval::default(), Results::default());
            add_client_results("before", &interval, &mut results);
            fail(&mut interval);
            add_client_results("after", &interval, &mut results);
            assert!(matches!(&results.exceeded[..], [line] if line.starts_with("after")), "{results:?}");
        }
    }

    #[test]
    fn a_slow_change_is_not_charged_for_the_steady_traffic() {
        let steady = Interval { seconds: 10.0, store_reads: 1_000.0, ..Interval::default() };
        let exceeded = |seconds: f64| {
            let interval = Interval { seconds, store_reads: 100_000.0, ..Interval::default() };
            let mut results = Results::default();
            Step { change: Change::Grow, interval, connections: Vec::new(), balanced_after: None }.add_costs(&steady, 100.0, &mut results);
            results.exceeded.len()
        };
        assert_eq!((exceeded(10.0), exceeded(1_000.0)), (1, 0));
    }
}
