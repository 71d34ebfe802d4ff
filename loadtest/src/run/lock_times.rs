//! Prints the share of each started node's CPU time that it spent under node-wide locks during the load.

use std::collections::BTreeMap;

use super::nodes::MonitoredNode;
use crate::process::Process;

/// Started nodes inherit this variable. Without it they are not scraped, which would add to their CPU time.
const SWITCH: &str = "HUBBUB_TRACE_LOCK_TIMES";
const METRIC: &str = "hubbub_lock_held_nanoseconds_total";
const SITES_MAX: usize = 5;

pub(crate) struct LockTimes<'a>(Vec<(&'a MonitoredNode, Sample)>);

pub(crate) struct Sample {
    pid: u32,
    cpu_us: u64,
    held_ns: BTreeMap<String, f64>,
}

impl<'a> LockTimes<'a> {
    pub async fn start(nodes: &'a [MonitoredNode]) -> Self {
        let mut samples = Vec::new();
        for node in nodes.iter().filter(|_| is_enabled()) {
            if let Ok(process) = node.process().await {
                samples.extend(Sample::take(&process).await.map(|sample| (node, sample)));
            }
        }
        Self(samples)
    }

    pub async fn print(self) {
        for (node, before) in self.0 {
            if let Ok(process) = node.process().await {
                before.print_share(&process).await;
            }
        }
    }
}

fn is_enabled() -> bool {
    std::env::var(SWITCH).is_ok_and(|value| value == "true")
}

impl Sample {
    /// Prints the share since this sample, unless the node has stopped or restarted.
    pub(crate) async fn print_share(&self, process: &Process) {
        if let Some(after) = Self::take(process).await.filter(|after| after.pid == self.pid) {
            eprintln!("{}", after.describe_since(self));
        }
    }

    /// `None` unless lock times are measured and the node responds.
    pub(crate) async fn take(process: &Process) -> Option<Self> {
        if !is_enabled() {
            return None;
        }
        let by_labels = process.metric_by_labels(METRIC).await.ok()?;
        let held_ns = by_labels.into_iter().map(|(labels, ns)| (labels.split('"').nth(1).unwrap_or_default().to_owned(), ns)).collect();
        Some(Self { pid: process.pid(), cpu_us: process.cpu_us().ok()?, held_ns })
    }

    fn describe_since(&self, before: &Self) -> String {
        if self.held_ns.is_empty() {
            return format!("process {} reports no lock times; it needs Hubbub 0.4.0 or later", self.pid);
        }
        let cpu_us = self.cpu_us.saturating_sub(before.cpu_us).max(1);
        let percent = |site: &str, ns: f64| (ns - before.held_ns.get(site).copied().unwrap_or(0.0)) / 10.0 / cpu_us as f64;
        let mut sites: Vec<(&str, f64)> = self.held_ns.iter().map(|(site, ns)| (site.as_str(), percent(site, *ns))).collect();
        sites.sort_by(|one, other| other.1.total_cmp(&one.1));
        let total: f64 = sites.iter().map(|(_, share)| share).sum();
        let mut lines = vec![format!("under node-wide locks: {total:.2} % of {} ms of CPU time (process {})", cpu_us / 1000, self.pid)];
        lines.extend(sites.iter().take(SITES_MAX).map(|(site, share)| format!("{share:>7.2} %  {site}")));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_cover_only_the_interval_and_list_the_largest_site_first() {
        let before = Sample { pid: 7, cpu_us: 500_000, held_ns: [("a.rs".to_owned(), 90e6)].into() };
        let after = Sample { pid: 7, cpu_us: 1_500_000, held_ns: [("a.rs".to_owned(), 95e6), ("b.rs".to_owned(), 10e6)].into() };
        let expected = "under node-wide locks: 1.50 % of 1000 ms of CPU time (process 7)\n   1.00 %  b.rs\n   0.50 %  a.rs";
        assert_eq!(after.describe_since(&before), expected);
    }
}
