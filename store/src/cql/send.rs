//! Executes statements and counts them by kind, so that tests can assert what an action costs.

use std::ops::ControlFlow;

use schema::SlotId;
use schema::record::{Key, Table};
use scylla::deserialize::row::DeserializeRow;
use scylla::errors::ExecutionError;
use scylla::response::query_result::QueryResult;
use scylla::response::{PagingState, PagingStateResponse};
use scylla::serialize::row::SerializeRow;
use scylla::statement::Consistency;
use scylla::statement::prepared::PreparedStatement;

use super::Cql;
use super::gate::{Lane, Partition};
use super::link::is_answer;
use super::reply::{Refusal, decode_error, refusal, root_message, to_store_error};
use super::statements::TableStatements;
use crate::Error;

impl Cql {
    pub(super) async fn table(&self, table: Table) -> Result<&TableStatements, Error> {
        // The schema was checked at start-up, so a failure is worth a retry.
        self.statements.for_table(&self.link.session(), &self.config, table).await.map_err(|error| Error::Unknown(error.to_string()))
    }

    /// Runs a statement on the slot's journal once the gate has a permit. Returns `Ok(None)` if the statement was applied.
    pub(super) async fn conditional(
        &self,
        slot: SlotId,
        statement: &PreparedStatement,
        values: impl SerializeRow,
    ) -> Result<Option<Refusal>, Error> {
        self.conditional_in(Lane::Other, slot.into(), statement, values).await
    }

    /// Like [`Self::conditional`], for a statement that changes the record `key`.
    pub(super) async fn conditional_on(
        &self,
        key: &Key,
        statement: &PreparedStatement,
        values: impl SerializeRow,
    ) -> Result<Option<Refusal>, Error> {
        let partition = Partition::from(key);
        let _lock = self.gate.lock_partition(partition).await;
        self.conditional_in(Lane::Other, partition, statement, values).await
    }

    /// Like [`Self::conditional`], for a statement that posts wait for. It goes first at the gate.
    pub(super) async fn urgent(
        &self,
        slot: SlotId,
        statement: &PreparedStatement,
        values: impl SerializeRow,
    ) -> Result<Option<Refusal>, Error> {
        self.conditional_in(Lane::Journal, slot.into(), statement, values).await
    }

    async fn conditional_in(
        &self,
        lane: Lane,
        partition: Partition,
        statement: &PreparedStatement,
        values: impl SerializeRow,
    ) -> Result<Option<Refusal>, Error> {
        let sent = async {
            self.metrics.conditional.increment(1);
            let result = self.link.session().execute_unpaged(statement, values).await;
            // The link reports a database that does not answer.
            if is_answer(&result) {
                *self.write_failure.lock() = result.as_ref().err().map(|error| root_message(error));
            }
            refusal(self.record(result)?)
        };
        self.gate.run(lane, partition, sent).await
    }

    pub(super) async fn write(&self, statement: &PreparedStatement, values: impl SerializeRow) -> Result<(), Error> {
        self.metrics.writes.increment(1);
        self.record(self.link.session().execute_unpaged(statement, values).await).map(drop)
    }

    pub(super) async fn select_serial<R>(&self, statement: &PreparedStatement, values: impl SerializeRow) -> Result<Vec<R>, Error>
    where
        R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata>,
    {
        self.metrics.serial_reads.increment(1);
        self.rows(statement, values).await
    }

    pub(super) async fn select<R>(&self, statement: &PreparedStatement, values: impl SerializeRow) -> Result<Vec<R>, Error>
    where
        R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata>,
    {
        self.metrics.reads.increment(1);
        let on_all_replicas = for_all_replicas(statement);
        self.rows(on_all_replicas.as_deref().unwrap_or(statement), values).await
    }

    /// Like [`Self::select`], for one page.
    pub(super) async fn select_page<R>(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow,
        state: PagingState,
    ) -> Result<(Vec<R>, PagingStateResponse), Error>
    where
        R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata>,
    {
        self.metrics.reads.increment(1);
        let on_all_replicas = for_all_replicas(statement);
        let statement = on_all_replicas.as_deref().unwrap_or(statement);
        let (page, next) = self.record(self.link.session().execute_single_page(statement, values, state).await)?;
        Ok((rows(page)?, next))
    }

    /// Takes note of any statement's result, and converts its error.
    pub(super) fn record<T>(&self, result: Result<T, ExecutionError>) -> Result<T, Error> {
        self.link.observe(&result);
        let result = result.map_err(to_store_error);
        if matches!(result, Err(Error::Unknown(_))) {
            self.metrics.unknown.increment(1);
        }
        result
    }

    async fn rows<R>(&self, statement: &PreparedStatement, values: impl SerializeRow) -> Result<Vec<R>, Error>
    where
        R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata>,
    {
        // ScyllaDB limits the memory of unpaged reads, and may return short or empty pages.
        let mut found = Vec::new();
        let mut state = PagingState::start();
        loop {
            let (page, next) = self.record(self.link.session().execute_single_page(statement, &values, state).await)?;
            found.extend(rows::<R>(page)?);
            match next.into_paging_control_flow() {
                ControlFlow::Continue(next) => state = next,
                ControlFlow::Break(()) => return Ok(found),
            }
        }
    }
}

/// Returns the statement to use instead, if the caller asked for the response of every replica.
fn for_all_replicas(statement: &PreparedStatement) -> Option<Box<PreparedStatement>> {
    crate::recovery::reads_all_replicas().then(|| {
        let mut statement = Box::new(statement.clone());
        statement.set_consistency(Consistency::All);
        statement
    })
}

pub(super) fn rows<R>(result: QueryResult) -> Result<Vec<R>, Error>
where
    R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata>,
{
    let result = result.into_rows_result().map_err(|error| decode_error(&error))?;
    let rows = result.rows::<R>().map_err(|error| decode_error(&error))?;
    rows.collect::<Result<_, _>>().map_err(|error| decode_error(&error))
}
