//! Compares message latency across nodes with latency on one node of the same cluster, and with a bare echo. It uses pairs as in
//! `load/message.rs`, at two rates: one that keeps the CPU shared by all nodes and the store process 30 % busy, and 30 % of each route's
//! batched capacity, which single messages may saturate. The first node owns all rooms and sessions, so the routes are known.

use std::time::Duration;

use super::Launcher;
use crate::load::message::{Echo, PAIRS, connect_echo, connect_pairs, format_percentiles, measure_alternately};
use crate::load::{Error, Measurement};
use crate::measure::Latencies;

/// The sender's and the recipient's node. The first node owns the room.
const ROUTES: [(&str, [usize; 2]); 4] = [
    ("one node", [0, 0]),
    ("two nodes, the sender's owns the room", [0, 1]),
    ("two nodes, the other's owns the room", [1, 0]),
    ("two nodes, a third owns the room", [1, 2]),
];

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cpus = vec![0];
    let cluster = launcher.start("cluster-latency", &[100, 0, 0], 0, cpus.clone()).await?;
    let echo = Echo::start(launcher.options, launcher.folder, &cpus)?;
    let nodes = cluster.lock_nodes().await?;
    let duration = Duration::from_secs(launcher.options.seconds);
    let mut echo_load = connect_echo(&echo)?;
    let mut results = Vec::new();
    let mut single_node = Vec::new();
    for (n, (name, [from, to])) in ROUTES.into_iter().enumerate() {
        let targets = [nodes[from].target(), nodes[to].target()];
        let mut node_load = connect_pairs(&nodes[0], &format!("way{n}x"), targets).await?;
        let capacity = node_load.capacity()?;
        let cpu_us = async || {
            let nodes: u64 = nodes.iter().map(|node| node.cpu_us()).sum::<Result<_, _>>()?;
            Ok(nodes + cluster.store_cpu_us().await?)
        };
        for (index, (load, per_second)) in node_load.rates(capacity, cpu_us).await?.into_iter().enumerate() {
            let (latencies, echo_latencies) = measure_alternately(&mut node_load, &mut echo_load, per_second, duration)?;
            if n == 0 {
                single_node.push(latencies.clone());
            }
            let ratios_to = |base: &Latencies| [0.5, 0.99].map(|quantile| latencies.ms(quantile) / base.ms(quantile).max(0.001));
            let [echo_p50, echo_p99] = ratios_to(&echo_latencies);
            let [single_p50, single_p99] = ratios_to(&single_node[index]);
            let detail = format!(
                "{} posts of 128 B in {PAIRS} pairs at {per_second:.0}/s of {capacity:.0}/s: {}; echo at that rate: {}, ratio \
                 p50 {echo_p50:.1} × p99 {echo_p99:.1} ×; ratio to one node at its own {load}: p50 {single_p50:.2} × p99 {single_p99:.2} ×",
                latencies.count(),
                format_percentiles(&latencies),
                format_percentiles(&echo_latencies)
            );
            results.push(Measurement::new(format!("message at {load}, {name}"), latencies.ms(0.99), "ms p99", detail));
        }
    }
    Ok(results)
}
