//! Pure. Computes each subcommand's headline results from a report.

use super::screen::counted;
use super::{HeadlineMetric, Latency, Moment, RunReport};
use crate::measure::Samples;

fn from_intended<'a>(report: &'a RunReport, action: &str) -> Option<&'a Latency> {
    report.action(action)?.from_intended.as_ref()
}

/// Returns the time until all connections had resumed, and the extra node CPU time per reconnect.
pub(crate) fn storm(report: &RunReport) -> Vec<HeadlineMetric> {
    let Some(resume) = from_intended(report, "resume") else { return Vec::new() };
    let resumed = resume.count;
    let detail = format!("{resumed} connections resumed; median {:.2} s", resume.p50_us as f64 / 1e6);
    let mut results = vec![HeadlineMetric::cost("until the last was back", resume.max_us as f64 / 1e6, "s").with_detail(detail)];
    let Some(at_s) = report.faults.first().map(|fault| fault.at_s) else { return results };
    if let Some(cpu_us) = extra_cpu_us(&report.timeline, at_s, at_s + resume.max_us as f64 / 1e6 + 1.0) {
        let detail = "node CPU time above its earlier mean".to_owned();
        results.push(HeadlineMetric::cost("each reconnect", cpu_us / resumed.max(1) as f64, "CPU µs").with_detail(detail));
    }
    results
}

/// Returns the nodes' CPU time between `from_s` and `to_s`, minus their earlier mean over the same duration.
fn extra_cpu_us(timeline: &[Moment], from_s: f64, to_s: f64) -> Option<f64> {
    let used = |moment: &Moment| moment.nodes.iter().map(|node| node.cpu_percent * 10_000.0).sum::<f64>();
    // A sample covers the second that ends at `at_s`.
    let before: Samples = timeline.iter().filter(|it| it.at_s > 1.0 && it.at_s <= from_s).map(used).collect();
    let during: Vec<_> = timeline.iter().filter(|it| it.at_s > from_s && it.at_s - 1.0 < to_s).map(used).collect();
    if before.is_empty() || during.is_empty() || timeline.iter().all(|it| it.nodes.is_empty()) {
        return None;
    }
    Some((during.iter().sum::<f64>() - before.mean() * during.len() as f64).max(0.0))
}

/// Returns private memory per idle user: the nodes' growth from before the first connection to the end of the first phase.
pub(crate) fn user_memory(report: &RunReport) -> Vec<HeadlineMetric> {
    let before: u64 = report.server.nodes.iter().map(|node| node.memory_bytes_before).sum();
    let idle_until_s = report.phases.first().map_or(0.0, |phase| phase.to_s);
    let Some(idle) = report.timeline.iter().rfind(|moment| moment.at_s <= idle_until_s && !moment.nodes.is_empty()) else {
        return Vec::new();
    };
    let after = idle.nodes.iter().map(|node| node.memory_bytes).sum::<u64>();
    let users = idle.connections.max(1);
    let mebibytes = |bytes: u64| bytes as f64 / 1_048_576.0;
    let nodes = counted(report.server.nodes.len(), "node");
    let detail = format!(
        "user-space memory for {users} idle connections: {nodes} used {:.1} MiB before and {:.1} MiB after",
        mebibytes(before),
        mebibytes(after)
    );
    vec![HeadlineMetric::cost("idle user", after.saturating_sub(before) as f64 / users as f64, "bytes").with_detail(detail)]
}

/// Returns the share of expected deliveries that arrived, and the replay latency after a disconnect.
pub fn jitter(report: &RunReport) -> Vec<HeadlineMetric> {
    let integrity = &report.integrity;
    let share = integrity.delivered as f64 * 100.0 / integrity.due.max(1) as f64;
    let mut results =
        vec![HeadlineMetric::gain("delivered", share, "%").with_detail(format!("{} of {}", integrity.delivered, integrity.due))];
    if let (Some(replay), Some(resume)) = (from_intended(report, "replay"), from_intended(report, "resume")) {
        let detail = format!(
            "from the intended time, for {} messages missed in {} disconnects; catch-up after a disconnect: p99 {:.2} s",
            replay.count,
            resume.count,
            resume.p99_us as f64 / 1e6
        );
        results.push(HeadlineMetric::cost("replay p99", replay.p99_us as f64 / 1e6, "s").with_detail(detail));
    }
    results
}

/// Returns the longest recovery time for each kind of fault.
pub(crate) fn chaos(report: &RunReport) -> Vec<HeadlineMetric> {
    let mut names: Vec<_> = report.faults.iter().map(|fault| fault.name.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    let recovery_times = names.into_iter().filter_map(|name| {
        let times = report.faults.iter().filter(|fault| fault.name == name);
        let times: Vec<_> = times.filter_map(|fault| Some(fault.until_s? - fault.at_s)).collect();
        let longest = times.iter().copied().reduce(f64::max)?;
        Some(
            HeadlineMetric::cost(format!("{name}, until ready again"), longest, "s").with_detail(format!("the longest of {}", times.len())),
        )
    });
    recovery_times.collect()
}

/// Returns memory growth per hour, and the delivery p99 of the run's last tenth divided by that of its second tenth.
pub(crate) fn soak(report: &RunReport) -> Vec<HeadlineMetric> {
    let timeline = &report.timeline;
    let tenth = timeline.len() / 10;
    if tenth == 0 {
        return Vec::new();
    }
    let mean = |samples: &[Moment], value_of: &dyn Fn(&Moment) -> f64| Samples::from_iter(samples.iter().map(value_of)).mean();
    // The first tenth is still warming up.
    let early = &timeline[tenth..2 * tenth];
    let late = &timeline[timeline.len() - tenth..];
    let hours = (late[0].at_s - early[0].at_s) / 3600.0;
    let mut results = Vec::new();
    if hours > 0.0 && timeline.iter().any(|it| !it.nodes.is_empty()) {
        let memory = |moment: &Moment| moment.nodes.iter().map(|node| node.memory_bytes as f64).sum::<f64>() / 1_048_576.0;
        let first = mean(early, &memory);
        let last = mean(late, &memory);
        let detail = format!("{first:.1} MiB in the second tenth of the run, {last:.1} MiB in the last");
        results.push(HeadlineMetric::cost("memory of the nodes", (last - first) / hours, "MiB/hour").with_detail(detail));
    }
    let p99 = |moment: &Moment| moment.actions.get("deliver").map_or(0.0, |stats| stats.p99_us as f64 / 1000.0);
    let first = mean(early, &p99);
    let last = mean(late, &p99);
    if first > 0.0 {
        let detail = format!("{first:.2} ms early in the run, {last:.2} ms at the end");
        results.push(HeadlineMetric::cost("delivery p99, last tenth over second", last / first, "×").with_detail(detail));
    }
    results
}

/// Returns the delivery rate of the highest step that met every threshold.
pub fn capacity(report: &RunReport, loads: &[f64], last_passed: Option<usize>, reason: &str) -> Vec<HeadlineMetric> {
    let Some(index) = last_passed else {
        return vec![HeadlineMetric::gain("capacity", 0.0, "deliveries/s").with_detail(format!("the first step already failed: {reason}"))];
    };
    let phase = &report.phases[index];
    let per_second = |name: &str| phase.actions.iter().find(|action| action.name == name).map_or(0.0, |action| action.per_second);
    let users = report.integrity.receivers;
    let detail = format!("{:.0} posts/s by {users} users at load {}; then {reason}", per_second("post"), loads[index]);
    vec![HeadlineMetric::gain("capacity", per_second("deliver"), "deliveries/s").with_detail(detail)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{Node, NodeMoment, Phase};

    fn timeline_of(cpu: &[f64]) -> Vec<Moment> {
        let sample = |(index, cpu): (usize, &f64)| Moment {
            at_s: index as f64 + 1.0,
            nodes: vec![NodeMoment { cpu_percent: *cpu, memory_bytes: 0 }],
            ..Moment::default()
        };
        cpu.iter().enumerate().map(sample).collect()
    }

    #[test]
    fn storm_cost_is_cpu_time_above_the_earlier_mean() {
        // Seconds 2 to 4 are at 10 %; the storm at 4.0 s takes all of the fifth second and half of the sixth.
        let timeline = timeline_of(&[90.0, 10.0, 10.0, 10.0, 100.0, 60.0, 10.0]);
        let extra = extra_cpu_us(&timeline, 4.0, 5.5).unwrap();
        assert!((extra - 1_400_000.0).abs() < 1.0, "{extra}");
    }

    #[test]
    fn idle_user_memory_is_the_growth_at_the_end_of_the_idle_phase() {
        let moment = |at_s: f64, memory_bytes| Moment {
            at_s,
            connections: 1000,
            nodes: vec![NodeMoment { cpu_percent: 0.0, memory_bytes }; 2],
            ..Moment::default()
        };
        let node = Node { memory_bytes_before: 1_000_000, ..Node::default() };
        let mut report =
            RunReport { timeline: vec![moment(1.0, 9_000_000), moment(2.0, 1_250_000), moment(3.0, 7_000_000)], ..RunReport::default() };
        report.server.nodes = vec![node.clone(), node];
        report.phases = vec![Phase { to_s: 2.0, ..Phase::default() }];
        assert_eq!(user_memory(&report)[0].value, 500.0);
    }

    #[test]
    fn cpu_cost_is_unknown_without_monitored_nodes() {
        let timeline = vec![Moment { at_s: 2.0, ..Moment::default() }, Moment { at_s: 5.0, ..Moment::default() }];
        assert_eq!(extra_cpu_us(&timeline, 3.0, 5.0), None);
    }
}
