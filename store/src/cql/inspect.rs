//! Finds database settings that could lose or reject a message. Database nodes that do not respond are skipped.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use scylla::client::session::Session;
use scylla::cluster::Node;
use uuid::Uuid;

use super::CqlConfig;
use super::system::{is_scylla, setting, syncs_every_write, value};
use crate::Error;
use crate::clock::now_ms;

/// With fewer replicas, losing one leaves no quorum.
const REPLICAS_MIN: u16 = 3;
const CLOCK_SKEW_MS_MAX: u64 = 500;
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// What is wrong with a database's settings, in one sentence each.
#[derive(Default)]
pub struct Findings {
    warnings: Vec<String>,
    /// The settings that can lose acknowledged messages, by host id. Every node of the data centre that has responded has an entry.
    pub risks: BTreeMap<Uuid, Vec<String>>,
}

impl Findings {
    /// Errors: the database can lose acknowledged messages, or it is unknown whether it can.
    pub fn require_durable(&self, config: &CqlConfig) -> Result<(), Error> {
        if config.accepts_data_loss {
            return Ok(());
        }
        if self.risks.is_empty() {
            return Err(Error::Unknown("no database node reported its settings in time; try again".into()));
        }
        let risks: String = self.risks.values().flatten().map(|risk| format!("\n  {risk}")).collect();
        if risks.is_empty() {
            return Ok(());
        }
        Err(Error::Unusable(format!(
            "the database can lose acknowledged messages:{risks}\nto run with this risk, for example on a managed service, set cql.accept_data_loss"
        )))
    }

    /// Leaves out the risks that the operator has accepted.
    pub fn list(&self, config: &CqlConfig) -> Vec<String> {
        let risks = self.risks.values().flatten().filter(|_| !config.accepts_data_loss);
        risks.chain(&self.warnings).cloned().collect()
    }
}

pub async fn findings(session: &Session, config: &CqlConfig) -> Findings {
    let state = session.get_cluster_state();
    let nodes = state.get_nodes_info();
    // Nodes are checked concurrently, so that the timeouts of unreachable nodes overlap.
    let checks = join_all(nodes.iter().map(|node| tokio::time::timeout(NODE_TIMEOUT, check_node(session, node)))).await;
    let mut findings = Findings::default();
    findings.warnings.extend(replication(session, &config.keyspace).await.iter().filter_map(replication_finding));
    for (node, check) in nodes.iter().zip(checks) {
        let Ok(Ok((risks, warnings))) = check else { continue };
        findings.warnings.extend(warnings);
        // Only this data centre acknowledges writes.
        if config.data_center.is_empty() || node.datacenter.as_ref() == Some(&config.data_center) {
            findings.risks.insert(node.host_id, risks);
        }
    }
    findings
}

/// Returns the node's risks and its warnings.
async fn check_node(session: &Session, node: &Arc<Node>) -> Result<(Vec<String>, Vec<String>), Error> {
    let address = node.address.ip();
    let mut warnings = Vec::new();
    let is_scylla = is_scylla(session, node).await?;
    let sync_mode = setting(session, Some(node), "commitlog_sync").await?;
    if is_scylla && sync_mode.is_none() {
        warnings.push(format!(
            "cannot read the commit log settings of database node {address}, so a sync every 10 s is assumed; grant SELECT on system.config"
        ));
    }
    let risks = risks(session, node, is_scylla, sync_mode.as_deref()).await?;
    let before = now_ms();
    let clock = value(session, Some(node), "SELECT toUnixTimestamp(now()) FROM system.local").await?;
    let skew_ms = clock.and_then(|clock| clock.as_bigint()).map_or(0, |remote_ms| clock_skew_ms(remote_ms as u64, before, now_ms()));
    if skew_ms > CLOCK_SKEW_MS_MAX {
        warnings.push(format!("the clock of database node {address} differs from this node's by {skew_ms} ms; synchronise both with NTP"));
    }
    Ok((risks, warnings))
}

/// The node's settings that can lose acknowledged messages. `sync_mode` is its `commitlog_sync`, if that is readable.
pub(crate) async fn risks(session: &Session, node: &Arc<Node>, is_scylla: bool, sync_mode: Option<&str>) -> Result<Vec<String>, Error> {
    // ScyllaDB always syncs conditional writes, and so the journal. The write barrier covers the rest.
    if is_scylla {
        return Ok(Vec::new());
    }
    let address = node.address.ip();
    let Some(sync_mode) = sync_mode else {
        return Ok(vec![format!("cannot read commitlog_sync of database node {address}; grant SELECT on system_views.settings")]);
    };
    let mut risks = Vec::new();
    if !syncs_every_write(sync_mode, is_scylla) {
        risks.push(format!(
            "database node {address} acknowledges writes before it syncs them, so a power cut can lose messages; set commitlog_sync to \
             batch in cassandra.yaml, and remove commitlog_sync_period"
        ));
    }
    // Fencing needs linearizable reads and rejections, which Cassandra's `…_without_linearizable_reads…` variants give up.
    if setting(session, Some(node), "paxos_variant").await?.is_some_and(|variant| variant.contains("without")) {
        risks.push(format!(
            "database node {address} does not make serial reads linearizable, so a takeover can miss messages; set paxos_variant to v2"
        ));
    }
    Ok(risks)
}

/// Returns the replication factor of each data centre.
pub async fn replication(session: &Session, keyspace: &str) -> Vec<(String, u16)> {
    let text = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
    let Ok(result) = session.query_unpaged(text, (keyspace,)).await else { return Vec::new() };
    let Ok(rows) = result.into_rows_result() else { return Vec::new() };
    let Ok((options,)) = rows.first_row::<(HashMap<String, String>,)>() else { return Vec::new() };
    options.into_iter().filter_map(|(name, replicas)| Some((name, replicas.parse().ok()?))).collect()
}

fn replication_finding((data_center, replicas): &(String, u16)) -> Option<String> {
    (*replicas < REPLICAS_MIN).then(|| {
        let nodes = if *replicas == 1 { "one node".to_owned() } else { format!("{replicas} nodes") };
        format!(
            "data is stored on only {nodes} in data centre \"{data_center}\", so one database node failure stops posting; use replication \
         factor {REPLICAS_MIN}"
        )
    })
}

/// Returns how far the remote time lies outside the local interval in which it was read.
fn clock_skew_ms(remote_ms: u64, before: u64, after: u64) -> u64 {
    before.saturating_sub(remote_ms).max(remote_ms.saturating_sub(after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_skew_excludes_the_round_trip_time() {
        assert_eq!([clock_skew_ms(105, 100, 110), clock_skew_ms(90, 100, 110), clock_skew_ms(700, 100, 110)], [0, 10, 590]);
    }
}
