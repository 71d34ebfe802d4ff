//! Starts the servers of the overload scenario, connects their members, and watches their background work.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde::Serialize;
use tempfile::TempDir;

use super::Options;
use super::collections::CollectionRate;
use super::generator::Generator;
use crate::peers::usage::{Snapshot, process_resident_bytes};
use crate::peers::{Layout, RunningServer, Server, Setup, centrifugo, hubbub};
use crate::process::{self, Metrics, Process};
use crate::run::MonitoredNode;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// An idle server is below all of these.
const IDLE_CORES: f64 = 0.25;
const IDLE_TAIL_BYTES: f64 = 65_536.0;
const IDLE_FEED_LAG_S: f64 = 1.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Side {
    /// Hubbub with `search.index = false`
    NoIndex,
    /// Hubbub with its search index
    Default,
    /// The binary of --baseline, with `search.index = false`
    Baseline,
    /// History in memory on one node, and in a Redis that syncs every write on several
    Centrifugo,
}

/// The work that a step left behind. It is all zero for Centrifugo.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Background {
    /// The highest lag of any feed, such as the search index.
    pub feed_lag_s: f64,
    /// The time until projections and feeds had caught up and the server was idle.
    pub catch_up_s: f64,
    /// The CPU time until then.
    pub cpu_s: f64,
}

pub(super) struct Target {
    pub name: String,
    pub layout: Layout,
    pub generator: Generator,
    pub server: Server,
    /// Stays empty for Hubbub.
    pub collection_rate: CollectionRate,
    /// Includes the store process or Redis.
    pids: Vec<u32>,
    /// Empty for Centrifugo.
    admin_addresses: Vec<SocketAddr>,
    // Declared last, so that it is removed after the server has stopped.
    _folder: TempDir,
}

impl Target {
    /// Hubbub's queues keep their default sizes. Members are spread evenly over the nodes.
    pub fn start(options: &Options, side: Side, nodes: usize, layout: Layout, processors: usize) -> Result<Self> {
        let program = options.program(side)?;
        let folder = tempfile::tempdir()?;
        let overrides = if side == Side::Baseline { &[] } else { options.set.as_slice() };
        let setup = Setup { nodes, overrides, ..Setup::new(program, folder.path(), processors, layout, false) };
        let mut keys = process::quiet_keys();
        keys.push(("limits", "heartbeat_ms", "600000".to_owned()));
        keys.push(("search", "index", (side == Side::Default).to_string()));
        let started = Instant::now();
        let RunningServer { server, adapter } = match side {
            Side::Centrifugo if nodes == 1 => centrifugo::launch(&setup),
            Side::Centrifugo => centrifugo::launch_with_redis(&setup),
            _ => hubbub::launch_with(&setup, keys),
        }?;
        let name = match side {
            Side::NoIndex => "hubbub without index".to_owned(),
            Side::Default => "hubbub".to_owned(),
            Side::Baseline => "baseline without index".to_owned(),
            Side::Centrifugo => format!("centrifugo {}", server.version()),
        };
        let admin_addresses = match &server {
            Server::Hubbub(node) => vec![node.admin_address()],
            Server::HubbubCluster { cluster, .. } => {
                process::runtime()?.block_on(MonitoredNode::read_each(&cluster.nodes(), Process::admin_address))?
            }
            Server::Peer { .. } => Vec::new(),
        };
        let generator = Generator::connect(adapter, layout).with_context(|| server.log_tail())?;
        let pids = server.pids()?;
        eprintln!("{name}: ready after {:.0} s, pids {pids:?}, admin ports {admin_addresses:?}", started.elapsed().as_secs_f64());
        Ok(Self { name, layout, generator, server, collection_rate: CollectionRate::default(), pids, admin_addresses, _folder: folder })
    }

    pub fn resident_bytes(&self) -> u64 {
        self.pids.iter().copied().map(process_resident_bytes).sum()
    }

    pub fn snapshot(&self) -> Result<Snapshot> {
        Snapshot::take(&self.server)
    }

    /// Waits until the nodes have no background work left, or for [`IDLE_TIMEOUT`].
    pub fn wait_until_idle(&self) -> Result<Background> {
        let mut background = Background::default();
        if self.admin_addresses.is_empty() {
            return Ok(background);
        }
        let runtime = process::runtime()?;
        let started = Instant::now();
        while started.elapsed() < IDLE_TIMEOUT {
            let (tail_bytes, feed_lag_s) = runtime.block_on(self.backlog())?;
            background.feed_lag_s = background.feed_lag_s.max(feed_lag_s);
            // The interval excludes the cost of serving the metrics.
            let before = self.snapshot()?;
            std::thread::sleep(POLL_INTERVAL);
            let cpu_s = self.snapshot()?.since(&before).cpu_us as f64 / 1e6;
            if cpu_s < IDLE_CORES * POLL_INTERVAL.as_secs_f64() && tail_bytes < IDLE_TAIL_BYTES && feed_lag_s < IDLE_FEED_LAG_S {
                break;
            }
            background.cpu_s += cpu_s;
            background.catch_up_s = started.elapsed().as_secs_f64();
        }
        Ok(background)
    }

    /// Returns the journal bytes that are not projected yet, and the highest lag of a feed in seconds.
    async fn backlog(&self) -> Result<(f64, f64)> {
        let mut tail_bytes = 0.0;
        let mut feed_lag_s = 0.0;
        for address in &self.admin_addresses {
            let metrics = Metrics::fetch(*address, IDLE_TIMEOUT).await?;
            tail_bytes += metrics.sum("hubbub_actors_tail_bytes");
            feed_lag_s = metrics.series("hubbub_feed_lag_seconds").map(|(_, lag)| lag).fold(feed_lag_s, f64::max);
        }
        Ok((tail_bytes, feed_lag_s))
    }
}
