//! Pure. The results of the stages of `user-memory --failover`. A later failure adds to them and never replaces them.

use std::time::Duration;

use crate::report::{HeadlineMetric, Integrity, RunReport, Verdict, judge, slow_time};
use crate::run::DisplacedUsers;

#[derive(Default)]
pub struct Results {
    metrics: Vec<HeadlineMetric>,
    has_stage: bool,
    /// The first report with the worst result, of all stages and batches.
    worst: Option<RunReport>,
    failures: Vec<String>,
}

impl Results {
    pub fn fail(&mut self, reason: String) {
        if !self.failures.contains(&reason) {
            self.failures.push(reason);
        }
    }

    pub(crate) fn add_metric(&mut self, metric: HeadlineMetric) {
        self.metrics.push(metric);
    }

    /// Adds the reports of a stage's batches, its use of resources and its own figures, and returns a description. The figures that every
    /// stage has are named after it from the second stage on, such as `delivery p99 (kill)`.
    pub(crate) fn add_stage(
        &mut self,
        stage: &str,
        reports: Vec<RunReport>,
        usage: Vec<HeadlineMetric>,
        own: Vec<HeadlineMetric>,
        detail: String,
    ) -> String {
        let sum = |count: fn(&Integrity) -> u64| reports.iter().map(|report| count(&report.integrity)).sum::<u64>();
        let acked = sum(|it| it.acked);
        let asked = sum(|it| it.submitted);
        let delivered = sum(|it| it.delivered);
        let due = sum(|it| it.due);
        let totals = format!(
            "{acked} of {asked} posts acknowledged and {delivered} of {due} deliveries so far; {} histories audited",
            sum(|it| it.rooms_audited)
        );
        let violations = sum(|it| it.lost + it.duplicated + it.reordered + it.unauthorised + it.wrong);
        let mut metrics = vec![
            HeadlineMetric::gain("verified", sum(|it| it.receivers) as f64, "connections").with_detail(detail),
            HeadlineMetric::cost("integrity", violations as f64, "violations").with_detail(totals),
        ];
        for (action, name, counted) in [("deliver", "delivery p99", "deliveries"), ("resume", "reconnect p99", "reconnects")] {
            let latencies = RunReport::merged_latencies(&reports, action);
            if !latencies.is_empty() {
                let detail = format!("{} {counted} during the {stage}, p50 {:.1} ms", latencies.count(), latencies.ms(0.5));
                metrics.push(HeadlineMetric::cost(name, latencies.ms(0.99), "ms").with_detail(detail));
            }
        }
        let rate = |action: &str| reports.iter().filter_map(|report| report.action(action)).fold(0.0, |sum, it| sum + it.per_second);
        metrics.push(HeadlineMetric::gain("posts", rate("post"), "per second"));
        metrics.push(HeadlineMetric::gain("deliveries", rate("deliver"), "per second"));
        metrics.push(HeadlineMetric::cost("reconnects", rate("resume"), "per second"));
        let note = slow_time::note(&usage);
        metrics.extend(usage);
        metrics.extend(cpu_per_delivery(&metrics));
        if std::mem::replace(&mut self.has_stage, true) {
            metrics.iter_mut().for_each(|metric| metric.name = format!("{} ({stage})", metric.name));
        }
        metrics.extend(own);
        for reason in reports.iter().filter_map(|report| report.integrity.unfinished.as_ref()) {
            self.fail(format!("{stage}: {reason}"));
        }
        self.worst = self.worst.take().into_iter().chain(reports).rev().max_by_key(|report| report.exit_code);
        let mut lines = vec![format!("after the {stage}:")];
        lines.extend(HeadlineMetric::table(&metrics).to_string().lines().map(str::to_owned));
        lines.extend(note);
        let violations = self.worst.iter().flat_map(|report| &report.integrity.violations).take(3);
        lines.extend(violations.map(|violation| format!("VIOLATION: {}", violation.description)));
        lines.extend(self.failures.iter().map(|reason| format!("FAILED: {reason}")));
        self.metrics.extend(metrics);
        lines.join("\n  ")
    }

    /// Fails if no batch has been verified.
    pub fn report(&self) -> anyhow::Result<RunReport> {
        let failures = self.failures.join("; ");
        let Some(worst) = self.worst.clone() else { anyhow::bail!(failures) };
        let mut report = RunReport { metrics: self.metrics.clone(), ..worst };
        if !failures.is_empty() {
            report.integrity.unfinished = Some(failures);
            report.verdict = Verdict::Red;
            report.exit_code = judge::RED;
        }
        Ok(report)
    }
}

/// `None` without deliveries.
fn cpu_per_delivery(metrics: &[HeadlineMetric]) -> Option<HeadlineMetric> {
    let value = |name: &str| metrics.iter().find(|metric| metric.name == name).map(|metric| metric.value);
    let cores = value("nodes CPU")? + value("store CPU")?;
    let per_second = value("deliveries").filter(|rate| *rate > 0.0)?;
    Some(HeadlineMetric::cost("CPU per delivery", cores * 1e6 / per_second, "µs").with_detail("of the nodes and the store"))
}

/// The time from the kill until the last of the killed node's clients was connected again. It is a lower bound if some are still offline,
/// and `None` if the node had no clients. Both times are Unix time.
pub(crate) fn clients_back(users: DisplacedUsers, killed_us: u64, now_us: u64) -> Option<HeadlineMetric> {
    let total = users.back + users.offline;
    let until_us = if users.offline == 0 { users.last_back_us } else { now_us };
    let bound = if users.offline == 0 { "" } else { "at least: only " };
    let detail = format!("{bound}{} of the killed node's {total} clients reconnected", users.back);
    (total > 0).then(|| HeadlineMetric::cost("clients back", until_us.saturating_sub(killed_us) as f64 / 1e6, "s").with_detail(detail))
}

/// The nodes' share of the CPU time that they could have used: `limit_cores` together or, without a limit, what the other processes leave
/// of `machine_cores`. `usage` has the figures of a `CpuSnapshot`.
pub(crate) fn nodes_busy(usage: &[HeadlineMetric], limit_cores: Option<f64>, machine_cores: f64) -> Option<HeadlineMetric> {
    let cores = |name: &str| usage.iter().find(|metric| metric.name == name).map(|metric| metric.value);
    let used = cores("nodes CPU")?;
    let (available, source) = match limit_cores {
        Some(limit) => (limit, "--node-cpu allows"),
        None => (used + (machine_cores - cores("machine CPU")?).max(0.0), "other processes leave"),
    };
    Some(
        HeadlineMetric::cost("nodes busy", used * 100.0 / available.max(f64::EPSILON), "%")
            .with_detail(format!("of the {available:.2} cores that {source}")),
    )
}

/// `empty_bytes` is what the nodes used before they had any account.
pub(crate) fn memory_metrics(bytes: u64, empty_bytes: u64, users: u64) -> [HeadlineMetric; 2] {
    let growth = format!("{} without the memory of the empty nodes", bytes.saturating_sub(empty_bytes) / users.max(1));
    [
        HeadlineMetric::cost("nodes memory", (bytes >> 20) as f64, "MiB").with_detail("resident, without mapped files"),
        HeadlineMetric::cost("memory per user", (bytes / users.max(1)) as f64, "bytes").with_detail(growth),
    ]
}

/// `nodes` counts the running ones, including the new one, which was started `age` ago.
pub(crate) fn new_node_metrics(connections: f64, users: u64, nodes: usize, age: Duration) -> [HeadlineMetric; 2] {
    let even = users as f64 / nodes as f64;
    let detail = format!("of an even {even:.0} connections, {} s after its start", age.as_secs());
    [
        HeadlineMetric::gain("new node", connections, "connections").with_detail("at the end of the join"),
        HeadlineMetric::gain("new node's share", connections * 100.0 / even, "%").with_detail(detail),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::Latencies;
    use crate::report::Action;

    fn batch(us: u64) -> RunReport {
        let mut latencies = Latencies::default();
        latencies.record(us);
        let actions = vec![Action { name: "deliver".to_owned(), from_intended: latencies.summary(), per_second: 1.5, ..Action::default() }];
        RunReport { actions, integrity: Integrity { receivers: 5, ..Integrity::default() }, ..RunReport::default() }
    }

    #[test]
    fn a_failed_stage_keeps_the_earlier_results_and_fails_the_run() {
        let mut results = Results::default();
        let usage = |cores| vec![HeadlineMetric::cost("store CPU", cores, "cores")];
        results.add_metric(HeadlineMetric::cost("set-up", 60.0, "s"));
        results.add_stage("hold", vec![batch(1_000), batch(2_000)], usage(0.5), Vec::new(), String::new());
        assert_eq!(results.report().unwrap().exit_code, judge::GREEN);
        results.fail("kill: a worker exited".to_owned());
        assert!(results.add_stage("kill", Vec::new(), usage(0.25), Vec::new(), String::new()).ends_with("FAILED: kill: a worker exited"));
        let report = results.report().unwrap();
        let value = |name: &str| report.metrics.iter().find(|metric| metric.name == name).unwrap().value;
        assert_eq!(["verified", "delivery p99", "verified (kill)"].map(value), [10.0, 2.0, 0.0]);
        assert_eq!(["set-up", "deliveries", "store CPU", "store CPU (kill)"].map(value), [60.0, 3.0, 0.5, 0.25]);
        assert_eq!(report.exit_code, judge::RED);
    }

    #[test]
    fn a_delivery_costs_the_cpu_time_of_the_nodes_and_the_store() {
        let usage = [HeadlineMetric::cost("nodes CPU", 3.0, "cores"), HeadlineMetric::cost("store CPU", 1.0, "cores")];
        let cost_us = |rate: f64| {
            let deliveries = HeadlineMetric::gain("deliveries", rate, "per second");
            cpu_per_delivery(&[&usage[..], &[deliveries]].concat()).map(|metric| metric.value)
        };
        assert_eq!([50_000.0, 0.0].map(cost_us), [Some(80.0), None]);
    }

    #[test]
    fn reconnects_are_reported_apart_from_deliveries() {
        let mut reconnected = batch(3_000);
        reconnected.actions[0].name = "resume".to_owned();
        let text = Results::default().add_stage("hold", vec![batch(1_000), reconnected], Vec::new(), Vec::new(), String::new());
        assert!(text.contains("1 deliveries during the hold") && text.contains("1 reconnects during the hold"), "{text}");
    }

    #[test]
    fn clients_are_back_only_when_none_is_offline() {
        let seconds = |offline, back| {
            clients_back(DisplacedUsers { offline, back, last_back_us: 4_000_000 }, 1_000_000, 9_000_000).map(|metric| metric.value)
        };
        assert_eq!([seconds(0, 5), seconds(1, 4), seconds(0, 0)], [Some(3.0), Some(8.0), None]);
    }

    #[test]
    fn shares_are_relative_to_what_the_nodes_could_have() {
        let usage = [HeadlineMetric::cost("nodes CPU", 3.0, "cores"), HeadlineMetric::cost("machine CPU", 8.0, "cores")];
        assert_eq!([Some(4.0), None].map(|limit| nodes_busy(&usage, limit, 10.0).unwrap().value), [75.0, 60.0]);
        assert_eq!(new_node_metrics(40.0, 200, 4, Duration::ZERO)[1].value, 80.0);
        let [_, per_user] = memory_metrics(12_000, 2_000, 10);
        assert!(per_user.value == 1_200.0 && per_user.detail.starts_with("1000 "), "{per_user:?}");
    }

    #[test]
    fn a_failure_before_any_verification_is_an_error() {
        let mut results = Results::default();
        results.fail("interrupted".to_owned());
        assert_eq!(results.report().unwrap_err().to_string(), "interrupted");
    }
}
