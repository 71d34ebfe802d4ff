//! The way to the database, and how each kind of statement is sent: with what consistency, within what time, and whether the driver
//! may repeat it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use scylla::client::execution_profile::{ExecutionProfile, ExecutionProfileHandle};
use scylla::client::session::Session;
use scylla::client::session_builder::SessionBuilder;
use scylla::policies::load_balancing::DefaultPolicy;
use scylla::policies::retry::{DefaultRetryPolicy, FallthroughRetryPolicy, RetryPolicy};
use scylla::statement::{Consistency, SerialConsistency};

use super::reply::sentence;
use crate::Error;

#[derive(Clone)]
pub struct CqlConfig {
    /// "host:port" of some of the database's nodes; the others are found.
    pub contact_points: Vec<String>,
    pub keyspace: String,
    /// Whose nodes are asked, and make up a quorum. Empty: there is only one.
    pub data_center: String,
    /// Empty: nobody has to sign in.
    pub user: String,
    pub password: String,
    /// A PEM file: whose certificates are believed. `None`: no TLS.
    pub authority: Option<PathBuf>,
    /// How long a read or a plain write may take.
    pub within: Duration,
}

impl CqlConfig {
    pub fn new(contact_points: Vec<String>, keyspace: impl Into<String>) -> Self {
        Self {
            contact_points,
            keyspace: keyspace.into(),
            data_center: String::new(),
            user: String::new(),
            password: String::new(),
            authority: None,
            within: Duration::from_secs(5),
        }
    }

    /// A table's whole name: which keyspace a connection is in is nobody's business.
    pub(super) fn table(&self, name: &str) -> String {
        format!("\"{}\".{name}", self.keyspace.replace('"', "\"\""))
    }
}

/// Above what a server gives a write by default (2 s), so that a repeat does not race the try before it.
const CONDITIONAL_WITHIN: Duration = Duration::from_secs(3);
const CONNECT_WITHIN: Duration = Duration::from_secs(5);
/// A database node that is silently cut off looks like a slow one. So long without an answer to a question that is asked this often, and the
/// others are asked instead; the driver's own 30 s and 30 s are a minute in which nobody can post.
const SILENT_FOR: Duration = Duration::from_secs(4);
const ASKED_EVERY: Duration = Duration::from_secs(2);

pub async fn connect(config: &CqlConfig) -> Result<Session, Error> {
    let mut builder = SessionBuilder::new()
        .known_nodes(&config.contact_points)
        .connection_timeout(CONNECT_WITHIN)
        .keepalive_interval(ASKED_EVERY)
        .keepalive_timeout(SILENT_FOR)
        .keyspaces_to_fetch([&config.keyspace])
        // Only migrations change the schema, and they do not use its metadata.
        .refresh_metadata_on_auto_schema_agreement(false)
        .fetch_full_schema_metadata(false)
        .default_execution_profile_handle(plain(config));
    if !config.user.is_empty() {
        builder = builder.user(&config.user, &config.password);
    }
    if let Some(authority) = &config.authority {
        builder = builder.tls_context(Some(super::tls::context(authority, &config.contact_points)?));
    }
    builder.build().await.map_err(|error| Error::Unusable(unreached(&config.contact_points.join(", "), &sentence(&error))))
}

/// `why`: as the driver says it, with a reason in every reason.
fn unreached(points: &str, why: &str) -> String {
    let (said, why) = why.rsplit_once("reason: ").or(why.rsplit_once("failed with: ")).unwrap_or(("", why));
    if why.contains("certificate") {
        return format!("cannot verify the database at {points} ({why}); check cql.tls_ca and the host names in cql.contact_points");
    }
    // The first thing that is said on a connection, which any database understands.
    if said.contains("Request: OPTIONS") {
        return format!("{points} is not a CQL endpoint ({why}); set cql.contact_points to the client port (9042 by default)");
    }
    format!("cannot connect to the database at {points} ({why}); start it or correct cql.contact_points")
}

/// Reads and plain writes: the driver may ask another node.
pub fn plain(config: &CqlConfig) -> ExecutionProfileHandle {
    profile(config, config.within, Arc::new(DefaultRetryPolicy::new()))
}

/// Conditional statements: once.
pub fn conditional(config: &CqlConfig) -> ExecutionProfileHandle {
    profile(config, config.within.max(CONDITIONAL_WITHIN), Arc::new(FallthroughRetryPolicy))
}

fn profile(config: &CqlConfig, within: Duration, retry: Arc<dyn RetryPolicy>) -> ExecutionProfileHandle {
    let mut nodes = DefaultPolicy::builder().token_aware(true);
    if !config.data_center.is_empty() {
        nodes = nodes.prefer_datacenter(config.data_center.clone());
    }
    ExecutionProfile::builder()
        .consistency(Consistency::LocalQuorum)
        .serial_consistency(Some(SerialConsistency::LocalSerial))
        .request_timeout(Some(within))
        .load_balancing_policy(nodes.build())
        .retry_policy(retry)
        .speculative_execution_policy(None)
        .build()
        .into_handle()
}

#[cfg(test)]
mod tests {
    use super::unreached;

    #[test]
    fn who_names_a_port_of_something_else_is_told_which_to_name() {
        let refused = "The pool is broken; Last connection failed with: Connection refused (os error 111)";
        let refused = unreached("10.0.0.1:9042", refused);
        assert_eq!(
            refused,
            "cannot connect to the database at 10.0.0.1:9042 (Connection refused (os error 111)); start it or correct cql.contact_points"
        );
        let other = "The pool is broken; Last connection failed with: Failed to perform a connection setup request. Request: OPTIONS, \
                     reason: Connection broken, reason: Failed to deserialize frame: Failed to read the frame header: early eof";
        let other = unreached("10.0.0.1:80", other);
        assert!(other.starts_with("10.0.0.1:80 is not a CQL endpoint") && other.contains("9042"), "{other}");
    }
}
