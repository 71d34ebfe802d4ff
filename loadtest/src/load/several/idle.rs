//! What a node of a cluster without users sends to its peers and spends in CPU time, as the cluster grows.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::{Host, held, with_last_words};
use crate::group::Group;
use crate::load::{Error, Figure};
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

pub async fn measure(host: &Host<'_>) -> Result<Vec<Figure>, Error> {
    let group = host.start("group-idle", &[100; SIZES[0]], 0, host.all_processors()).await?;
    let mut figures = Vec::new();
    for size in SIZES {
        let found = with_last_words(&group, measure_at(&group, size).await).await?;
        for Figure { name, value, unit, detail } in &found {
            eprintln!("group-idle: {name}: {value:.2} {unit} ({detail})");
        }
        figures.extend(found);
    }
    Ok(figures)
}

async fn measure_at(group: &Group, size: usize) -> Result<Vec<Figure>, Error> {
    for _ in group.nodes().len()..size {
        group.grow().await?;
    }
    group.settle().await?;
    sleep(WARM_UP).await;
    let rates = rates(group).await?;
    let figure = |name: &str, unit, note: &str, value: fn(&Usage) -> f64| {
        let mut values: Vec<f64> = rates.iter().map(value).collect();
        values.sort_by(f64::total_cmp);
        let (mean, median, busiest) = (values.iter().sum::<f64>() / size as f64, values[size / 2], values[size - 1]);
        let detail = format!("mean over {} s; median node {median:.2}, busiest {busiest:.2}; {note}", WINDOW.as_secs());
        Figure::new(format!("idle {name} per node, {size} nodes"), mean, unit, detail)
    };
    let lost = format!("{} canaries lost since the start", group.metric("hubbub_canary_lost_total").await?.abs());
    Ok(vec![
        figure("chat messages", "messages/s", &lost, |usage| usage.chat_messages),
        figure("Raft messages", "messages/s", "with heartbeats", |usage| usage.raft_messages),
        figure("bytes sent", "bytes/s", "with link pings, without TLS", |usage| usage.bytes),
        figure("CPU time", "ms/s", "without the store process", |usage| usage.cpu_ms),
    ])
}

async fn rates(group: &Group) -> Result<Vec<Usage>, Error> {
    let nodes = held(group).await?;
    let mut starts = Vec::new();
    for node in &nodes {
        let (started, counters) = (Instant::now(), read(node).await?);
        // Read again, so that the CPU time of the scrapes stays outside the window.
        starts.push((started, Usage { cpu_ms: cpu_ms(node)?, ..counters }));
    }
    let mut rates = Vec::new();
    for (node, (started, before)) in nodes.iter().zip(starts) {
        sleep_until(started + WINDOW).await;
        let (seconds, after) = (started.elapsed().as_secs_f64(), read(node).await?);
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
