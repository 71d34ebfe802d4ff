//! Measures planned slot moves under load. Three nodes hold 10,000 rooms, then two nodes join and leave again. Reports refusals and
//! acknowledgement latency for the clients of the three original nodes.

use super::traffic::{Generator, Plan, Traffic, TrafficStats};
use super::{Launcher, with_log_tail};
use crate::cluster::LocalCluster;
use crate::counting::Counts;
use crate::load::{Error, Measurement, create_pairs, create_users};
use crate::measure::Samples;

const NODES: usize = 3;
const JOINING_NODES: usize = 2;
const ROOMS: usize = 10_000;
const BUSY_ROOMS: usize = 500;
const USERS: usize = 600;
const PER_SECOND: f64 = 1_000.0;

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = launcher.start("cluster-rebalance", &[100; NODES + JOINING_NODES][..NODES], JOINING_NODES, launcher.all_cpus()).await?;
    let outcome = measure_moves(&cluster).await;
    with_log_tail(&cluster, outcome).await
}

async fn measure_moves(cluster: &LocalCluster) -> Result<Vec<Measurement>, Error> {
    let (users, rooms) = {
        let nodes = cluster.lock_nodes().await?;
        let users = create_users(&nodes[0], "mover", USERS).await?;
        let rooms = create_pairs(&nodes[0], &users, ROOMS).await?;
        (users, rooms)
    };
    let addresses = cluster.addresses().await?;
    let mut traffic =
        Traffic::start(Plan { users, addresses, connect_to_all: false, rooms, busy_rooms: BUSY_ROOMS, per_second: PER_SECOND })?;
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    traffic.call(Generator::take_stats)?;
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    let baseline = traffic.call(Generator::take_stats)?;
    for _ in 0..JOINING_NODES {
        cluster.add_node().await?;
    }
    cluster.wait_until_settled().await?;
    let grown = traffic.call(Generator::take_stats)?;
    for _ in 0..JOINING_NODES {
        cluster.remove_last_node().await?;
    }
    cluster.wait_until_settled().await?;
    let shrunk = traffic.call(Generator::take_stats)?;
    traffic.call(Generator::wait_for_responses)?;
    let phases = [("nothing moves", baseline), ("3 to 5 nodes", grown), ("5 to 3 nodes", shrunk)];
    Ok(phases.into_iter().flat_map(|(name, phase)| phase_results(name, phase)).collect())
}

fn phase_results(name: &str, phase: TrafficStats) -> [Measurement; 2] {
    let TrafficStats { counts: Counts { accepted, refused, waits, .. }, longest_us } = phase;
    let longest_ms: Samples = longest_us.iter().map(|us| *us as f64 / 1_000.0).collect();
    let detail = format!(
        "{accepted} posts acknowledged at {PER_SECOND}/s over {ROOMS} rooms: p50 {:.1} p99 {:.1} max {:.1} ms; longest wait per \
         room ({} rooms, one post every {:.1} s): p50 {:.1} ms, p99 {:.1} ms",
        waits.ms(0.5),
        waits.ms(0.99),
        waits.ms(1.0),
        longest_us.len(),
        BUSY_ROOMS as f64 / (PER_SECOND * 0.8),
        longest_ms.at(0.5),
        longest_ms.at(0.99),
    );
    [
        Measurement::new(format!("{name}: longest wait in a room"), longest_ms.at(0.99), "ms p99", detail),
        Measurement::new(format!("{name}: requests refused"), refused as f64, "refusals", String::new()),
    ]
}
