//! Looks at how the database is set up, once, at the start of a node: what could lose an acknowledged message or refuse one is said
//! in a sentence. A node that does not respond is skipped.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use scylla::client::session::Session;
use scylla::cluster::Node;

use super::system::{is_scylla, setting, value};
use crate::Error;
use crate::clock::now_ms;

/// Fewer copies cannot lose one and still make up a quorum.
const COPIES: u16 = 3;
const CLOCK_OFF_MS_MAX: u64 = 500;
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

pub async fn look(session: &Session, keyspace: &str) -> Vec<String> {
    let state = session.get_cluster_state();
    // One that is down is waited for once, not each in its turn.
    let of_nodes = join_all(state.get_nodes_info().iter().map(|node| look_at(session, node))).await;
    replication(session, keyspace).await.iter().filter_map(too_few).chain(of_nodes.into_iter().flatten()).collect()
}

async fn look_at(session: &Session, node: &Arc<Node>) -> Vec<String> {
    tokio::time::timeout(ANSWER_WITHIN, check_node(session, node)).await.ok().and_then(Result::ok).unwrap_or_default()
}

async fn check_node(session: &Session, node: &Arc<Node>) -> Result<Vec<String>, Error> {
    let (at, mut findings) = (node.address.ip(), Vec::new());
    // ScyllaDB always syncs conditional writes, and so the journal. The write barrier covers the rest.
    let syncs_journal = is_scylla(session, node).await?;
    match setting(session, Some(node), "commitlog_sync").await?.as_deref() {
        Some("periodic") if !syncs_journal => findings.push(format!(
            "database node {at} syncs its commit log periodically, so a power cut can lose acknowledged messages; set \
             commitlog_sync to batch"
        )),
        Some(_) => {}
        None => findings.push(format!(
            "cannot read the commit log settings of database node {at}, so a sync every 10 s is assumed; grant SELECT on {}",
            if syncs_journal { "system.config" } else { "system_views.settings" }
        )),
    }
    let before = now_ms();
    let clock = value(session, Some(node), "SELECT toUnixTimestamp(now()) FROM system.local").await?;
    let off = clock.and_then(|clock| clock.as_bigint()).map_or(0, |theirs| off_ms(theirs as u64, before, now_ms()));
    if off > CLOCK_OFF_MS_MAX {
        findings.push(format!("the clock of database node {at} differs from this node's by {off} ms; synchronise both with NTP"));
    }
    Ok(findings)
}

/// Data centre and number of copies there.
pub async fn replication(session: &Session, keyspace: &str) -> Vec<(String, u16)> {
    let text = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
    let Ok(result) = session.query_unpaged(text, (keyspace,)).await else { return Vec::new() };
    let Ok(rows) = result.into_rows_result() else { return Vec::new() };
    let Ok((options,)) = rows.first_row::<(HashMap<String, String>,)>() else { return Vec::new() };
    options.into_iter().filter_map(|(name, copies)| Some((name, copies.parse().ok()?))).collect()
}

fn too_few((place, copies): &(String, u16)) -> Option<String> {
    (*copies < COPIES).then(|| {
        let nodes = if *copies == 1 { "one node".to_owned() } else { format!("{copies} nodes") };
        format!(
            "data is stored on only {nodes} in data centre \"{place}\", so one database node failure stops posting; use replication \
         factor {COPIES}"
        )
    })
}

/// How far theirs lies outside the time in which it was read.
fn off_ms(theirs: u64, before: u64, after: u64) -> u64 {
    before.saturating_sub(theirs).max(theirs.saturating_sub(after))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_off_by_what_the_way_does_not_explain() {
        assert_eq!([off_ms(105, 100, 110), off_ms(90, 100, 110), off_ms(700, 100, 110)], [0, 10, 590]);
    }
}
