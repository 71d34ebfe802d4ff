//! All statements, prepared once so that the driver can route them to the right replicas. Statements of additive tables are prepared on
//! first use, because most belong to optional features.

use std::collections::HashMap;

use futures_util::FutureExt;
use futures_util::future::{try_join, try_join_all, try_join4, try_join5};
use schema::cql::table_name;
use schema::record::{Mode, Table};
use scylla::client::execution_profile::ExecutionProfileHandle;
use scylla::client::session::Session;
use scylla::statement::prepared::PreparedStatement;
use scylla::statement::{Consistency, Statement};
use tokio::sync::OnceCell;

use super::connect::{CqlConfig, conditional_profile, plain_profile};
use super::reply::root_message;
use super::tombstones::Paging;
use crate::Error;

pub struct Statements {
    pub journal: JournalStatements,
    pub paging: Paging,
    tables: HashMap<Table, OnceCell<TableStatements>>,
}

pub struct JournalStatements {
    pub segments: PreparedStatement,
    pub segment_below: PreparedStatement,
    pub list_segment: PreparedStatement,
    pub mark_dropped: PreparedStatement,
    pub unlist_segments: PreparedStatement,
    pub create_segment: PreparedStatement,
    pub fence: PreparedStatement,
    pub append: PreparedStatement,
    pub seal: PreparedStatement,
    pub state: PreparedStatement,
    pub settled_state: PreparedStatement,
    pub blocks: PreparedStatement,
    pub drop: PreparedStatement,
}

pub(crate) struct TableStatements {
    pub get: PreparedStatement,
    /// Indexed by `newest_first` and by whether the range has an end.
    scans: [PreparedStatement; 4],
    /// A plain stamped write or, for a conditional table, an insert if absent.
    pub put: PreparedStatement,
    /// Conditional tables only: replaces a row of a known version.
    pub replace: Option<PreparedStatement>,
    pub delete: PreparedStatement,
    /// Writes a page marker. It takes the same values as a plain delete, so that the two can share a batch.
    pub marker: PreparedStatement,
}

/// Prepares statements with the execution profile of their kind.
struct Preparer<'a> {
    session: &'a Session,
    config: &'a CqlConfig,
    plain: ExecutionProfileHandle,
    conditional: ExecutionProfileHandle,
}

impl Statements {
    pub async fn prepare(session: &Session, config: &CqlConfig, eager: &[Table]) -> Result<Self, Error> {
        let journal = JournalStatements::prepare(&Preparer::new(session, config)).await?;
        let tables = Table::ALL.iter().map(|table| (*table, OnceCell::new())).collect();
        let statements = Self { journal, tables, paging: Paging::read(session, &config.keyspace).await? };
        let prepared: Vec<_> = eager.iter().map(|table| statements.for_table(session, config, *table)).collect();
        try_join_all(prepared).await?;
        Ok(statements)
    }

    pub(crate) async fn for_table(&self, session: &Session, config: &CqlConfig, table: Table) -> Result<&TableStatements, Error> {
        let marker_ttl_s = self.paging.marker_ttl_s;
        // Boxed, so that every store call does not carry this future's size.
        let prepare = || async move { TableStatements::prepare(&Preparer::new(session, config), table, marker_ttl_s).await }.boxed();
        self.tables[&table].get_or_try_init(prepare).await
    }
}

impl JournalStatements {
    async fn prepare(preparer: &Preparer<'_>) -> Result<Self, Error> {
        const SEGMENT: &str = "WHERE slot = ? AND segment = ?";
        let journal = preparer.config.table("journal");
        let segments = preparer.config.table("journal_segments");
        let list = format!("SELECT segment, opened_at, dropped FROM {segments} WHERE slot = ?");
        Ok(Self {
            segments: preparer.plain(&list).await?,
            segment_below: preparer.plain(&format!("{list} AND segment < ? ORDER BY segment DESC LIMIT 1")).await?,
            list_segment: preparer
                .conditional(&format!("INSERT INTO {segments} (slot, segment, opened_at) VALUES (?, ?, ?) IF NOT EXISTS"))
                .await?,
            mark_dropped: preparer.plain(&format!("INSERT INTO {segments} (slot, segment, dropped) VALUES (?, ?, true)")).await?,
            unlist_segments: preparer.plain(&format!("DELETE FROM {segments} USING TIMESTAMP ? WHERE slot = ? AND segment <= ?")).await?,
            create_segment: preparer
                .conditional(&format!(
                    "INSERT INTO {journal} (slot, segment, epoch, head, last_batch) VALUES (?, ?, ?, ?, ?) IF NOT EXISTS"
                ))
                .await?,
            fence: preparer.conditional(&format!("UPDATE {journal} SET epoch = ? {SEGMENT} IF epoch <= ?")).await?,
            // A rejection returns only the IF clause's columns, so `last_batch` must be there. A null one differs from every batch.
            append: preparer
                .conditional(&format!(
                    "UPDATE {journal} SET head = ?, last_batch = ?, sealed = ?, block = ? {SEGMENT} AND number = ? \
                     IF epoch = ? AND head = ? AND last_batch != ? AND sealed != true"
                ))
                .await?,
            seal: preparer.conditional(&format!("UPDATE {journal} SET sealed = true {SEGMENT} IF epoch = ? AND head = ?")).await?,
            state: preparer.serial(&format!("SELECT epoch, head, last_batch, sealed FROM {journal} {SEGMENT} LIMIT 1")).await?,
            settled_state: preparer.plain(&format!("SELECT epoch, head, last_batch, sealed FROM {journal} {SEGMENT} LIMIT 1")).await?,
            blocks: preparer.serial(&format!("SELECT number, block FROM {journal} {SEGMENT} AND number >= ? LIMIT ?")).await?,
            drop: preparer.plain(&format!("DELETE FROM {journal} USING TIMESTAMP ? {SEGMENT}")).await?,
        })
    }
}

impl TableStatements {
    async fn prepare(preparer: &Preparer<'_>, table: Table, marker_ttl_s: i32) -> Result<Self, Error> {
        const ROW: &str = "WHERE partition_key = ? AND sort_key = ?";
        let name = preparer.config.table(&table_name(table));
        let is_conditional = table.mode() == Mode::Conditional;
        let stamp = if is_conditional { "version" } else { "WRITETIME(value)" };
        let scan = |newest_first: bool, has_end: bool| {
            let end = if has_end { " AND sort_key < ?" } else { "" };
            let order = if newest_first { " ORDER BY sort_key DESC" } else { "" };
            format!("SELECT sort_key, value, {stamp} FROM {name} WHERE partition_key = ? AND sort_key >= ?{end}{order} LIMIT ?")
        };
        let [up, up_to, down, down_to] =
            [(false, false), (false, true), (true, false), (true, true)].map(|(newest, end)| scan(newest, end));
        let row = if table == Table::RequestKeys { "WHERE partition_key IN (?, ?) AND sort_key = ?" } else { ROW };
        let get = format!("SELECT value, {stamp} FROM {name} {row}");
        // An INSERT would add a row marker, which Cassandra counts as a tombstone after it expires.
        let marker = format!("UPDATE {name} USING TIMESTAMP ? AND TTL {marker_ttl_s} SET value = 0x {ROW}");
        let put = if is_conditional {
            format!("INSERT INTO {name} (partition_key, sort_key, value, version) VALUES (?, ?, ?, 1) IF NOT EXISTS")
        } else {
            format!("INSERT INTO {name} (partition_key, sort_key, value) VALUES (?, ?, ?) USING TIMESTAMP ?")
        };
        let delete = if is_conditional {
            format!("DELETE FROM {name} {ROW} IF EXISTS")
        } else {
            format!("DELETE FROM {name} USING TIMESTAMP ? {ROW}")
        };
        let replace = format!("UPDATE {name} SET value = ?, version = ? {ROW} IF version = ?");
        let replace = async { if is_conditional { preparer.conditional(&replace).await.map(Some) } else { Ok(None) } };
        // Each preparation waits for every database node, in all data centres, so they run concurrently.
        let scans = try_join4(preparer.plain(&up), preparer.plain(&up_to), preparer.plain(&down), preparer.plain(&down_to));
        let others = try_join5(
            preparer.plain(&get),
            preparer.plain(&marker),
            preparer.write(&put, is_conditional),
            preparer.write(&delete, is_conditional),
            replace,
        );
        let (scans, (get, marker, put, delete, replace)) = try_join(scans, others).await?;
        Ok(Self { get, scans: scans.into(), put, replace, delete, marker })
    }

    pub fn scan(&self, newest_first: bool, has_end: bool) -> &PreparedStatement {
        &self.scans[usize::from(newest_first) * 2 + usize::from(has_end)]
    }
}

impl<'a> Preparer<'a> {
    fn new(session: &'a Session, config: &'a CqlConfig) -> Self {
        Self { session, config, plain: plain_profile(config), conditional: conditional_profile(config) }
    }

    /// Prepares an idempotent statement, which the driver may retry.
    async fn plain(&self, text: &str) -> Result<PreparedStatement, Error> {
        self.prepare(text, &self.plain, None, true).await
    }
    async fn conditional(&self, text: &str) -> Result<PreparedStatement, Error> {
        self.prepare(text, &self.conditional, None, false).await
    }
    async fn write(&self, text: &str, is_conditional: bool) -> Result<PreparedStatement, Error> {
        if is_conditional { self.conditional(text).await } else { self.plain(text).await }
    }
    /// Prepares a read that observes every earlier conditional statement, including those with an unknown outcome.
    async fn serial(&self, text: &str) -> Result<PreparedStatement, Error> {
        self.prepare(text, &self.plain, Some(Consistency::LocalSerial), true).await
    }

    async fn prepare(
        &self,
        text: &str,
        profile: &ExecutionProfileHandle,
        consistency: Option<Consistency>,
        is_idempotent: bool,
    ) -> Result<PreparedStatement, Error> {
        let mut statement = Statement::new(text);
        statement.set_execution_profile_handle(Some(profile.clone()));
        statement.set_is_idempotent(is_idempotent);
        if let Some(consistency) = consistency {
            statement.set_consistency(consistency);
        }
        let prepared = self.session.prepare(statement).await;
        prepared.map_err(|error| Error::Unusable(format!("cannot prepare the statement \"{text}\": {}", root_message(&error))))
    }
}
