//! Reports database settings that could lose or reject a message. It runs at start-up and skips database nodes that do not respond.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use scylla::client::session::Session;
use scylla::cluster::Node;

use super::system::{is_scylla, setting, value};
use crate::Error;
use crate::clock::now_ms;

/// With fewer replicas, losing one leaves no quorum.
const REPLICAS_MIN: u16 = 3;
const CLOCK_SKEW_MS_MAX: u64 = 500;
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn findings(session: &Session, keyspace: &str) -> Vec<String> {
    let state = session.get_cluster_state();
    // Nodes are checked concurrently, so that the timeouts of unreachable nodes overlap.
    let per_node = join_all(state.get_nodes_info().iter().map(|node| node_findings(session, node))).await;
    let mut findings: Vec<String> = replication(session, keyspace).await.iter().filter_map(replication_finding).collect();
    findings.extend(per_node.into_iter().flatten());
    findings
}

async fn node_findings(session: &Session, node: &Arc<Node>) -> Vec<String> {
    tokio::time::timeout(NODE_TIMEOUT, check_node(session, node)).await.ok().and_then(Result::ok).unwrap_or_default()
}

async fn check_node(session: &Session, node: &Arc<Node>) -> Result<Vec<String>, Error> {
    let address = node.address.ip();
    let mut warnings = Vec::new();
    // ScyllaDB always syncs conditional writes, and so the journal. The write barrier covers the rest.
    let syncs_journal = is_scylla(session, node).await?;
    match setting(session, Some(node), "commitlog_sync").await?.as_deref() {
        Some("periodic") if !syncs_journal => warnings.push(format!(
            "database node {address} syncs its commit log periodically, so a power cut can lose acknowledged messages; set \
             commitlog_sync to batch"
        )),
        Some(_) => {}
        None => warnings.push(format!(
            "cannot read the commit log settings of database node {address}, so a sync every 10 s is assumed; grant SELECT on {}",
            if syncs_journal { "system.config" } else { "system_views.settings" }
        )),
    }
    // Fencing needs linearizable reads and rejections, which Cassandra's `…_without_linearizable_reads…` variants give up.
    if !syncs_journal && setting(session, Some(node), "paxos_variant").await?.is_some_and(|variant| variant.contains("without")) {
        warnings.push(format!(
            "database node {address} does not make serial reads linearizable, so a takeover can miss messages; set paxos_variant to v2"
        ));
    }
    let before = now_ms();
    let clock = value(session, Some(node), "SELECT toUnixTimestamp(now()) FROM system.local").await?;
    let skew_ms = clock.and_then(|clock| clock.as_bigint()).map_or(0, |remote_ms| clock_skew_ms(remote_ms as u64, before, now_ms()));
    if skew_ms > CLOCK_SKEW_MS_MAX {
        warnings.push(format!("the clock of database node {address} differs from this node's by {skew_ms} ms; synchronise both with NTP"));
    }
    Ok(warnings)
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
