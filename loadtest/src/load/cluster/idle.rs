//! Measures the peer traffic and CPU time per node of a cluster without users, as the cluster grows.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::{Launcher, with_log_tail};
use crate::cluster::LocalCluster;
use crate::load::{Error, Measurement};
use crate::measure::Samples;
use crate::process::Process;

const SIZES: [usize; 3] = [3, 10, 30];
/// A canary connects within 5 s of its node having peers.
const WARM_UP: Duration = Duration::from_secs(6);
/// The default `canary.every_ms`, so that the window holds one canary round of each node.
const WINDOW: Duration = Duration::from_secs(30);

/// Counters of one node, or their rates per second.
#[derive(Clone, Copy)]
struct Usage {
    chat_messages: f64,
    raft_messages: f64,
    bytes: f64,
    cpu_ms: f64,
}

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = launcher.start("cluster-idle", SIZES[0]).await?;
    let mut results = Vec::new();
    for size in SIZES {
        let at_size = with_log_tail(&cluster, measure_at(&cluster, size).await).await?;
        for Measurement { name, value, unit, detail } in &at_size {
            eprintln!("cluster-idle: {name}: {value:.2} {unit} ({detail})");
        }
        results.extend(at_size);
    }
    Ok(results)
}

async fn measure_at(cluster: &LocalCluster, size: usize) -> Result<Vec<Measurement>, Error> {
    for _ in cluster.nodes().len()..size {
        cluster.add_node().await?;
    }
    cluster.wait_until_settled().await?;
    sleep(WARM_UP).await;
    let rates = rates(cluster).await?;
    let measurement = |name: &str, unit, note: &str, value: fn(&Usage) -> f64| {
        let samples: Samples = rates.iter().map(value).collect();
        let mean = rates.iter().map(value).sum::<f64>() / size as f64;
        let median = samples.at(0.5);
        let busiest = samples.at(1.0);
        let detail = format!("mean over {} s; median node {median:.2}, busiest {busiest:.2}; {note}", WINDOW.as_secs());
        Measurement::new(format!("idle {name} per node, {size} nodes"), mean, unit, detail)
    };
    let lost = format!("{} canaries lost since the start", cluster.metric("hubbub_canary_lost_total").await?.abs());
    Ok(vec![
        measurement("chat messages", "messages/s", &lost, |usage| usage.chat_messages),
        measurement("Raft messages", "messages/s", "with heartbeats", |usage| usage.raft_messages),
        measurement("bytes sent", "bytes/s", "with link pings, without TLS", |usage| usage.bytes),
        measurement("CPU time", "ms/s", "without the store process", |usage| usage.cpu_ms),
    ])
}

async fn rates(cluster: &LocalCluster) -> Result<Vec<Usage>, Error> {
    let nodes = cluster.lock_nodes().await?;
    let mut starts = Vec::new();
    for node in &nodes {
        let started = Instant::now();
        let counters = read(node).await?;
        // Read again, so that the CPU time of the scrapes stays outside the window.
        starts.push((started, Usage { cpu_ms: cpu_ms(node)?, ..counters }));
    }
    let mut rates = Vec::new();
    for (node, (started, before)) in nodes.iter().zip(starts) {
        sleep_until(started + WINDOW).await;
        let seconds = started.elapsed().as_secs_f64();
        let after = read(node).await?;
        rates.push(Usage {
            chat_messages: (after.chat_messages - before.chat_messages) / seconds,
            raft_messages: (after.raft_messages - before.raft_messages) / seconds,
            bytes: (after.bytes - before.bytes) / seconds,
            cpu_ms: (after.cpu_ms - before.cpu_ms) / seconds,
        });
    }
    Ok(rates)
}

/// Reads the CPU time first.
async fn read(node: &Process) -> Result<Usage, Error> {
    Ok(Usage {
        cpu_ms: cpu_ms(node)?,
        chat_messages: node.metric("hubbub_cluster_link_words_total{lane=\"chat\"}").await?,
        raft_messages: node.metric("hubbub_cluster_link_words_total{lane=\"group\"}").await?,
        bytes: node.metric("hubbub_cluster_link_sent_bytes_total").await?,
    })
}

fn cpu_ms(node: &Process) -> Result<f64, Error> {
    Ok(node.cpu_us()? as f64 / 1_000.0)
}
