//! The `[cql]` section: the addresses and credentials of Cassandra or ScyllaDB.

use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use store::CqlConfig;

/// Cassandra or ScyllaDB connection, for `store.backend = "cql"`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Cql {
    /// Database nodes as `host:port`. The others are discovered. With any, `store.backend` defaults to `cql`.
    pub contact_points: Vec<String>,
    /// Keyspace that holds the tables.
    pub keyspace: String,
    /// Data centre for queries and quorums. The first start records it, and needs it only if the keyspace has several.
    pub data_center: String,
    /// Database user. Empty: no authentication. With `cql.password`, it defaults to `hubbub`.
    pub user: String,
    /// Database password. Prefer `HUBBUB_CQL_PASSWORD_FILE`.
    pub password: String,
    /// CA certificate (PEM) of the database nodes. Empty: no TLS.
    pub tls_ca: PathBuf,
    /// Run on a Cassandra whose commit log or Paxos settings can lose acknowledged messages, or cannot be read.
    pub accept_data_loss: bool,
    /// The time between the starts of a slot's journal appends while the database is busy, up to 250. Zero turns the gap off.
    ///
    /// Posts that arrive within the gap share one lightweight transaction, and wait for at most this long. A post to a quiet slot, a full
    /// block and a user who has the slot to themselves do not wait.
    pub append_gap_ms: u32,
}

impl Default for Cql {
    fn default() -> Self {
        Self {
            contact_points: Vec::new(),
            keyspace: "hubbub".into(),
            data_center: String::new(),
            user: String::new(),
            password: String::new(),
            tls_ca: PathBuf::new(),
            accept_data_loss: false,
            append_gap_ms: 50,
        }
    }
}

impl Cql {
    /// `call_ms` is the request timeout.
    pub fn settings(&self, call_ms: u32) -> CqlConfig {
        CqlConfig {
            data_center: self.data_center.clone(),
            user: self.user.clone(),
            password: self.password.clone(),
            authority: Some(self.tls_ca.clone()).filter(|file| !file.as_os_str().is_empty()),
            timeout: Duration::from_millis(call_ms.into()),
            accepts_data_loss: self.accept_data_loss,
            ..CqlConfig::new(self.contact_points.clone(), self.keyspace.clone())
        }
    }
}
