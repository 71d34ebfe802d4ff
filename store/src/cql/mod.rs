//! Cassandra or ScyllaDB as the store of a cluster: the journal by conditional statements, one a block; records by plain ones,
//! stamped so that repeating them changes nothing. No feature that only one of the two databases has.
//!
//! ```text
//! connect.rs     a session; which consistency, deadline and repetition each kind of statement has
//! statements.rs  every statement, prepared once     reply.rs   what a refused one tells; what an error means
//! journal/       segments: fence, append, read, trim      gate.rs  pure: how many conditional statements at once
//! send.rs        the four ways a statement goes, counted
//! records.rs     the typed rows                     migrate.rs, look.rs   the schema; settings that lose data
//! backup.rs      all of it, while nodes write       barrier.rs  when plain writes are durable
//! scan.rs, tombstones.rs   range reads over deleted rows     deep.rs  the conformance suite in a scratch keyspace
//! ```
//!
//! Invariant: a conditional statement is never sent again from here. Whoever asked repeats it identically, and the answer says
//! whether an earlier try landed.

mod backup;
mod barrier;
mod connect;
mod deep;
mod gate;
mod journal;
mod look;
mod metrics;
mod migrate;
mod records;
mod reply;
mod request_keys;
mod scan;
mod send;
mod statements;
mod system;
mod tls;
mod tombstones;

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use schema::SlotId;
use schema::record::Table;
use scylla::client::session::Session;

pub use self::connect::CqlConfig;
pub use self::deep::{CheckResult, verify_deep};
pub use self::migrate::{SchemaState, migrate, schema_state};
use crate::Error;
use crate::grant::take_grant;
use gate::Gate;
use journal::{Place, Segment};
use metrics::Metrics;
use statements::Statements;

/// The driver's log target, and the least of it that is worth reading.
pub const CHATTY: (&str, &str) = ("scylla", "warn");

/// Whether a node could start on the keyspace: everything it would prepare is prepared. Answers what `Cql::findings` would.
pub async fn verify(config: &CqlConfig) -> Result<Vec<String>, Error> {
    let session = connect::connect(config).await?;
    migrate::ensure_current(&session, config).await?;
    Statements::prepare(&session, config, Table::ALL).await?;
    Ok(look::look(&session, &config.keyspace).await)
}

/// A database as a node has it. It never makes or changes a table: see [`migrate`].
pub struct Cql {
    session: Session,
    statements: Statements,
    /// Where each slot's next block goes, as far as this process knows.
    places: Mutex<HashMap<SlotId, Place>>,
    /// The first segment of each slot, as the last trim left it.
    oldest: Mutex<HashMap<SlotId, Segment>>,
    gate: Gate,
    metrics: Metrics,
    config: CqlConfig,
    /// One at a time.
    backups: tokio::sync::Mutex<()>,
    last_survey: tokio::sync::Mutex<Option<barrier::Survey>>,
    /// Whether the keyspace refuses nodes of the base feature level.
    upgraded: AtomicBool,
    grant: u64,
    findings: Vec<String>,
}

impl Cql {
    /// Errors: nobody answers there, or the keyspace's schema is not this program's; each in one sentence that says what to do.
    pub async fn open(config: &CqlConfig) -> Result<Self, Error> {
        let session = connect::connect(config).await?;
        let upgraded = AtomicBool::new(migrate::ensure_current(&session, config).await?);
        let core: Vec<Table> = Table::ALL.iter().copied().filter(|table| *table <= Table::Removals).collect();
        let statements = Statements::prepare(&session, config, &core).await?;
        let findings = look::look(&session, &config.keyspace).await;
        let metrics = Metrics::new();
        let gate = Gate::new(metrics.clone());
        let (places, oldest, backups, last_survey) = Default::default();
        let config = config.clone();
        let mut cql =
            Self { session, statements, places, oldest, gate, metrics, config, backups, last_survey, upgraded, grant: 0, findings };
        cql.grant = take_grant(&cql, 0).await?;
        Ok(cql)
    }

    /// Looks at nothing but connections, so that a probe may ask often: what is wrong, in a sentence.
    pub fn check(&self) -> Result<(), String> {
        let state = self.session.get_cluster_state();
        let nodes = state.get_nodes_info();
        if nodes.iter().any(|node| node.is_connected()) {
            return Ok(());
        }
        Err(format!("none of the database's {} nodes can be reached", nodes.len()))
    }

    /// Settings of the database with which it may lose data or refuse it, one sentence each.
    pub fn findings(&self) -> &[String] {
        &self.findings
    }
}
