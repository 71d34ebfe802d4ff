//! The Cassandra and ScyllaDB backend. The journal uses one conditional statement per block. Records use plain statements, stamped so that
//! they are idempotent. The backend uses only features that both databases have.
//!
//! ```text
//! connect.rs     the session; consistency, timeout and retry policy per kind of statement
//! link.rs        pings and reconnection             data_center/  the one data centre that all nodes use
//! statements.rs  prepared statements                reply.rs    conditional results and error mapping
//! journal/       fence, append, read and trim       gate.rs     the concurrency limit for conditional statements
//! send.rs        statement execution and counting   records.rs  the record tables
//! migrate.rs     the schema                         inspect.rs  settings that risk data loss
//! backup.rs      online backup                      barrier.rs  when plain writes are durable
//! keyspace.rs    the keyspace and its tablets       table_scan.rs  reads across partitions
//! scan.rs, tombstones.rs   range reads over deleted rows        deep.rs  the conformance suite in a scratch keyspace
//! ```
//!
//! Invariant: this module never resends a conditional statement. The caller retries the identical call, and the result shows whether an
//! earlier attempt committed.

mod backup;
mod barrier;
mod connect;
mod data_center;
mod deep;
mod gate;
mod inspect;
mod journal;
mod keyspace;
mod link;
mod metrics;
mod migrate;
mod records;
mod reply;
mod request_keys;
mod scan;
mod send;
mod statements;
mod system;
mod table_scan;
mod tls;
mod tombstones;

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;

use schema::SlotId;
use schema::future::boxed;
use schema::record::Table;
use scylla::client::session::Session;

pub use self::connect::CqlConfig;
pub use self::data_center::Relocation;
pub use self::deep::{CheckResult, verify_deep};
pub use self::journal::SalvagedJournal;
pub use self::migrate::{SchemaState, migrate, schema_state};
use crate::grant::take_grant;
use crate::locks::NodeMutex;
use crate::{Error, scratch};
use gate::Gate;
use journal::{Position, Segment};
use link::Link;
use metrics::Metrics;
use statements::Statements;

/// The driver's log target, and the lowest level at which its output is useful.
pub const DRIVER_LOG_FILTER: (&str, &str) = ("scylla", "warn");

/// Checks that a node could start on the keyspace, by preparing every statement. Returns the same warnings as `Cql::findings`.
pub async fn verify(config: &CqlConfig) -> Result<Vec<String>, Error> {
    let (session, ref config) = data_center::connect(config).await?;
    migrate::ensure_current(&session, config).await?;
    Statements::prepare(&session, config, Table::ALL).await?;
    let findings = inspect::findings(&session, config).await;
    findings.require_durable(config)?;
    Ok(findings.list(config))
}

/// Like [`verify`], and then runs real statements on scratch items. Returns the error of the clean-up, which does not fail the check.
pub async fn verify_writes(config: &CqlConfig) -> Result<Option<Error>, Error> {
    let (session, ref config) = data_center::connect(config).await?;
    migrate::ensure_current(&session, config).await?;
    Statements::prepare(&session, config, Table::ALL).await?;
    // As at the base feature level, the deletion leaves no page marker.
    let cql = Cql::with_session(session, config, false).await?;
    cql.require_durable()?;
    // `Journal::append` sends no statement for a slot without segments.
    cql.append_to(&scratch::append(), 1, false).await?;
    scratch::check(&cql).await
}

/// A node's connection to the database. It never creates or alters a table: see [`migrate`].
pub struct Cql {
    link: Link,
    statements: Statements,
    /// The cached append position of each slot. It may be out of date.
    positions: NodeMutex<HashMap<SlotId, Position>>,
    /// The first segment of each slot after the last trim.
    oldest: NodeMutex<HashMap<SlotId, Segment>>,
    gate: Gate,
    /// The database's error for the last conditional statement that it answered.
    write_failure: NodeMutex<Option<String>>,
    metrics: Metrics,
    config: CqlConfig,
    backup_lock: tokio::sync::Mutex<()>,
    last_survey: tokio::sync::Mutex<Option<barrier::Survey>>,
    /// Whether the keyspace refuses nodes of the base feature level.
    upgraded: AtomicBool,
    grant: u64,
    findings: NodeMutex<inspect::Findings>,
}

impl Cql {
    /// Errors: the database is unreachable, or the keyspace's schema does not match this release. The message says what to do.
    pub async fn open(config: &CqlConfig) -> Result<Self, Error> {
        boxed(async move {
            let (session, ref config) = data_center::connect(config).await?;
            let is_upgraded = migrate::ensure_current(&session, config).await?;
            let mut cql = Self::with_session(session, config, is_upgraded).await?;
            cql.record_data_center().await?;
            cql.grant = take_grant(&cql, 0).await?;
            Ok(cql)
        })
        .await
    }

    /// Opens a keyspace of an earlier release for reading its first tables. Returns `None` if the keyspace is new or needs no migration.
    pub async fn open_unmigrated(config: &CqlConfig) -> Result<Option<Self>, Error> {
        let (session, ref config) = data_center::connect(config).await?;
        let missing = migrate::read(&session, config).await?.missing;
        if missing.is_empty() || schema::cql::MIGRATIONS.iter().any(|migration| missing.contains(&migration.name)) {
            return Ok(None);
        }
        Self::with_session(session, config, false).await.map(Some)
    }

    async fn with_session(session: Session, config: &CqlConfig, is_upgraded: bool) -> Result<Self, Error> {
        let core: Vec<Table> = Table::ALL.iter().copied().filter(|table| *table <= Table::Removals).collect();
        let statements = Statements::prepare(&session, config, &core).await?;
        let findings = NodeMutex::new(inspect::findings(&session, config).await);
        let metrics = Metrics::new();
        let gate = Gate::new(metrics.clone());
        let (positions, oldest, backup_lock, last_survey) = Default::default();
        let config = config.clone();
        let link = Link::start(session, config.clone());
        let upgraded = AtomicBool::new(is_upgraded);
        Ok(Self {
            link,
            statements,
            positions,
            oldest,
            gate,
            write_failure: NodeMutex::default(),
            metrics,
            config,
            backup_lock,
            last_survey,
            upgraded,
            grant: 0,
            findings,
        })
    }

    /// Returns an error message if no database node is connected or answers. It sends no query, so a health probe may call it often.
    pub fn check(&self) -> Result<(), String> {
        self.link.check()
    }

    /// Returns an error message if the database failed the last conditional write that it answered.
    pub fn check_writes(&self) -> Result<(), String> {
        self.write_failure.lock().as_ref().map_or(Ok(()), |reason| Err(format!("the database failed the last write: {reason}")))
    }

    /// Errors: the database's settings can lose acknowledged messages. The message names those to change.
    pub fn require_durable(&self) -> Result<(), Error> {
        self.findings.lock().require_durable(&self.config)
    }

    /// The database settings that can lose data or reject writes, one sentence each. The write barrier rechecks the commit log and Paxos
    /// settings of each database node that starts.
    pub fn findings(&self) -> Vec<String> {
        self.findings.lock().list(&self.config)
    }
}
