//! What one node tells the cluster page: its health, its backlogs and its load in the last hour.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use actors::now_ms;
use hubbub_telemetry::health::Health;
use hubbub_telemetry::{by_label, cpu, metrics, sums};
use metrics_exporter_prometheus::PrometheusHandle;
use parking_lot::Mutex;
use schema::rest::{Backlog, BacklogKind, LoadSample, NodeHealth};
use serde::{Deserialize, Serialize};

use super::board::{CONNECTIONS, DELIVERY_COUNT, DELIVERY_SUM, MEMORY, MESSAGES};

/// Samples are taken at multiples of this on the wall clock, so that those of all nodes can be added.
const STEP_MS: u64 = 30_000;
const STEPS: usize = 120;
const JOB_FAILURES: &str = "hubbub_jobs_failures_total";

#[derive(Serialize, Deserialize)]
pub struct NodeReport {
    pub health: NodeHealth,
    pub backlogs: Vec<Backlog>,
    pub history: Vec<LoadSample>,
}

/// The node's gauges, and its counters since it started.
struct Reading {
    totals: LoadSample,
    job_failures: BTreeMap<String, f64>,
}

#[derive(Clone)]
pub struct Reporter {
    metrics: PrometheusHandle,
    health: Health,
    readings: Arc<Mutex<VecDeque<Reading>>>,
}

impl Reporter {
    pub fn new(metrics: PrometheusHandle, health: Health) -> Self {
        Self { metrics, health, readings: Arc::default() }
    }

    /// Records the history until the future is dropped.
    pub async fn run(self) {
        let mut at = now_ms();
        loop {
            self.record(at);
            at = (now_ms().max(at) + 1).next_multiple_of(STEP_MS);
            tokio::time::sleep(Duration::from_millis(at.saturating_sub(now_ms()))).await;
        }
    }

    fn record(&self, at: u64) {
        let page = self.page();
        let mut job_failures = by_label(&page, JOB_FAILURES);
        job_failures.retain(|_, count| *count > 0.0);
        let mut readings = self.readings.lock();
        if readings.len() > STEPS {
            readings.pop_front();
        }
        readings.push_back(Reading { totals: totals(&page, at), job_failures });
    }

    pub fn report(&self) -> NodeReport {
        let page = self.page();
        let ready = self.health.ready();
        let limitations = self.health.limitations();
        let problems = ready.failing.into_iter().chain(ready.notes).filter(|note| !limitations.contains(note)).collect();
        let LoadSample { connections, memory_bytes, .. } = totals(&page, 0);
        let disk_free_bytes = sums(&page, &["hubbub_store_disk_free_bytes".to_owned()]).pop().map(|(_, bytes)| bytes as u64);
        let readings = self.readings.lock();
        let mut job_failures = by_label(&page, JOB_FAILURES);
        for (queue, earlier) in readings.front().into_iter().flat_map(|oldest| &oldest.job_failures) {
            job_failures.entry(queue.clone()).and_modify(|count| *count -= earlier);
        }
        let jobs = backlogs(BacklogKind::Job, by_label(&page, "hubbub_jobs_lag_seconds"), job_failures);
        let feeds = backlogs(BacklogKind::Feed, by_label(&page, "hubbub_feed_lag_seconds"), by_label(&page, "hubbub_feed_failing_rooms"));
        NodeReport {
            health: NodeHealth { ready: ready.ok, problems, limitations, connections, memory_bytes, disk_free_bytes },
            backlogs: jobs.chain(feeds).collect(),
            history: readings.iter().zip(readings.iter().skip(1)).map(|(before, after)| between(before.totals, after.totals)).collect(),
        }
    }

    fn page(&self) -> String {
        metrics::page(&self.metrics)
    }
}

fn totals(page: &str, at: u64) -> LoadSample {
    let names = [CONNECTIONS, MESSAGES, DELIVERY_COUNT, DELIVERY_SUM, MEMORY];
    let values = BTreeMap::from_iter(sums(page, &names.map(str::to_owned)));
    let [connections, messages, deliveries, delivery_s, memory] = names.map(|name| values.get(name).copied().unwrap_or_default());
    LoadSample {
        at,
        connections: connections as u64,
        messages: messages as u64,
        deliveries: deliveries as u64,
        delivery_us: (delivery_s * 1e6) as u64,
        cpu_ms: cpu::process_time().as_millis() as u64,
        memory_bytes: memory as u64,
    }
}

fn between(before: LoadSample, after: LoadSample) -> LoadSample {
    LoadSample {
        messages: after.messages.saturating_sub(before.messages),
        deliveries: after.deliveries.saturating_sub(before.deliveries),
        delivery_us: after.delivery_us.saturating_sub(before.delivery_us),
        cpu_ms: after.cpu_ms.saturating_sub(before.cpu_ms),
        ..after
    }
}

fn backlogs(kind: BacklogKind, lags: BTreeMap<String, f64>, failing: BTreeMap<String, f64>) -> impl Iterator<Item = Backlog> {
    lags.into_iter().map(move |(name, lag)| {
        let failing = failing.get(&name).copied().unwrap_or_default() as u64;
        Backlog { kind, name, lag_ms: (lag * 1e3) as u64, failing }
    })
}
