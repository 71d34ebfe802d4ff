//! Cluster-wide views from any one node: status and load (`hubbub top`), message traces (`hubbub trace`), and trace export.

pub mod board;
mod cluster_view;
mod console;
mod node_report;

use std::sync::Arc;
use std::time::Duration;

use ::cluster::Member;
use actors::{Node, now_ms};
use parking_lot::Mutex;

pub use board::Board;
pub use cluster_view::ClusterView;
pub use console::{ObserverCell, router};
pub use node_report::Reporter;

use crate::canary;
use board::{NAMES, Sample, between};

/// Rates are computed since the previous sample. An older sample says nothing about the current load.
const SAMPLE_AGE_MS_MAX: u64 = 10_000;
const FIRST_SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

/// Samples the metrics of all nodes, and keeps the last sample for the next caller.
#[derive(Clone)]
pub struct Observer {
    node: Node,
    member: Option<Arc<Member>>,
    last: Arc<Mutex<Option<Sample>>>,
}

impl Observer {
    /// `member` is `None` for offline data.
    pub fn new(node: Node, member: Option<Arc<Member>>) -> Self {
        // Registers the export counters, so that they appear before the first export.
        let _ = hubbub_telemetry::traces::export_counters();
        Self { node, member, last: Arc::default() }
    }
    pub fn node(&self) -> &Node {
        &self.node
    }

    pub async fn board(&self) -> Board {
        let recent = self.last.lock().clone().filter(|sample| now_ms().saturating_sub(sample.at_ms) < SAMPLE_AGE_MS_MAX);
        let before = match recent {
            Some(sample) => sample,
            None => {
                let first = self.sample().await;
                tokio::time::sleep(FIRST_SAMPLE_INTERVAL).await;
                first
            }
        };
        let after = self.sample().await;
        let overview = self.member.as_ref().map(|member| crate::cluster::overview_of(&member.membership().status()));
        let board = between(&before, &after, overview.as_ref());
        // If every call replaced the sample, concurrent callers would leave each other no interval to measure.
        let mut last = self.last.lock();
        if last.as_ref().is_none_or(|last| after.at_ms.saturating_sub(last.at_ms) >= 900) {
            *last = Some(after);
        }
        board
    }

    async fn sample(&self) -> Sample {
        let mut nodes = self.node.node_metrics(&NAMES).await;
        nodes.iter_mut().for_each(|node| node.rooms.retain(|(room, _)| !canary::is_canary_room(*room)));
        Sample { at_ms: now_ms(), nodes }
    }
}
