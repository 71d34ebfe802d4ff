//! Periodically samples the node's own counters for capacity planning.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hubbub_telemetry::memory;
use hubbub_telemetry::metrics::current_values;
use metrics_exporter_prometheus::PrometheusHandle;
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};

use super::core::{Machine, Measurements};
use super::history::{Counters, UsageHistory};

/// The order must match the pattern in `read_counters`.
const NAMES: [&str; 6] = [
    "process_cpu_seconds_total",
    "hubbub_actors_messages_total",
    "hubbub_edge_frames_total",
    "hubbub_actors_request_seconds_count",
    "hubbub_actors_greet_seconds_count",
    "hubbub_edge_connections",
];

/// Clones share their state.
#[derive(Clone)]
pub struct UsageSampler(Arc<Inner>);

struct Inner {
    metrics: PrometheusHandle,
    machine: Machine,
    /// The embedded store's directory, if there is one.
    store: Option<PathBuf>,
    history: Mutex<UsageHistory>,
}

impl UsageSampler {
    /// Must be called before clients can connect. `memory_bytes` is the node's memory limit.
    pub fn new(metrics: PrometheusHandle, memory_bytes: u64, store: Option<PathBuf>) -> Self {
        let processors = std::thread::available_parallelism().map_or(1.0, |cores| cores.get() as f64);
        let history = Mutex::new(UsageHistory::new(read_counters(&metrics, store.as_deref())));
        Self(Arc::new(Inner { metrics, machine: Machine { processors, memory_bytes: memory_bytes as f64 }, store, history }))
    }

    /// Runs until it is dropped.
    pub async fn run(self) {
        loop {
            let span = Duration::from_secs_f64(self.0.history.lock().span_s());
            tokio::time::sleep(span).await;
            let sampler = self.clone();
            // Measuring the store may touch many files.
            let _ = tokio::task::spawn_blocking(move || {
                let now = read_counters(&sampler.0.metrics, sampler.0.store.as_deref());
                sampler.0.history.lock().add_sample(now);
            })
            .await;
        }
    }

    /// Returns the completed intervals since the node started. `stored` is not filled in.
    pub fn measurements(&self) -> Measurements {
        let history = self.0.history.lock();
        let baseline_bytes = history.baseline_bytes();
        let intervals = history.intervals().to_vec();
        Measurements { machine: self.0.machine, nodes: 1, baseline_bytes, intervals, stored: None }
    }

    /// Returns the embedded store's size, or `None` without one.
    pub(crate) fn store_bytes(&self) -> Option<u64> {
        self.0.store.as_deref().map(folder_bytes)
    }
}

fn read_counters(metrics: &PrometheusHandle, store: Option<&Path>) -> Counters {
    let values: HashMap<String, f64> = current_values(metrics, &NAMES.map(str::to_owned)).into_iter().collect();
    let [cpu_s, messages, frames, responses, connects, connections] = NAMES.map(|name| values.get(name).copied().unwrap_or_default());
    let clock = clock_gettime(ClockId::Monotonic);
    Counters {
        seconds: clock.tv_sec as f64 + clock.tv_nsec as f64 / 1e9,
        cpu_s,
        messages,
        frames,
        responses,
        connects,
        connections,
        memory_bytes: memory::used_bytes().unwrap_or(0) as f64,
        store_bytes: store.map_or(0, folder_bytes) as f64,
    }
}

/// Sums file sizes recursively. The store's ballast is not data and is skipped, as are files deleted meanwhile.
fn folder_bytes(folder: &Path) -> u64 {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten().filter(|entry| entry.file_name() != "ballast");
    let bytes = entries.map(|entry| match entry.metadata() {
        Ok(data) if data.is_dir() => folder_bytes(&entry.path()),
        Ok(data) => data.len(),
        Err(_) => 0,
    });
    bytes.sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn store_size_excludes_the_ballast() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("tables")).unwrap();
        for (name, bytes) in [("mark", 3), ("tables/1", 40), ("ballast", 500)] {
            std::fs::write(folder.path().join(name), vec![0; bytes]).unwrap();
        }
        assert_eq!(folder_bytes(folder.path()), 43);
    }
}
