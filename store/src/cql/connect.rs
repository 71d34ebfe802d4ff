//! Connects to the database, and sets the consistency, timeout and retry policy for each kind of statement.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use schema::future::boxed;
use scylla::client::execution_profile::{ExecutionProfile, ExecutionProfileHandle};
use scylla::client::session::Session;
use scylla::client::session_builder::SessionBuilder;
use scylla::policies::load_balancing::DefaultPolicy;
use scylla::policies::retry::{DefaultRetryPolicy, FallthroughRetryPolicy, RetryPolicy};
use scylla::statement::{Consistency, SerialConsistency};

use super::reply::root_message;
use crate::Error;

#[derive(Clone)]
pub struct CqlConfig {
    /// "host:port" of some database nodes. The driver discovers the others.
    pub contact_points: Vec<String>,
    pub keyspace: String,
    /// The data centre that serves requests and forms the quorum. Empty means the recorded one, or the keyspace's only one.
    pub data_center: String,
    /// Empty disables authentication.
    pub user: String,
    pub password: String,
    /// A PEM file of trusted CA certificates. `None` disables TLS.
    pub authority: Option<PathBuf>,
    /// The timeout for a read or a plain write.
    pub timeout: Duration,
    /// Allows database settings that can lose acknowledged messages.
    pub accepts_data_loss: bool,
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
            timeout: Duration::from_secs(5),
            accepts_data_loss: false,
        }
    }

    pub(super) fn in_data_center(&self, name: &str) -> Self {
        Self { data_center: name.to_owned(), ..self.clone() }
    }

    /// Returns the table's qualified name, so that statements do not depend on a connection's current keyspace.
    pub(super) fn table(&self, name: &str) -> String {
        format!("\"{}\".{name}", self.keyspace.replace('"', "\"\""))
    }
}

/// Above the server's default write timeout (2 s), so that a retry does not race the previous attempt.
const CONDITIONAL_TIMEOUT: Duration = Duration::from_secs(3);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A silently partitioned database node looks like a slow one until a keepalive times out; the driver then uses the other nodes. The
/// driver's defaults, 30 s each for interval and timeout, would block posting for a minute.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(4);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(2);
/// A Cassandra node that misses a schema change pulls it up to a minute later, just after the driver's default timeout.
const SCHEMA_AGREEMENT_TIMEOUT: Duration = Duration::from_secs(150);

/// Without a data centre, the session may use any node, and serves only to find one: see `data_center::connect`.
pub async fn open_session(config: &CqlConfig) -> Result<Session, Error> {
    boxed(async move {
        let mut builder = SessionBuilder::new()
            .known_nodes(&config.contact_points)
            .connection_timeout(CONNECT_TIMEOUT)
            .keepalive_interval(KEEPALIVE_INTERVAL)
            .keepalive_timeout(KEEPALIVE_TIMEOUT)
            .schema_agreement_timeout(SCHEMA_AGREEMENT_TIMEOUT)
            .keyspaces_to_fetch([&config.keyspace])
            // Only migrations change the schema, and they do not use its metadata.
            .refresh_metadata_on_auto_schema_agreement(false)
            .fetch_full_schema_metadata(false)
            .default_execution_profile_handle(plain_profile(config));
        if !config.user.is_empty() {
            builder = builder.user(&config.user, &config.password);
        }
        if let Some(authority) = &config.authority {
            builder = builder.tls_context(Some(super::tls::context(authority, &config.contact_points)?));
        }
        builder
            .build()
            .await
            .map_err(|error| Error::Unusable(connect_error_message(&config.contact_points.join(", "), &root_message(&error))))
    })
    .await
}

/// `reason` is the driver's message, which nests several reasons.
fn connect_error_message(points: &str, reason: &str) -> String {
    let (context, reason) = reason.rsplit_once("reason: ").or(reason.rsplit_once("failed with: ")).unwrap_or(("", reason));
    if reason.contains("certificate") {
        return format!("cannot verify the database at {points} ({reason}); check cql.tls_ca and the host names in cql.contact_points");
    }
    // OPTIONS is the first request on a connection, and every CQL server understands it.
    if context.contains("Request: OPTIONS") {
        return format!("{points} is not a CQL endpoint ({reason}); set cql.contact_points to the client port (9042 by default)");
    }
    format!("cannot connect to the database at {points} ({reason}); start it or correct cql.contact_points")
}

/// The profile for reads and plain writes, which the driver may retry on another node.
pub(crate) fn plain_profile(config: &CqlConfig) -> ExecutionProfileHandle {
    profile(config, config.timeout, Arc::new(DefaultRetryPolicy::new()))
}

/// The profile for conditional statements, which the driver must not retry.
pub(crate) fn conditional_profile(config: &CqlConfig) -> ExecutionProfileHandle {
    profile(config, config.timeout.max(CONDITIONAL_TIMEOUT), Arc::new(FallthroughRetryPolicy))
}

fn profile(config: &CqlConfig, timeout: Duration, retry: Arc<dyn RetryPolicy>) -> ExecutionProfileHandle {
    let mut nodes = DefaultPolicy::builder().token_aware(true);
    if !config.data_center.is_empty() {
        nodes = nodes.prefer_datacenter(config.data_center.clone()).permit_dc_failover(false);
    }
    ExecutionProfile::builder()
        .consistency(Consistency::LocalQuorum)
        .serial_consistency(Some(SerialConsistency::LocalSerial))
        .request_timeout(Some(timeout))
        .load_balancing_policy(nodes.build())
        .retry_policy(retry)
        .speculative_execution_policy(None)
        .build()
        .into_handle()
}

#[cfg(test)]
mod tests {
    use super::connect_error_message;

    #[test]
    fn connect_error_names_the_cql_port_for_a_non_cql_endpoint() {
        let refused = "The pool is broken; Last connection failed with: Connection refused (os error 111)";
        let refused = connect_error_message("10.0.0.1:9042", refused);
        assert_eq!(
            refused,
            "cannot connect to the database at 10.0.0.1:9042 (Connection refused (os error 111)); start it or correct cql.contact_points"
        );
        let other = "The pool is broken; Last connection failed with: Failed to perform a connection setup request. Request: OPTIONS, \
                     reason: Connection broken, reason: Failed to deserialize frame: Failed to read the frame header: early eof";
        let other = connect_error_message("10.0.0.1:80", other);
        assert!(other.starts_with("10.0.0.1:80 is not a CQL endpoint") && other.contains("9042"), "{other}");
    }
}
