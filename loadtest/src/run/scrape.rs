//! Samples the metrics of the nodes' admin ports during a run.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::future::{BoxFuture, join_all};
use tokio::time::{MissedTickBehavior, interval};

use crate::process::Metrics;
use crate::report::diagnosis::{NodeMetrics, NodeSample};

const SCRAPE_TIMEOUT: Duration = Duration::from_secs(5);

/// The counters of rejected work, and the setting behind each.
const REJECTIONS: [(&str, &str); 9] = [
    ("hubbub_edge_rate_limited_total", "limits.user_events_per_minute"),
    ("hubbub_edge_refused_total{why=\"address\"}", "limits.connections_per_address_max"),
    ("hubbub_edge_refused_total{why=\"unauthenticated\"}", "limits.unauthenticated_per_address_max"),
    ("hubbub_edge_refused_total{why=\"anonymous\"}", "limits.anonymous_per_address_max"),
    ("hubbub_edge_refused_total{why=\"rate\"}", "limits.accepts_per_second_max"),
    ("hubbub_edge_refused_total{why=\"tls_rate\"}", "limits.tls_accepts_per_core_per_second_max"),
    ("hubbub_edge_refused_total{why=\"full\"}", "ulimit -n"),
    ("hubbub_edge_refused_total{why=\"http\"}", "limits.http_connections_max"),
    ("hubbub_actors_requests_busy_total{full=\"room\"}", "rooms.requests_waiting_max"),
];

async fn fetch(admin: SocketAddr) -> Result<Metrics> {
    let metrics = Metrics::fetch(admin, SCRAPE_TIMEOUT).await?;
    ensure!(metrics.0.contains("hubbub_"), "the response has no Hubbub metrics");
    Ok(metrics)
}

impl Metrics {
    fn since(&self, before: &Self, elapsed_s: f64) -> NodeSample {
        let increase = |name: &str| (self.sum(name) - before.sum(name)).max(0.0);
        let mean_ms = |name: &str| increase(&format!("{name}_sum")) * 1000.0 / increase(&format!("{name}_count")).max(1.0);
        // A stalled store completes no append, so the histogram does not show it.
        let is_waiting = |scrape: &Self| scrape.sum("hubbub_actors_waiting_bytes") > 0.0;
        let is_stalled = is_waiting(before) && is_waiting(self) && increase("hubbub_actors_append_seconds_count") == 0.0;
        let queues = self.series("hubbub_queue_used_ratio");
        let open_files = ("open_files", self.sum("process_open_fds") / self.sum("process_max_fds").max(1.0));
        let queues = queues.map(|(labels, used)| (labels.split('"').nth(1).unwrap_or_default(), used));
        let (queue, used) = queues.fold(open_files, |fullest, queue| if queue.1 > fullest.1 { queue } else { fullest });
        let store_ms = mean_ms("hubbub_actors_append_seconds").max(mean_ms("hubbub_store_fsync_seconds"));
        let cpu_s = self.sum("process_cpu_seconds_total") - before.sum("process_cpu_seconds_total");
        NodeSample {
            // A restart resets the counter.
            cpu_percent: (cpu_s >= 0.0).then_some(cpu_s * 100.0 / elapsed_s),
            memory_limit_bytes: self.sum("hubbub_memory_limit_bytes") as u64,
            io_workers: self.series("hubbub_edge_connections").count() as u32,
            lag_ms: mean_ms("hubbub_runtime_lag_seconds").max(mean_ms("hubbub_edge_turn_seconds")),
            memory_bytes: self.sum("hubbub_memory_used_bytes") as u64,
            queue: queue.to_owned(),
            queue_percent: used * 100.0,
            store_ms: if is_stalled { elapsed_s * 1000.0 } else { store_ms },
            limited_by: REJECTIONS.iter().find(|(counter, _)| increase(counter) > 0.0).map(|(_, setting)| (*setting).to_owned()),
            ..NodeSample::default()
        }
    }
}

/// Fails if a node's metrics are unavailable. Returns a warning for each node that cannot open its share of the connections.
pub async fn check(admins: &[SocketAddr], users: u32) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for admin in admins {
        let scrape = fetch(*admin).await.with_context(|| format!("cannot read metrics from {admin}; --admin takes `listen.admin`"))?;
        let free = scrape.sum("process_max_fds") - scrape.sum("process_open_fds");
        let needed = users.div_ceil(admins.len() as u32);
        if free > 0.0 && free < f64::from(needed) {
            warnings.push(format!("node {admin} can open {free} more files, but will get {needed} connections; raise its `ulimit -n`"));
        }
    }
    Ok(warnings)
}

/// Returns the current addresses of all admin ports.
type Resolver = dyn Fn() -> BoxFuture<'static, Vec<SocketAddr>> + Send + Sync;

/// Adds a sample to each node every second, until it is cancelled. It must be called at `RunEvent::Started`.
pub async fn sample(nodes: &mut [NodeMetrics], resolve: &Resolver) -> Infallible {
    tokio::time::sleep(Duration::from_micros(super::START_DELAY_US)).await;
    let sampled = Mutex::new(nodes.iter().map(|node| node.address).collect::<Vec<_>>());
    let samplers: Vec<_> = nodes.iter_mut().map(|node| sample_node(node, &sampled, resolve)).collect();
    join_all(samplers).await;
    std::future::pending().await
}

/// Returns the address to sample after `failed`. A replaced pod's address is no longer resolved, and its new one is not `sampled` yet.
fn next_address(failed: SocketAddr, resolved: &[SocketAddr], sampled: &mut Vec<SocketAddr>) -> SocketAddr {
    let replacement = resolved.iter().copied().find(|address| !sampled.contains(address));
    let Some(replacement) = replacement.filter(|_| !resolved.contains(&failed)) else { return failed };
    sampled.retain(|address| *address != failed);
    sampled.push(replacement);
    replacement
}

async fn sample_node(node: &mut NodeMetrics, sampled: &Mutex<Vec<SocketAddr>>, resolve: &Resolver) {
    let started = Instant::now();
    let mut timer = interval(Duration::from_secs(1));
    timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut previous = None::<(f64, Metrics)>;
    loop {
        timer.tick().await;
        // A node that is down leaves a gap.
        let Ok(scrape) = fetch(node.address).await else {
            let resolved = resolve().await;
            node.address = next_address(node.address, &resolved, &mut sampled.lock().expect("no sampler panics"));
            continue;
        };
        let at_s = started.elapsed().as_secs_f64();
        if let Some((before_s, before)) = &previous {
            node.samples.push(NodeSample { at_s, ..scrape.since(before, at_s - before_s) });
        }
        previous = Some((at_s, scrape));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_node_is_sampled_at_its_new_address() {
        let [first, second, new] = [1, 2, 3].map(|host| SocketAddr::from(([127, 0, 0, host], 9090)));
        let mut sampled = vec![first, second];
        assert_eq!(next_address(first, &[second], &mut sampled), first);
        assert_eq!(next_address(second, &[second, new], &mut sampled), second);
        assert_eq!(next_address(first, &[second, new], &mut sampled), new);
        assert_eq!(next_address(second, &[new], &mut sampled), second);
    }

    #[test]
    fn cpu_use_covers_one_interval_and_is_unknown_across_a_restart() {
        let scrape = |cpu_s: f64| Metrics(format!("process_cpu_seconds_total {cpu_s}\n"));
        assert_eq!([7.5, 0.25].map(|cpu_s| scrape(cpu_s).since(&scrape(7.0), 2.0).cpu_percent), [Some(25.0), None]);
    }

    #[test]
    fn memory_leaves_out_mapped_files() {
        let scrape = Metrics("process_resident_memory_bytes 75\nhubbub_memory_used_bytes 20\n".to_owned());
        assert_eq!(scrape.since(&scrape, 1.0).memory_bytes, 20);
    }

    #[test]
    fn samples_cover_only_their_interval_and_show_a_stalled_store() {
        let scrape = |seconds: u32, appends: u32| {
            Metrics(format!(
                "hubbub_actors_append_seconds_sum {seconds}\nhubbub_actors_append_seconds_count {appends}\nhubbub_actors_waiting_bytes 9\n\
                 hubbub_queue_used_ratio{{queue=\"http\"}} 0.5\nhubbub_edge_refused_total{{why=\"rate\"}} {appends}\n"
            ))
        };
        let slow = scrape(3, 1_010).since(&scrape(1, 1_000), 1.0);
        assert_eq!((slow.store_ms, slow.queue.as_str(), slow.queue_percent), (200.0, "http", 50.0));
        assert_eq!(slow.limited_by.as_deref(), Some("limits.accepts_per_second_max"));
        let stalled = scrape(1, 1_000).since(&scrape(1, 1_000), 1.0);
        assert_eq!((stalled.store_ms, stalled.limited_by), (1_000.0, None));
    }
}
