//! The write barrier of a database that syncs its commit log periodically.
//!
//! A plain write is durable once its replicas have run for a sync period after it. Waiting alone does not prove that, because the
//! database can lose power and return meanwhile. The barrier therefore also compares each database node's gossip generation, which
//! rises with every start, before the writes and after the wait.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use scylla::cluster::Node;
use tokio::time::{Instant, sleep_until};
use uuid::Uuid;

use super::system::{is_scylla, setting, syncs_every_write, value};
use super::{Cql, inspect};
use crate::{Barrier, Error};

/// The default of both databases, which is assumed if the setting cannot be read.
const DEFAULT_PERIOD: Duration = Duration::from_secs(10);
/// How long to trust that a database syncs every write.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// One run of a database node's process.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Incarnation {
    generation: Option<i32>,
    /// Zero if every write is synced before it is acknowledged.
    sync_period: Duration,
    first_seen: Instant,
}

impl Incarnation {
    /// Allows half a period for the sync itself. ScyllaDB delays the first sync after a start by up to one more period.
    fn synced_by(&self, written: Instant) -> Instant {
        written.max(self.first_seen + self.sync_period) + self.sync_period * 3 / 2
    }
}

/// The database nodes that responded, by host id.
#[derive(Clone)]
pub(crate) struct Survey {
    started: Instant,
    nodes: BTreeMap<Uuid, Incarnation>,
    is_majority: bool,
}

impl Survey {
    fn syncs_every_write(&self) -> bool {
        !self.nodes.is_empty() && self.nodes.values().all(|node| node.sync_period.is_zero())
    }
}

impl Cql {
    pub(super) async fn barrier(&self) -> Result<Option<Barrier<'_>>, Error> {
        let before = self.survey().await;
        if before.syncs_every_write() {
            return Ok(None);
        }
        if !before.is_majority {
            return Err(Error::Unknown("cannot confirm that writes are synced: too few database nodes respond".into()));
        }
        let barrier: Barrier<'_> = Box::pin(self.until_synced(before));
        Ok(Some(barrier))
    }

    async fn until_synced(&self, before: Survey) -> Result<(), Error> {
        let written = Instant::now();
        let synced = before.nodes.values().map(|node| node.synced_by(written)).max();
        sleep_until(synced.unwrap_or(written)).await;
        if self.survey().await.nodes == before.nodes {
            return Ok(());
        }
        Err(Error::Unknown("a database node stopped or started before recent writes were synced".into()))
    }

    /// Concurrent callers share a survey, provided that it started after their call.
    async fn survey(&self) -> Survey {
        let called = Instant::now();
        let mut last = self.last_survey.lock().await;
        if let Some(last) = last.as_ref()
            && (last.started > called || (last.syncs_every_write() && last.started.elapsed() < RECHECK_INTERVAL))
        {
            return last.clone();
        }
        let started = Instant::now();
        let state = self.link.session().get_cluster_state();
        self.findings.lock().risks.retain(|host_id, _| state.get_nodes_info().iter().any(|node| node.host_id == *host_id));
        let data_center = &self.config.data_center;
        let mut queries = Vec::new();
        for node in state.get_nodes_info() {
            if node.datacenter.as_ref() == Some(data_center) {
                queries.push(self.incarnation(node, last.as_ref().and_then(|last| last.nodes.get(&node.host_id)).copied()));
            }
        }
        let total = queries.len();
        let nodes: BTreeMap<Uuid, Incarnation> = join_all(queries).await.into_iter().flatten().collect();
        let survey = Survey { started, is_majority: nodes.len() * 2 > total, nodes };
        *last = Some(survey.clone());
        survey
    }

    async fn incarnation(&self, node: &Arc<Node>, known: Option<Incarnation>) -> Result<(Uuid, Incarnation), Error> {
        self.metrics.reads.increment(1);
        let session = self.link.session();
        let generation = value(&session, Some(node), "SELECT gossip_generation FROM system.local WHERE key = 'local'").await?;
        let generation = generation.and_then(|generation| generation.as_int());
        if let Some(known) = known.filter(|known| known.generation == generation) {
            return Ok((node.host_id, known));
        }
        let mode = setting(&session, Some(node), "commitlog_sync").await?;
        let is_scylla = is_scylla(&session, node).await?;
        let risks = inspect::risks(&session, node, is_scylla, mode.as_deref()).await?;
        self.findings.lock().risks.insert(node.host_id, risks);
        let sync_period = if mode.is_some_and(|mode| syncs_every_write(&mode, is_scylla)) {
            Duration::ZERO
        } else {
            let period = setting(&session, Some(node), "commitlog_sync_period_in_ms").await?;
            period.and_then(|ms| ms.parse::<u64>().ok()).filter(|ms| *ms > 0).map_or(DEFAULT_PERIOD, Duration::from_millis)
        };
        Ok((node.host_id, Incarnation { generation, sync_period, first_seen: Instant::now() }))
    }
}
