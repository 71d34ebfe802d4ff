//! Keeps an installation in one data centre. `LOCAL_QUORUM` and `LOCAL_SERIAL` hold only within the coordinator's data centre, and a new
//! one is empty until it is rebuilt, so a statement that ran elsewhere could overwrite acknowledged messages.

mod relocation;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::future::join_all;
use schema::cql::table_name;
use schema::record::{Key, LastGrant, Record, Table};
use scylla::client::session::Session;
use scylla::statement::Statement;
use serde::{Deserialize, Serialize};

use super::connect::{CqlConfig, open_session, plain_profile};
use super::link::{PING, is_answer};
use super::reply::to_store_error;
use super::{Cql, inspect, send, system};
use crate::{Error, Expect, RecordsExt, retry_unknown};

pub use relocation::Relocation;

/// It is in the table of grants for the same reasons as [`crate::identity::StoreIdentity`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct DataCenter {
    name: String,
    /// Counts the row's changes. A data centre that was unreachable during one keeps an older row.
    generation: u64,
    /// The destination of a move that has begun. No node may use the store until it ends.
    #[serde(default)]
    moving_to: Option<String>,
}

impl DataCenter {
    fn key_of() -> Key {
        Key::new(Table::Grants, &[b"data center"], &[])
    }

    /// Fails unless nodes may use the data centre `wanted`.
    fn admit(&self, wanted: &str) -> Result<(), String> {
        let recorded = &self.name;
        match &self.moving_to {
            Some(target) => Err(format!(
                "the move from data centre \"{recorded}\" to \"{target}\" is unfinished; run `hubbub store move-data-center {target}` \
                 again, or with {recorded} to abandon it"
            )),
            None if recorded == wanted => Ok(()),
            None => Err(format!(
                "the store belongs to data centre \"{recorded}\", but this node would use \"{wanted}\"; correct cql.data_center, or stop \
                 all nodes and run `hubbub store move-data-center {wanted}`"
            )),
        }
    }
}

impl Record for DataCenter {
    const TABLE: Table = Table::Grants;

    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// What the database says about the keyspace's data centres.
#[derive(Debug, Default)]
struct Survey {
    /// Those with replicas, or all of them if the keyspace names none.
    names: BTreeSet<String>,
    /// Those that have a row which every start of a node writes.
    used: BTreeSet<String>,
    /// Those in which no node responds, with the addresses that their nodes advertise.
    silent: BTreeMap<String, Vec<String>>,
    recorded: Option<DataCenter>,
}

impl Survey {
    /// A data centre that does not respond counts as empty. [`Cql::record_data_center`] checks the chosen one again.
    async fn take(session: &Session, config: &CqlConfig) -> Self {
        let replication = inspect::replication(session, &config.keyspace).await;
        let replicated = replication.into_iter().filter(|(name, replicas)| *replicas > 0 && name != "replication_factor");
        let mut survey = Self { names: replicated.map(|(name, _)| name).collect(), ..Self::default() };
        if survey.names.is_empty() {
            survey.names = session.get_cluster_state().get_nodes_info().iter().filter_map(|node| node.datacenter.clone()).collect();
        }
        let reads: Vec<_> = survey.names.iter().map(|name| read_rows(session, config.in_data_center(name))).collect();
        let results = join_all(reads).await;
        for (name, rows) in survey.names.iter().zip(results) {
            // The read also fails in a new keyspace.
            if rows.is_err() && !responds(session, &config.in_data_center(name)).await {
                survey.silent.insert(name.clone(), addresses(session, name));
            }
            for (partition, value) in rows.unwrap_or_default() {
                if partition == LastGrant::key_of().partition {
                    survey.used.insert(name.clone());
                } else if let Ok(row) = DataCenter::decode_row(&value) {
                    survey.recorded = survey.recorded.take().into_iter().chain([row]).max_by_key(|row| row.generation);
                }
            }
        }
        survey
    }

    /// `configured` may be empty.
    fn choose(&self, configured: &str) -> Result<String, String> {
        let chosen = match (&self.recorded, self.names.first()) {
            _ if !configured.is_empty() => configured,
            (Some(recorded), _) => recorded.name.as_str(),
            (None, Some(only)) if self.names.len() == 1 => only.as_str(),
            (None, _) => {
                let names = list(&self.names);
                return Err(format!("the database has the data centres {names}; set cql.data_center to the one that the nodes use"));
            }
        };
        if let Some(recorded) = &self.recorded {
            recorded.admit(chosen)?;
        }
        self.ensure_responds(chosen)?;
        if !self.names.contains(chosen) {
            let remedy = if self.recorded.is_some() { "run `hubbub store move-data-center NAME`" } else { "correct cql.data_center" };
            return Err(format!("data centre \"{chosen}\" has no replicas of the keyspace, unlike {}; {remedy}", list(&self.names)));
        }
        if self.recorded.is_none() && !self.used.is_empty() && !self.used.contains(chosen) {
            return Err(format!(
                "the data was found in {}, but not in data centre \"{chosen}\"; correct cql.data_center",
                list(&self.used)
            ));
        }
        Ok(chosen.to_owned())
    }

    fn ensure_responds(&self, name: &str) -> Result<(), String> {
        let Some(addresses) = self.silent.get(name) else { return Ok(()) };
        let problem = format!("no database node of data centre \"{name}\" responds");
        if addresses.is_empty() {
            return Err(format!("{problem}, and the database lists none; start its nodes"));
        }
        Err(format!(
            "{problem} at its advertised address ({}); start its nodes, check the network to them, and behind a published port or a \
             tunnel set their broadcast_rpc_address to an address that this machine can reach",
            addresses.join(", ")
        ))
    }
}

/// The driver uses the contact points only to learn these addresses.
pub(super) fn addresses(session: &Session, data_center: &str) -> Vec<String> {
    let state = session.get_cluster_state();
    let nodes = state.get_nodes_info().iter().filter(|node| node.datacenter.as_deref() == Some(data_center));
    nodes.map(|node| node.address.to_string()).collect()
}

fn list(names: &BTreeSet<String>) -> String {
    names.iter().map(|name| format!("\"{name}\"")).collect::<Vec<_>>().join(", ")
}

/// Whether any node of `config`'s data centre answers, even with a refusal.
async fn responds(session: &Session, config: &CqlConfig) -> bool {
    let mut statement = system::statement(None, PING);
    statement.set_execution_profile_handle(Some(plain_profile(config)));
    is_answer(&session.query_unpaged(statement, ()).await)
}

/// Returns partition keys and values, as `config`'s data centre has them.
async fn read_rows(session: &Session, config: CqlConfig) -> Result<Vec<(Bytes, Bytes)>, Error> {
    let table = config.table(&table_name(Table::Grants));
    let mut statement = Statement::new(format!("SELECT partition_key, value FROM {table} WHERE partition_key IN (?, ?)"));
    statement.set_execution_profile_handle(Some(plain_profile(&config)));
    statement.set_is_idempotent(true);
    let partitions = (DataCenter::key_of().partition, LastGrant::key_of().partition);
    send::rows(session.query_unpaged(statement, partitions).await.map_err(to_store_error)?)
}

/// Returns a session that uses only the installation's data centre, and the settings that name it. Nothing is written.
pub async fn connect(config: &CqlConfig) -> Result<(Session, CqlConfig), Error> {
    let session = open_session(&config.in_data_center("")).await?;
    let name = Survey::take(&session, config).await.choose(&config.data_center).map_err(Error::Unusable)?;
    let config = config.in_data_center(&name);
    session.get_default_execution_profile_handle().clone().map_to_another_profile(plain_profile(&config).to_profile());
    Ok((session, config))
}

impl Cql {
    /// Records this connection's data centre, unless one is recorded. Errors: that is another one, or a move is unfinished.
    pub(super) async fn record_data_center(&self) -> Result<(), Error> {
        let own = DataCenter { name: self.config.data_center.clone(), generation: 0, moving_to: None };
        loop {
            match retry_unknown(|| self.fetch::<DataCenter>(DataCenter::key_of())).await? {
                Some((recorded, _)) => return recorded.admit(&own.name).map_err(Error::Unusable),
                None => retry_unknown(|| self.store(&own, Expect::Absent)).await?,
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn survey(names: &[&str], used: &[&str], recorded: Option<&str>) -> Survey {
        let set = |names: &[&str]| names.iter().map(|name| name.to_string()).collect();
        let recorded = recorded.map(|name| DataCenter { name: name.into(), generation: 0, moving_to: None });
        Survey { names: set(names), used: set(used), silent: BTreeMap::new(), recorded }
    }

    #[test]
    fn a_silent_data_centre_is_named_if_it_is_needed() {
        let without = |name: &str| {
            let silent = [(name.to_owned(), vec!["10.0.0.9:9042".to_owned()])].into();
            Survey { silent, ..survey(&["east", "west"], &[], Some("west")) }
        };
        assert_eq!(without("east").choose("").unwrap(), "west");
        let message = without("west").choose("").unwrap_err();
        assert!(message.starts_with("no database node of data centre \"west\" responds"), "{message}");
        assert!(message.contains("10.0.0.9:9042") && message.contains("broadcast_rpc_address"), "{message}");
    }

    #[test]
    fn the_recorded_data_centre_is_the_only_choice() {
        let both = survey(&["east", "west"], &["east", "west"], Some("west"));
        assert_eq!(both.choose("").unwrap(), "west");
        assert_eq!(both.choose("west").unwrap(), "west");
        assert!(both.choose("east").unwrap_err().contains("`hubbub store move-data-center east`"));
        assert!(survey(&["east"], &["east"], Some("west")).choose("").unwrap_err().contains("move-data-center"));
    }

    #[test]
    fn existing_data_adopts_the_configured_or_only_data_centre_if_it_has_the_data() {
        assert_eq!(survey(&["east"], &["east"], None).choose("").unwrap(), "east");
        assert_eq!(survey(&["east", "west"], &[], None).choose("west").unwrap(), "west");
        let unbuilt = survey(&["east", "west"], &["east"], None);
        assert_eq!(unbuilt.choose("east").unwrap(), "east");
        for configured in ["", "west", "north"] {
            assert!(unbuilt.choose(configured).unwrap_err().contains("cql.data_center"), "{configured}");
        }
    }
}
