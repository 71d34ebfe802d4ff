//! Measures the CPU time that a local cluster and its machine use between two snapshots.

use std::collections::HashMap;
use std::future::pending;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::LocalCluster;
use crate::process::{self, MachineTicks};
use crate::report::HeadlineMetric;
use crate::run::START_DELAY_US;
use crate::scenario::{Phase, warm_up_us};

pub(crate) struct CpuSnapshot {
    taken_at: Instant,
    /// The running nodes, by process ID.
    nodes_us: HashMap<u32, u64>,
    /// `None` if the store's processes are unknown or have exited.
    store_us: Option<u64>,
    machine: MachineTicks,
}

impl CpuSnapshot {
    /// Runs `load`, which plays `phases`, and returns its result with snapshots from the end of the warm-up and of the last phase. The
    /// wait for late deliveries that follows is nearly idle, and would lower the means. If `load` ends early, it is measured until then,
    /// and from its start if that is during the warm-up.
    pub async fn around<T>(cluster: Option<&LocalCluster>, phases: &[Phase], load: impl Future<Output = T>) -> (T, Self, Self) {
        let mut before = Self::take(cluster).await;
        let mut after = None;
        let start = Instant::now() + Duration::from_micros(START_DELAY_US);
        let duration: Duration = phases.iter().map(|phase| phase.duration.duration()).sum();
        let measure = async {
            sleep_until(start + Duration::from_micros(warm_up_us(phases))).await;
            before = Self::take(cluster).await;
            sleep_until(start + duration).await;
            after = Some(Self::take(cluster).await);
            pending().await
        };
        let result = tokio::select! {
            result = load => result,
            never = measure => never,
        };
        match after {
            Some(after) => (result, before, after),
            None => (result, before, Self::take(cluster).await),
        }
    }

    /// Without a cluster, the snapshot covers only the machine.
    async fn take(cluster: Option<&LocalCluster>) -> Self {
        let store_us = match cluster {
            // A database without `--cql-processes` reports 0.
            Some(cluster) => cluster.store_cpu_us().await.ok().filter(|us| *us > 0),
            None => None,
        };
        let nodes = cluster.map(LocalCluster::nodes).unwrap_or_default();
        let nodes_us = nodes.iter().filter_map(|node| Some((node.pid(), process::cpu_us(node.pid()).ok()?))).collect();
        Self { taken_at: Instant::now(), nodes_us, store_us, machine: MachineTicks::read() }
    }

    /// Returns the mean use since `before`, in cores. A node that was added in between counts in full, and one that exited is left out.
    pub(crate) fn metrics_since(&self, before: &Self) -> Vec<HeadlineMetric> {
        let elapsed_us = self.taken_at.duration_since(before.taken_at).as_micros().max(1) as f64;
        let metric = |name: &str, used_us: u64| HeadlineMetric::cost(name, used_us as f64 / elapsed_us, "cores");
        let node_us = |(pid, us): (&u32, &u64)| us.saturating_sub(before.nodes_us.get(pid).copied().unwrap_or(0));
        let nodes_us: Vec<u64> = self.nodes_us.iter().map(node_us).collect();
        let mut metrics = Vec::new();
        if let Some(busiest_us) = nodes_us.iter().max() {
            metrics.push(metric("nodes CPU", nodes_us.iter().sum()).with_detail(format!("sum of {} running", nodes_us.len())));
            metrics.push(metric("busiest node CPU", *busiest_us));
        }
        if let Some((now_us, before_us)) = self.store_us.zip(before.store_us) {
            metrics.push(metric("store CPU", now_us.saturating_sub(before_us)));
        }
        if self.machine.total > 0 {
            let busy_us = self.machine.busy.saturating_sub(before.machine.busy) * 1_000_000 / rustix::param::clock_ticks_per_second();
            let detail = format!("{:.0} % of all cores", self.machine_percent_since(before));
            metrics.push(metric("machine CPU", busy_us).with_detail(detail));
        }
        metrics
    }

    /// How busy all the machine's cores were since `before`.
    pub(crate) fn machine_percent_since(&self, before: &Self) -> f64 {
        self.machine.percent_since(&before.machine)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_warm_up_and_the_wait_after_the_last_phase_are_not_measured() {
        let phases = crate::scenario::built_in("user-memory").unwrap().phase;
        let measured_s = async |load_s: u64| {
            let load = tokio::time::sleep(Duration::from_micros(START_DELAY_US) + Duration::from_secs(load_s)); // poll: paused time
            let ((), before, after) = CpuSnapshot::around(None, &phases, load).await;
            (after.taken_at - before.taken_at).as_secs_f64().round()
        };
        assert_eq!(phases.iter().map(|phase| phase.duration.seconds()).collect::<Vec<_>>(), [60.0, 40.0]);
        assert_eq!([measured_s(130).await, measured_s(70).await], [40.0, 10.0]);
    }

    #[test]
    fn an_added_node_counts_in_full_and_a_killed_one_is_left_out() {
        let second = rustix::param::clock_ticks_per_second();
        let before = CpuSnapshot {
            taken_at: Instant::now(),
            nodes_us: HashMap::from([(1, 5_000_000), (2, 9_000_000)]),
            store_us: Some(1_000_000),
            machine: MachineTicks { busy: 0, total: second },
        };
        let after = CpuSnapshot {
            taken_at: before.taken_at + Duration::from_secs(2),
            nodes_us: HashMap::from([(1, 6_000_000), (3, 500_000)]),
            store_us: Some(1_250_000),
            machine: MachineTicks { busy: 3 * second, total: 5 * second },
        };
        let metrics = after.metrics_since(&before);
        let values: Vec<_> = metrics.iter().map(|metric| (metric.name.as_str(), metric.value)).collect();
        assert_eq!(values, [("nodes CPU", 0.75), ("busiest node CPU", 0.5), ("store CPU", 0.125), ("machine CPU", 1.5)]);
        assert_eq!(after.machine_percent_since(&before), 75.0);
    }
}
