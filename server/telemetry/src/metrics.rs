//! The process-wide metrics recorder and its Prometheus page.

use std::time::{Duration, SystemTime};

use metrics::{gauge, histogram};
use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder, PrometheusHandle};
use metrics_process::Collector;
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::exposition::set_value;
use super::{VERSION, sums};

static HANDLE: Mutex<Option<PrometheusHandle>> = Mutex::new(None);

/// Without upkeep, histograms grow without limit.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
const LAG_PROBE_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_LAG_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The runtime is idle while its threads together work for less than one part in this many of the time.
const IDLE_DIVISOR: u32 = 100;

const SECONDS: &[f64] =
    &[0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];
const SIZES: &[f64] = &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 1024.0, 4096.0, 16384.0, 65536.0, 1_048_576.0];

/// Must be called before any metric is used, because earlier handles record nothing. Later calls return the same recorder.
pub fn install() -> Result<PrometheusHandle, BuildError> {
    let mut installed = HANDLE.lock();
    if let Some(handle) = &*installed {
        return Ok(handle.clone());
    }
    let builder = PrometheusBuilder::new().set_buckets_for_metric(Matcher::Suffix("_seconds".into()), SECONDS)?.set_buckets(SIZES)?;
    let handle = installed.insert(builder.install_recorder()?).clone();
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
    // The recorder's counters are integers, and whole seconds would turn a CPU chart into steps.
    set_value(&mut page, "process_cpu_seconds_total", cpu_seconds());
    page
}

/// Returns the current values, each summed over its labels.
pub fn current_values(handle: &PrometheusHandle, names: &[String]) -> Vec<(String, f64)> {
    sums(&page(handle), names)
}

pub fn cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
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
