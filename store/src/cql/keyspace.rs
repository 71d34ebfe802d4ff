//! Creates the keyspace, and decides whether ScyllaDB stores it in tablets. That cannot be changed later.

use scylla::client::session::Session;
use scylla::value::CqlValue;

use super::connect::CqlConfig;
use super::migrate::run;
use super::system::{SUPPORTED_FEATURES, value};
use crate::Error;

/// Leaves the mode to the database, unless it lacks conditional writes on tablets, as ScyllaDB 6.0 to 2025.3 do.
pub async fn create(session: &Session, config: &CqlConfig, replication: u16) -> Result<(), Error> {
    let tablets = match value(session, None, SUPPORTED_FEATURES).await? {
        Some(CqlValue::Text(features)) if features.split(',').any(|feature| feature == "LWT_WITH_TABLETS") => None,
        _ => Some(false),
    };
    create_with(session, config, replication, tablets).await
}

/// Creates `config`'s keyspace in the mode of the keyspace `model`.
pub(crate) async fn create_like(session: &Session, config: &CqlConfig, replication: u16, model: &str) -> Result<(), Error> {
    let name = model.replace('\'', "''");
    // Only ScyllaDB has this table, and the column is set only for a keyspace with tablets.
    let text = format!("SELECT initial_tablets FROM system_schema.scylla_keyspaces WHERE keyspace_name = '{name}'");
    let has_tablets = value(session, None, &text).await?.is_some();
    create_with(session, config, replication, Some(has_tablets)).await
}

async fn create_with(session: &Session, config: &CqlConfig, replication: u16, tablets: Option<bool>) -> Result<(), Error> {
    let keyspace = config.keyspace.replace('"', "\"\"");
    let data_center = config.data_center.replace('\'', "''");
    let replicas = format!("{{'class': 'NetworkTopologyStrategy', '{data_center}': {replication}}}");
    let create = format!("CREATE KEYSPACE IF NOT EXISTS \"{keyspace}\" WITH replication = {replicas}");
    let option = tablets.map(|is_enabled| format!(" AND tablets = {{'enabled': {is_enabled}}}")).unwrap_or_default();
    let created = match run(session, &format!("{create}{option}")).await {
        // Cassandra does not know the option, and a ScyllaDB that enforces tablets refuses it.
        Err(Error::Unusable(reason)) if tablets == Some(false) && reason.contains("tablets") => run(session, &create).await,
        result => result,
    };
    created.map_err(explain_racks)
}

/// The database's errors have only generic codes.
fn explain_racks(error: Error) -> Error {
    match error {
        Error::Unusable(reason) if reason.contains("racks") || reason.contains("RF-rack") => Error::Unusable(format!(
            "{reason}; give each replica a rack of its own, or create the keyspace yourself with tablets = {{'enabled': false}}"
        )),
        other => other,
    }
}

/// Adds the remedy to the rejection of a conditional statement on tablets.
pub(crate) fn explain_tablets(error: Error) -> Error {
    match error {
        Error::Unusable(reason) if reason.contains("tablets") => Error::Unusable(format!(
            "{reason}; upgrade every database node to ScyllaDB 2025.4 or later, or set cql.keyspace to a new name, make sure that \
             tablets_mode_for_new_keyspaces is not \"enforced\", and migrate again"
        )),
        other => other,
    }
}
