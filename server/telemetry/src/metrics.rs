//! The process-wide metrics recorder and its Prometheus page.

use std::time::{Duration, SystemTime};

use anyhow::anyhow;
use metrics::{gauge, histogram};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use metrics_process::Collector;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::exposition::set_value;
use super::histograms::{Histograms, SplitRecorder};
use super::{VERSION, cpu, sums};

static HANDLE: Mutex<Option<PrometheusHandle>> = Mutex::new(None);
static HISTOGRAMS: Histograms = Histograms::new();

/// Without upkeep or scrapes, the exporter's pending descriptions grow without limit.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
const LAG_PROBE_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_LAG_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The runtime is idle while its threads together work for less than one part in this many of the time.
const IDLE_DIVISOR: u32 = 100;

/// Must be called before any metric is used, because earlier handles record nothing. Later calls return the same handle,
/// which renders counters and gauges; `page` adds the histograms.
pub fn install() -> anyhow::Result<PrometheusHandle> {
    let mut installed = HANDLE.lock();
    if let Some(handle) = &*installed {
        return Ok(handle.clone());
    }
    let exporter = PrometheusBuilder::new().build_recorder();
    let handle = exporter.handle();
    metrics::set_global_recorder(SplitRecorder { histograms: &HISTOGRAMS, exporter }).map_err(|error| anyhow!("{error}"))?;
    *installed = Some(handle.clone());
    Collector::default().describe();
    gauge!(description: "Always 1, labelled with the version.", "hubbub_build_info", "version" => VERSION).set(1.0);
    Ok(handle)
}

/// Updates the metrics that are sampled at scrape time: process statistics, lock times and the clock.
pub fn refresh() {
    Collector::default().collect();
    store::locks::publish_times();
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    gauge!(description: "The node's clock as Unix time. Compare nodes to detect skew.", "hubbub_clock_seconds").set(now.as_secs_f64());
}

/// Renders the current values in Prometheus's text format.
pub fn page(handle: &PrometheusHandle) -> String {
    refresh();
    let mut page = handle.render();
    page.push_str(&HISTOGRAMS.to_string());
    // The recorder's counters are integers, and whole seconds would turn a CPU chart into steps.
    set_value(&mut page, "process_cpu_seconds_total", cpu::process_time().as_secs_f64());
    page
}

/// Returns the current values, each summed over its labels.
pub fn current_values(handle: &PrometheusHandle, names: &[String]) -> Vec<(String, f64)> {
    sums(&page(handle), names)
}

/// Measures the runtime's timer delay, which reveals work that blocks its threads. Runs until it is dropped.
pub async fn measure_runtime_lag() {
    let lag = histogram!(description: "Timer delay in the async runtime. High when its threads are blocked.", "hubbub_runtime_lag_seconds");
    let runtime = Handle::current().metrics();
    let busy_time = || (0..runtime.num_workers()).map(|worker| runtime.worker_total_busy_duration(worker)).sum::<Duration>();
    let mut is_idle = false;
    loop {
        let started = Instant::now();
        let busy_before = busy_time();
        // Frequent probes would be most of an idle node's wake-ups. A blocked thread counts as busy, so it brings them back.
        let due = if is_idle { actors::tick::next(IDLE_LAG_PROBE_INTERVAL) } else { started + LAG_PROBE_INTERVAL };
        tokio::time::sleep_until(due).await;
        lag.record(due.elapsed());
        is_idle = busy_time().saturating_sub(busy_before) * IDLE_DIVISOR < started.elapsed();
    }
}

/// Runs until it is dropped.
pub async fn upkeep(handle: PrometheusHandle) {
    let mut tick = actors::tick::interval(UPKEEP_INTERVAL);
    loop {
        tick.tick().await;
        handle.run_upkeep();
    }
}
