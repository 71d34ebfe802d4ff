//! Reads from the database's system tables, which differ between Cassandra and ScyllaDB.

use std::sync::Arc;

use scylla::client::session::Session;
use scylla::cluster::Node;
use scylla::policies::load_balancing::{NodeIdentifier, SingleTargetLoadBalancingPolicy};
use scylla::statement::{Consistency, Statement};
use scylla::value::CqlValue;

use super::reply::to_store_error;
use super::send::rows;
use crate::Error;

/// Only ScyllaDB has this column, and every role may read it. It is a comma-separated list.
pub(crate) const SUPPORTED_FEATURES: &str = "SELECT supported_features FROM system.local WHERE key = 'local'";

/// A query for `node`, or else for any node.
pub fn statement(node: Option<&Arc<Node>>, text: &str) -> Statement {
    let mut statement = Statement::new(text);
    if let Some(node) = node {
        statement.set_load_balancing_policy(Some(SingleTargetLoadBalancingPolicy::new(NodeIdentifier::Node(node.clone()), None)));
    }
    statement.set_consistency(Consistency::One);
    statement.set_is_idempotent(true);
    statement
}

/// The one value that a query returns. `None`: it does not exist, or this role may not read it.
pub async fn value(session: &Session, node: Option<&Arc<Node>>, text: &str) -> Result<Option<CqlValue>, Error> {
    match session.query_unpaged(statement(node, text), ()).await.map_err(to_store_error) {
        Ok(result) => Ok(rows::<(Option<CqlValue>,)>(result)?.pop().and_then(|(value,)| value)),
        Err(Error::Unusable(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// A configuration value, without the JSON quotes that ScyllaDB adds.
pub async fn setting(session: &Session, node: Option<&Arc<Node>>, name: &'static str) -> Result<Option<String>, Error> {
    for table in ["system.config", "system_views.settings"] {
        let text = format!("SELECT value FROM {table} WHERE name = '{name}'");
        if let Some(CqlValue::Text(found)) = value(session, node, &text).await? {
            return Ok(Some(found.trim_matches('"').to_owned()));
        }
    }
    Ok(None)
}

pub(crate) async fn is_scylla(session: &Session, node: &Arc<Node>) -> Result<bool, Error> {
    Ok(value(session, Some(node), SUPPORTED_FEATURES).await?.is_some())
}

/// Whether a node with this `commitlog_sync` syncs every write before it acknowledges it. ScyllaDB accepts any value, and runs all but
/// `batch` as `periodic`.
pub(crate) fn syncs_every_write(mode: &str, is_scylla: bool) -> bool {
    mode == "batch" || (mode == "group" && !is_scylla)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_cassandra_has_a_group_commit_log() {
        let modes = ["batch", "group", "periodic"];
        assert_eq!(modes.map(|mode| syncs_every_write(mode, false)), [true, true, false]);
        assert_eq!(modes.map(|mode| syncs_every_write(mode, true)), [true, false, false]);
    }
}
