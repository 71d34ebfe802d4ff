//! Injects a scenario's faults in time order. Workers cut connections; the coordinator injects node faults.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use super::Options;
use super::clock::RunClock;
use super::nodes::MonitoredNode;
use crate::cluster::LocalCluster;
use crate::report;
use crate::scenario::{Fault, FaultKind, Scenario};

/// A node fault that has not recovered within this time fails the run.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(180);

pub(crate) struct FaultInjector {
    due: VecDeque<(u64, Fault)>,
    node: Option<MonitoredNode>,
    cluster: Option<Arc<LocalCluster>>,
    /// The number of node faults so far, which selects the next node in a cluster.
    node_faults: usize,
    clock: RunClock,
    start_us: u64,
    in_flight: Option<(report::Fault, JoinHandle<Result<u64>>)>,
    records: Vec<report::Fault>,
}

pub enum Step {
    Cut {
        share: f64,
        offline_us: u64,
    },
    /// A node fault has started or has recovered.
    Report(report::Fault),
}

impl FaultInjector {
    pub fn new(scenario: &Scenario, options: &Options, clock: RunClock, start_us: u64) -> Self {
        let occurrences = |fault: &Fault| {
            let at = fault.at.us();
            let every = fault.every.map_or(0, |every| every.us());
            let fault = fault.clone();
            (0..u64::from(fault.times)).map(move |n| (at + n * every, fault.clone()))
        };
        let mut due: Vec<_> = scenario.fault.iter().flat_map(occurrences).collect();
        due.sort_by_key(|(at, _)| *at);
        let node = options.nodes.first().cloned();
        let cluster = options.local_cluster.clone();
        Self { due: due.into(), node, cluster, node_faults: 0, clock, start_us, in_flight: None, records: Vec::new() }
    }

    fn now_s(&self) -> f64 {
        self.clock.now_us().saturating_sub(self.start_us) as f64 / 1e6
    }

    /// Waits for the next step, forever if there is none. Cancel-safe.
    pub async fn next(&mut self) -> Result<Step> {
        if let Some((_, task)) = &mut self.in_flight {
            let end_us =
                tokio::time::timeout(RECOVERY_TIMEOUT, task).await.context("no recovery from the fault within three minutes")???;
            let (mut fault, _) = self.in_flight.take().context("the fault was still in progress")?;
            fault.until_s = Some(end_us.saturating_sub(self.start_us) as f64 / 1e6);
            self.records.push(fault.clone());
            return Ok(Step::Report(fault));
        }
        let Some((at_us, _)) = self.due.front() else { return std::future::pending().await };
        sleep_until(Instant::from_std(self.clock.at(self.start_us + at_us))).await;
        let Some((_, fault)) = self.due.pop_front() else { return std::future::pending().await };
        let mut record = report::Fault { name: fault.kind.text().to_owned(), at_s: self.now_s(), until_s: None, detail: String::new() };
        if fault.kind == FaultKind::Cut {
            let outage = if fault.duration.us() > 0 { format!("offline for {}", fault.duration) } else { "immediate reconnect".to_owned() };
            record.detail = format!("{:.0} % of the connections, {outage}", fault.share * 100.0);
            self.records.push(record);
            return Ok(Step::Cut { share: fault.share, offline_us: fault.duration.us() });
        }
        let clock = self.clock;
        let duration = fault.duration.duration();
        let node_faults = self.node_faults;
        self.node_faults += 1;
        record.detail = if fault.duration.us() > 0 { format!("offline for {}", fault.duration) } else { String::new() };
        let cluster = self.cluster.clone();
        let node = self.node.clone();
        let task = tokio::spawn(async move {
            match cluster {
                Some(cluster) => cluster.inject(&fault, node_faults).await?,
                None => {
                    let node = node.context("no node to inject the fault into")?;
                    node.inject_fault(fault.kind, duration).await?;
                }
            }
            anyhow::Ok(clock.now_us())
        });
        self.in_flight = Some((record.clone(), task));
        Ok(Step::Report(record))
    }

    /// Waits for the fault in flight and returns all faults that were injected.
    pub async fn finish(mut self) -> Result<Vec<report::Fault>> {
        if self.in_flight.is_some() {
            self.next().await?;
        }
        Ok(self.records)
    }
}
