//! Runs a scenario on a new cluster while a script changes the cluster and measures intervals of the run.

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::nginx::Nginx;
use super::{NODES, Options};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::deployment::Deployment;
use crate::measure::Tally;
use crate::process::{Metrics, Process};
use crate::report::{Moment, Verdict, screen};
use crate::run::{self, Connected, MonitoredNode, RunEvent};
use crate::scenario::Scenario;
use crate::view::View;

const PEER_MESSAGES: &str = "hubbub_cluster_link_words_total{lane=\"chat\"}";
/// How often the counters of a stopping node are read. What it does after the last reading is not counted.
const STOPPING_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A busy node responds slowly.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    peer_messages: f64,
    store_reads: f64,
}

impl std::ops::AddAssign for Counters {
    fn add_assign(&mut self, other: Self) {
        self.peer_messages += other.peer_messages;
        self.store_reads += other.store_reads;
    }
}

/// What the clients and the cluster did between two calls of `Trial::take_interval`.
#[derive(Debug, Default)]
pub struct Interval {
    pub seconds: f64,
    pub tally: Tally,
    pub peer_messages: f64,
    pub store_reads: f64,
}

pub struct Trial<'a> {
    pub options: &'a Options,
    pub folder: &'a Path,
    pub cluster: LocalCluster,
    /// The workers' statistics since the current interval began.
    pub tally: Mutex<Tally>,
    view: &'a View,
    last_second: watch::Sender<Moment>,
    /// The final counters of the processes that have exited.
    exited: Mutex<Counters>,
    interval_start: Mutex<(Instant, Counters)>,
}

impl<'a> Trial<'a> {
    pub async fn start(options: &'a Options, view: &'a View, folder: &'a Path) -> Result<Self> {
        eprintln!("starting {NODES} nodes");
        let spec = ClusterSpec { database: options.database.clone(), ..ClusterSpec::new(NODES, &options.keys()) };
        let started = LocalCluster::start(&options.server, folder, spec).await;
        Ok(Self {
            options,
            folder,
            cluster: started.with_context(|| format!("cannot start a cluster with {}", options.server.display()))?,
            tally: Mutex::default(),
            view,
            last_second: watch::Sender::new(Moment::default()),
            exited: Mutex::default(),
            interval_start: Mutex::new((Instant::now(), Counters::default())),
        })
    }

    /// Applies the scenario's load through `proxy` until `script` ends, then verifies the run.
    pub async fn run<T>(&self, scenario: &Scenario, proxy: &Nginx, script: impl Future<Output = Result<T>>) -> Result<T> {
        let view = self.view;
        let tally = &self.tally;
        let last_second = &self.last_second;
        let on_event = |event: RunEvent| {
            if let RunEvent::Second(second) = &event {
                tally.lock().merge(&second.1);
                last_second.send_replace(second.0.clone());
            }
            // The script decides how long the run lasts.
            if !matches!(event, RunEvent::Started { .. }) {
                view.on_event(event);
            }
        };
        let addresses = self.cluster.addresses().await?;
        let first = addresses[0];
        let mut options = run::Options { addresses, nodes: self.cluster.nodes(), ..run::Options::new("elasticity", first) };
        let mut prepared = run::prepare(scenario, &options, &Deployment::new(scenario, None, true), &on_event).await?;
        prepared.renew_old_tokens(&options, &on_event).await?;
        prepared.settings.show = Some(true);
        // A run fails when a node that it monitors exits.
        options.nodes.clear();
        options.history = Some(self.folder.join("history"));
        options.addresses = vec![proxy.address];
        prepared.target_config.nodes = vec![proxy.address];
        prepared.target_config.trust = Some(proxy.trust.clone());
        let connected = Connected::new(scenario, &options, prepared, run::unix_us(), &on_event).await?;
        let script = async { script.await.inspect(|_| options.stop.request()) };
        let (loaded, output) = tokio::try_join!(connected.load(), script)?;
        let report = loaded.verify().await?;
        ensure!(report.verdict == Verdict::Green, "the run failed its integrity checks:\n{}", screen::screen(&report));
        let integrity = &report.integrity;
        eprintln!("verified {} posts and {} deliveries", integrity.acked, integrity.delivered);
        Ok(output)
    }

    /// Waits until the workers have reported `count` more seconds, and returns the last of them.
    pub(crate) async fn wait_seconds(&self, count: u64) -> Result<Moment> {
        let until_s = self.last_second.borrow().at_s + count as f64;
        let mut seconds = self.last_second.subscribe();
        let moment = seconds.wait_for(|moment| moment.at_s >= until_s).await?.clone();
        Ok(moment)
    }

    /// Ends the current interval and starts the next.
    pub(crate) async fn take_interval(&self) -> Result<Interval> {
        let tally = self.tally.lock().take();
        let mut total = *self.exited.lock();
        for admin in self.admin_addresses().await? {
            total += self.counters(admin).await?;
        }
        if !self.options.database.is_configured() {
            total.store_reads += self.cluster.store_metric("hubbub_store_reads_total").await?.iter().map(|(_, reads)| reads).sum::<f64>();
        }
        let (started, before) = std::mem::replace(&mut *self.interval_start.lock(), (Instant::now(), total));
        Ok(Interval {
            seconds: started.elapsed().as_secs_f64(),
            tally,
            peer_messages: total.peer_messages - before.peer_messages,
            store_reads: total.store_reads - before.store_reads,
        })
    }

    /// Runs `stop`, which must end the process of `node`, and keeps that process's counters.
    pub(crate) async fn stop_node(&self, node: &MonitoredNode, stop: impl Future<Output = Result<()>>) -> Result<()> {
        let admin = node.process().await?.admin_address();
        let mut last = self.counters(admin).await?;
        let poll = async {
            loop {
                tokio::time::sleep(STOPPING_POLL_INTERVAL).await;
                // An exiting node may send a truncated response.
                let Ok(now) = self.counters(admin).await else { continue };
                last.peer_messages = last.peer_messages.max(now.peer_messages);
                last.store_reads = last.store_reads.max(now.store_reads);
            }
        };
        tokio::select! {
            stopped = stop => stopped?,
            () = poll => {}
        }
        *self.exited.lock() += last;
        Ok(())
    }

    /// Returns the number of WebSockets on each node.
    pub async fn connections(&self) -> Result<Vec<u64>> {
        let mut counts = Vec::new();
        for admin in self.admin_addresses().await? {
            counts.push(Metrics::fetch(admin, SCRAPE_TIMEOUT).await?.sum("hubbub_edge_connections") as u64);
        }
        Ok(counts)
    }

    async fn admin_addresses(&self) -> Result<Vec<SocketAddr>> {
        MonitoredNode::read_each(&self.cluster.nodes(), Process::admin_address).await
    }

    /// A node counts its reads only on a database. A store process counts its own.
    async fn counters(&self, admin: SocketAddr) -> Result<Counters> {
        let metrics = Metrics::fetch(admin, SCRAPE_TIMEOUT).await?;
        let reads = metrics.series("hubbub_store_statements_total").filter(|(labels, _)| labels.contains("read"));
        let store_reads: f64 = if self.options.database.is_configured() { reads.map(|(_, reads)| reads).sum() } else { 0.0 };
        Ok(Counters { peer_messages: metrics.sum(PEER_MESSAGES), store_reads })
    }
}
